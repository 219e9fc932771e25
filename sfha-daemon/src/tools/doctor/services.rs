//! The units of the cluster's services on this node.

use sfha_config::Context;
use sfha_guard::table::Table;
use sfha_proto::doctor::{Level, Observation, Symptom};

use crate::actuators::services::killable::{self, Gap};
use crate::background::boot::{AtBoot, at_boot};
use crate::clock::since_boot;
use crate::io::systemd::Systemd;
use crate::storage::config_file;
use crate::storage::paths::Paths;

/// The unit of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceUnit {
    pub service: String,
    pub unit: String,
    /// `loaded`, `not-found`, `masked`, …
    pub load: String,
    /// systemd starts it at boot, which sfha does not tolerate.
    pub at_boot: Option<AtBoot>,
    /// Why `sfha-guard` cannot end it on this node.
    pub gap: Option<Gap>,
    /// `sfha-guard` runs; `None`: only root may know, or the daemon does not run.
    pub is_guarded: Option<bool>,
}

/// Reads the services from `config.yml`, and the state of their units.
pub async fn gather(paths: &Paths) -> Vec<ServiceUnit> {
    let read = config_file::read(paths, &Context::default()).ok().flatten();
    let services = read.and_then(|(_, checked)| checked.config).map(|config| config.shared.services);
    let systemd = Systemd::default();
    let is_guarded = Table::open(&paths.leases()).ok().map(|table| table.is_guarded(since_boot()));
    let mut units = Vec::new();
    for (name, managed) in services.unwrap_or_default() {
        let service = managed.service;
        let Ok(unit) = systemd.unit(&service.unit).await else { continue };
        let at_boot = at_boot(&systemd, &service.unit).await;
        units.push(ServiceUnit {
            gap: gap(&systemd, &service.unit, unit.active == "active").await,
            is_guarded,
            service: name,
            load: unit.load,
            at_boot: at_boot.filter(|_| service.must_not_start_at_boot()),
            unit: service.unit,
        });
    }
    units
}

async fn gap(systemd: &Systemd, unit: &str, runs: bool) -> Option<Gap> {
    if !killable::kernel_can_kill() {
        return Some(Gap::Kernel);
    }
    match runs {
        true => killable::running_groups(&systemd.parts(unit).await.ok()?).err(),
        false => killable::groups(systemd, unit).await.ok()?.err(),
    }
}

pub fn judge(units: &[ServiceUnit], all: &mut Vec<Observation>) {
    let fault = |unit: &ServiceUnit| match unit.load.as_str() {
        "not-found" => Some(Symptom::ServiceUnitMissing),
        "masked" => Some(Symptom::ServiceUnitMasked),
        _ => unit.at_boot.map(|how| match how {
            AtBoot::Enabled => Symptom::ServiceUnitAtBoot,
            AtBoot::Generated => Symptom::ServiceUnitGenerated,
        }),
    };
    let faults = units.iter().filter_map(|unit| {
        let found = Observation::new(Level::Warning, fault(unit)?);
        Some(found.with("name", unit.service.as_str()).with("unit", unit.unit.as_str()))
    });
    let before = all.len();
    all.extend(faults);
    if all.len() == before && !units.is_empty() {
        all.push(Observation::new(Level::Ok, Symptom::ServiceUnits).with("count", units.len()));
    }
    judge_guard(units, all);
}

fn judge_guard(units: &[ServiceUnit], all: &mut Vec<Observation>) {
    let loaded = || units.iter().filter(|unit| unit.load == "loaded");
    let guarded = loaded().filter(|unit| unit.gap.is_none()).count();
    match units.first().and_then(|unit| unit.is_guarded) {
        Some(true) if guarded > 0 => {
            all.push(Observation::new(Level::Ok, Symptom::ServiceGuard).with("count", guarded));
        }
        Some(false) if guarded > 0 => {
            all.push(Observation::new(Level::Warning, Symptom::ServiceGuardStopped));
        }
        _ => {}
    }
    for unit in loaded() {
        let Some(gap) = unit.gap else { continue };
        // As expected for such a unit: nothing is wrong.
        let found = Observation::new(Level::Ok, Symptom::ServiceUnguarded).with("why", gap.code());
        all.push(found.with("name", unit.service.as_str()).with("unit", unit.unit.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_that_cannot_run_or_runs_too_early_is_reported() {
        let unit = |load: &str, at_boot: Option<AtBoot>| ServiceUnit {
            service: "web".to_owned(),
            unit: "nginx.service".to_owned(),
            load: load.to_owned(),
            at_boot,
            gap: None,
            is_guarded: None,
        };
        for (units, expected) in [
            (vec![], vec![]),
            (vec![unit("loaded", None); 2], vec![Symptom::ServiceUnits]),
            (
                vec![unit("loaded", None), unit("loaded", Some(AtBoot::Enabled))],
                vec![Symptom::ServiceUnitAtBoot],
            ),
            (vec![unit("loaded", Some(AtBoot::Generated))], vec![Symptom::ServiceUnitGenerated]),
            (
                vec![unit("not-found", None), unit("masked", None)],
                vec![Symptom::ServiceUnitMissing, Symptom::ServiceUnitMasked],
            ),
        ] {
            let mut all = Vec::new();
            judge(&units, &mut all);
            assert_eq!(all.iter().map(|found| found.code).collect::<Vec<_>>(), expected, "{units:?}");
        }
    }

    #[test]
    fn the_guard_is_reported_with_the_services_that_it_cannot_end() {
        let unit = |gap, is_guarded| ServiceUnit {
            service: "app".to_owned(),
            unit: "app.service".to_owned(),
            load: "loaded".to_owned(),
            at_boot: None,
            gap,
            is_guarded,
        };
        let (guard, stopped) = (Symptom::ServiceGuard, Symptom::ServiceGuardStopped);
        for (units, expected) in [
            (vec![unit(None, Some(true))], vec![guard]),
            (vec![unit(None, Some(false))], vec![stopped]),
            (vec![unit(None, None)], vec![]),
            (vec![unit(Some(Gap::Kind), Some(false))], vec![Symptom::ServiceUnguarded]),
            (
                vec![unit(Some(Gap::Kind), Some(true)), unit(None, Some(true))],
                vec![guard, Symptom::ServiceUnguarded],
            ),
        ] {
            let mut all = Vec::new();
            judge_guard(&units, &mut all);
            assert_eq!(all.iter().map(|found| found.code).collect::<Vec<_>>(), expected, "{units:?}");
        }
    }
}

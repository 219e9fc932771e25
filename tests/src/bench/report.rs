//! The numbers, the limits they have to keep, and the table.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use serde::Serialize;

use super::alarms::PROFILES;
use super::{Plan, Series, picture};

mod console;
mod rows;

use rows::{ALARMS, BESIDE_PACEMAKER, COMPARED, DETAILS, HEADLINES, LIMITS, RESTING, Row, SERVING, SYSTEMS};

/// All that was measured.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// Version of this document.
    pub schema: u32,
    /// Version of sfha.
    pub version: String,
    /// Runs of each fault.
    pub runs: usize,
    /// For how long the idle cluster was observed, in seconds.
    pub idle_s: u64,
    /// Series by system (`sfha`, `sfhad`, `sfha-wg`, `keepalived`, `wireguard-go`, …) and by name.
    pub series: BTreeMap<String, BTreeMap<String, Series>>,
}

/// A limit, and the value measured.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Limit {
    /// What is limited.
    pub what: String,
    /// The greatest value allowed.
    pub limit: f64,
    /// The value measured.
    pub measured: f64,
    /// Whether the value is within the limit.
    pub kept: bool,
}

impl Report {
    /// An empty report.
    pub fn new(plan: Plan) -> Self {
        Self {
            schema: 1,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            runs: plan.runs,
            idle_s: plan.idle.as_secs(),
            series: BTreeMap::new(),
        }
    }

    /// Adds the series of another part.
    pub fn merge(&mut self, other: Self) {
        for (system, series) in other.series {
            self.series.entry(system).or_default().extend(series);
        }
    }

    fn entry(&mut self, system: &str, name: &str) -> &mut Series {
        self.series.entry(system.to_owned()).or_default().entry(name.to_owned()).or_default()
    }

    pub(super) fn add_ms(&mut self, system: &str, name: &str, time: Duration) {
        self.entry(system, name).add_ms(time);
    }

    pub(super) fn add(&mut self, system: &str, name: &str, value: f64) {
        self.entry(system, name).add(value);
    }

    pub(super) fn count(&self, system: &str, name: &str) -> usize {
        self.get(system, name).map_or(0, |series| series.values.len())
    }

    pub(super) fn median(&self, system: &str, name: &str) -> Option<f64> {
        self.get(system, name)?.median()
    }

    fn get(&self, system: &str, name: &str) -> Option<&Series> {
        self.series.get(system)?.get(name)
    }

    /// The ratios of sfha to Pacemaker, both without a mesh.
    pub(super) fn compare(&mut self) {
        for (name, ours, theirs, series) in BESIDE_PACEMAKER {
            let median = |system| self.median(system, series);
            if let (Some(ours), Some(theirs)) = (median(ours), median(theirs))
                && theirs > 0.0
            {
                self.add("beside-pacemaker", name, ours / theirs);
            }
        }
    }

    /// The limits of the series that were measured.
    pub fn limits(&self) -> Vec<Limit> {
        let judge = |system, name: &str, what: &str, limit, worst| {
            let series = self.get(system, name)?;
            let measured = if worst { series.worst() } else { series.median() }?;
            Some(Limit { what: what.to_owned(), limit, measured, kept: measured <= limit })
        };
        let limits = LIMITS
            .iter()
            .filter_map(|(system, name, what, limit, worst)| judge(system, name, what, *limit, *worst));
        let console =
            console::rows().filter_map(|row| judge("console", &row.name, &row.what, row.limit?, true));
        limits.chain(console).collect()
    }

    /// What the page shows, in Markdown: the main figures, and the limits that are missed.
    pub fn summary(&self) -> String {
        let mut text = self.tables(&self.rows(HEADLINES));
        let missed: Vec<_> = self.limits().into_iter().filter(|limit| !limit.kept).collect();
        if !missed.is_empty() {
            text.push_str("\n| missed limit | at most | measured |\n|---|---|---|\n");
        }
        for limit in missed {
            let (most, measured) = (number(limit.limit), number(limit.measured));
            let _ = writeln!(text, "| {} | {most} | {measured} |", limit.what);
        }
        text
    }

    /// The tables of all parts that were measured. `rows` are the single figures that follow them.
    fn tables(&self, rows: &str) -> String {
        let tables = [
            Self::compared,
            Self::services,
            Self::resting,
            Self::alarms,
            super::databases::tables,
            super::volumes::tables,
            super::large_volumes::table,
            super::server::tables,
            super::docker::table,
            super::sites::table,
            super::many::table,
            super::many_services::table,
            super::rest::table,
        ];
        let head = if rows.is_empty() { "" } else { "\n| figure | median (worst) |\n|---|---|\n" };
        tables.map(|table| table(self)).concat() + head + rows
    }

    fn rows(&self, rows: &[Row]) -> String {
        let row =
            |(system, name, what): &Row| Some(format!("| {what} | {} |\n", show(self.get(system, name)?)));
        rows.iter().filter_map(row).collect()
    }

    /// All figures and limits, in Markdown.
    pub fn table(&self) -> String {
        let mut rows = self.rows(&[HEADLINES, DETAILS].concat());
        for row in console::rows().filter(|row| self.get("console", &row.name).is_some()) {
            let _ = writeln!(rows, "| {} | {} |", row.what, self.cell("console", &row.name));
        }
        let medians = self.get("sfha", "cut_gap").and_then(Series::median);
        if let Some((gap, bare)) =
            medians.zip(self.get("sfha", "corosync_detection").and_then(Series::median))
        {
            let _ =
                writeln!(rows, "| power cut: VIP unavailable : Corosync's detection | {:.2} |", gap / bare);
        }
        let mut text = format!("sfha {}, {} runs: median (worst), milliseconds\n", self.version, self.runs);
        text.push_str(&self.tables(&rows));
        text.push_str("\n| limit | measured | kept |\n|---|---|---|\n");
        for limit in self.limits() {
            let kept = if limit.kept { "yes" } else { "**no**" };
            let _ = writeln!(
                text,
                "| {}: at most {} | {} | {kept} |",
                limit.what,
                number(limit.limit),
                number(limit.measured)
            );
        }
        text
    }

    /// Every value of what is compared, as an SVG.
    pub(super) fn picture(&self) -> String {
        let row = |(series, what): &(&'static str, &'static str)| {
            let systems = SYSTEMS
                .iter()
                .filter_map(|(system, name)| Some((*name, self.get(system, series)?.values.as_slice())));
            picture::Row { what, systems: systems.collect() }
        };
        picture::strips("sfha beside others, in milliseconds", &COMPARED.iter().map(row).collect::<Vec<_>>())
    }

    /// The systems side by side, and sfha with its mesh as a part of each other one.
    fn compared(&self) -> String {
        let measured = |row: &&(&str, &str)| self.get("sfha", row.0).is_some();
        let rows: Vec<_> = COMPARED.iter().filter(measured).collect();
        if rows.is_empty() {
            return String::new();
        }
        let others = SYSTEMS.get(2..).unwrap_or_default();
        let names = SYSTEMS.iter().map(|(_, name)| (*name).to_owned());
        let ratios = others.iter().map(|(_, name)| format!("sfha : {name}"));
        let mut text = format!("\n| fault | {} |\n", names.chain(ratios).collect::<Vec<_>>().join(" | "));
        let _ = writeln!(text, "|---|{}", "---|".repeat(SYSTEMS.len() + others.len()));
        for (series, what) in rows {
            let cells = SYSTEMS.iter().map(|(system, _)| self.cell(system, series));
            let ratios = others.iter().map(|(other, _)| self.ratio(series, other));
            let _ = writeln!(text, "| {what} | {} |", cells.chain(ratios).collect::<Vec<_>>().join(" | "));
        }
        text
    }

    fn ratio(&self, series: &str, other: &str) -> String {
        let median = |system| self.median(system, series);
        match median("sfha").zip(median(other)) {
            Some((ours, others)) if others > 0.0 => format!("{:.2}", ours / others),
            _ => "–".to_owned(),
        }
    }

    fn services(&self) -> String {
        let row = |(system, what): &(&str, &str)| {
            let start = show(self.get(system, "cut_start")?);
            Some(format!("| {what} | {} | {start} |\n", self.cell(system, "cut_gap")))
        };
        let rows: String = SERVING.iter().filter_map(row).collect();
        if rows.is_empty() {
            return rows;
        }
        format!("\n| power cut | VIP unavailable | until the service starts |\n|---|---|---|\n{rows}")
    }

    fn resting(&self) -> String {
        let measured = |row: &&(&str, &str)| self.get(row.0, "pss_mib").is_some();
        let rows: Vec<_> = RESTING.iter().filter(measured).collect();
        if rows.is_empty() {
            return String::new();
        }
        let mut text = "\n| at rest, one node | proportional, MiB | resident, MiB | share of a core, % |\n|---|---|---|---|\n"
            .to_owned();
        for (system, what) in rows {
            let cells = ["pss_mib", "rss_mib", "cpu_percent"].map(|series| self.cell(system, series));
            let _ = writeln!(text, "| {what} | {} |", cells.join(" | "));
        }
        text
    }

    /// The table of false alarms.
    fn alarms(&self) -> String {
        if self.get(PROFILES[0].1, "idle_rings").is_none() {
            return String::new();
        }
        let names = PROFILES.map(|(profile, _)| profile).join(" | ");
        let time = humantime::format_duration(Duration::from_secs(self.idle_s));
        let mut text = format!("\n| idle for {time} | {names} |\n|---|{}\n", "---|".repeat(PROFILES.len()));
        for (when, machine) in [("idle", "idle machine"), ("load", "busy machine")] {
            for (series, what) in ALARMS {
                let cells = PROFILES.map(|(_, system)| self.cell(system, &format!("{when}_{series}")));
                let _ = writeln!(text, "| {machine}: {what} | {} |", cells.join(" | "));
            }
        }
        text
    }

    pub(super) fn cell(&self, system: &str, name: &str) -> String {
        self.get(system, name).map_or_else(|| "–".to_owned(), show)
    }
}

fn show(series: &Series) -> String {
    match series.median().zip(series.worst()) {
        Some((median, worst)) => format!("{} ({})", number(median), number(worst)),
        None => "–".to_owned(),
    }
}

fn number(value: f64) -> String {
    match value {
        value if value >= 100.0 => format!("{value:.0}"),
        value if value >= 10.0 => format!("{value:.1}"),
        value => format!("{value:.2}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missed_limit_is_reported_and_ratios_are_of_medians() {
        let plan = Plan { runs: 2, idle: Duration::from_secs(1), peers: true, nodes: 16 };
        let mut report = Report::new(plan);
        for (system, name, ms) in
            [("sfha", "stop_gap", 50), ("sfha", "stop_gap", 101), ("keepalived", "stop_gap", 202)]
        {
            report.add_ms(system, name, Duration::from_millis(ms));
        }
        let limits = report.limits();
        assert_eq!((limits.len(), limits[0].kept), (1, false), "the worst run counts");
        let table = report.table();
        assert!(
            table.contains(
                "| clean stop: VIP unavailable | 101 (101) | – | 202 (202) | – | – | 0.50 | – | – |"
            ),
            "{table}"
        );
        assert!(table.contains("**no**"), "{table}");
        let summary = report.summary();
        let missed = "| 0.50 | – | – |\n\n| missed limit | at most | measured |\n|---|---|---|\n\
                      | clean stop: VIP unavailable, ms | 100 | 101 |\n";
        assert!(summary.ends_with(missed), "{summary}");
    }

    #[test]
    fn what_neither_has_a_mesh_for_is_compared_with_pacemaker() {
        let plan = Plan { runs: 1, idle: Duration::from_secs(1), peers: true, nodes: 3 };
        let mut report = Report::new(plan);
        for (system, ms) in [("sfha", 6), ("sfha-lan", 4), ("pacemaker", 250)] {
            report.add_ms(system, "failover_gap", Duration::from_millis(ms));
        }
        report.compare();
        let limits = report.limits();
        let measured: Vec<_> = limits.iter().map(|limit| (limit.measured, limit.kept)).collect();
        assert_eq!(measured, [(0.016, true)], "{limits:?}");
    }
}

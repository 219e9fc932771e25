//! Proves by planned moves that resources work on their other nodes.

use sfha_proto::drill::DrillParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-drill"),
    about: |_| t!("about-drill"),
    right: Right::Operate,
    offered: |app| resources(app).next().is_some(),
    fields: |app, _| {
        let all = Choice { value: None, label: t!("drill-all") };
        target_field(t!("field-name"), [vec![all], names(resources(app))].concat(), None)
    },
    preview: Some(|_, wizard| job(wizard, true)),
    job: Some(|_, wizard| job(wizard, false)),
    ..Operation::DEFAULT
};

fn job(wizard: &Wizard, dry_run: bool) -> Job {
    Job::Drill(DrillParams { names: wizard.value(Name::Target).into_iter().collect(), dry_run })
}

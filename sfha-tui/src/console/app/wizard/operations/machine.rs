//! What runs on this machine, with or without its daemon: doctor, firewall, backup, report.

use super::*;
use crate::jobs::archives::report_name;
use crate::jobs::firewall::Change;
use crate::model::values;

pub static DOCTOR: Operation = Operation {
    title: |_| t!("wizard-doctor"),
    about: |_| t!("about-doctor"),
    right: Right::Root,
    offered: |_| true,
    // It only reads, so nothing is confirmed.
    opened: App::start,
    job: Some(|_, _| Job::Doctor),
    ..Operation::DEFAULT
};

pub static FIREWALL: Operation = Operation {
    title: |_| t!("wizard-firewall"),
    about: |_| t!("about-firewall"),
    right: Right::Root,
    offered: is_member,
    fields: |_, _| {
        vec![
            switch(
                Name::Switch,
                t!("field-ports"),
                t!("hint-firewall"),
                [t!("firewall-open"), t!("firewall-close")],
                true,
            ),
            Field::text(Name::Port, t!("field-database-port"), t!("hint-database-port")).optional(),
        ]
    },
    plan: |_, wizard| match change(wizard) {
        Change::Open => vec![(Tone::Plain, t!("plan-firewall-open"))],
        Change::Close => vec![(Tone::Bad, t!("plan-firewall-close"))],
    },
    preview: Some(|_, wizard| firewall(wizard, None)),
    job: Some(|_, wizard| firewall(wizard, Some(change(wizard)))),
    ..Operation::DEFAULT
};

pub static BACKUP: Operation = Operation {
    title: |_| t!("wizard-backup"),
    about: |_| t!("about-backup"),
    right: Right::Root,
    offered: is_member,
    fields: |app, _| {
        file_field(
            &app.now.to_zoned_datetime(app.zone.clone()).strftime("sfha-backup-%Y%m%d.json").to_string(),
        )
    },
    plan: |_, wizard| vec![written(wizard), (Tone::Warn, t!("done-backup-secret"))],
    job: Some(|_, wizard| Job::Backup(wizard.text(Name::File).into())),
    ..Operation::DEFAULT
};

pub static REPORT: Operation = Operation {
    title: |_| t!("wizard-report"),
    about: |_| t!("about-report"),
    right: Right::Root,
    offered: is_member,
    fields: |app, _| file_field(&report_name(&app.now.to_zoned_datetime(app.zone.clone()))),
    plan: |_, wizard| vec![written(wizard)],
    job: Some(|_, wizard| Job::Report(wizard.text(Name::File).into())),
    ..Operation::DEFAULT
};

fn is_member(app: &App) -> bool {
    app.feed.cluster().is_some() || app.feed.stopped()
}

fn change(wizard: &Wizard) -> Change {
    if wizard.value(Name::Switch).is_some() { Change::Open } else { Change::Close }
}

fn firewall(wizard: &Wizard, change: Option<Change>) -> Job {
    Job::Firewall { change, database_port: values::port(&wizard.text(Name::Port)).ok() }
}

fn file_field(name: &str) -> Vec<Field> {
    vec![Field::text(Name::File, t!("field-file"), t!("hint-file")).filled(&format!("/root/{name}"))]
}

fn written(wizard: &Wizard) -> Sentence {
    (Tone::Plain, t!("plan-file", path = wizard.text(Name::File)))
}

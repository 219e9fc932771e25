//! Gives the cluster a quorum device, or removes it.

use super::*;
use crate::jobs::qdevice::{Device, Signing, Ssh};
use crate::model::values;

pub static SET: Operation = Operation {
    title: |_| t!("wizard-qdevice"),
    about: |_| t!("about-qdevice"),
    fields: |_, _| {
        vec![
            Field::text(Name::Host, t!("field-host"), t!("hint-qdevice-host")),
            Field::text(Name::Port, t!("field-port"), t!("hint-qdevice-port")).optional(),
            Field::text(Name::User, t!("field-user"), t!("hint-qdevice-user")).filled("root"),
            Field::text(Name::File, t!("field-certificates"), t!("hint-certificates")).optional(),
        ]
    },
    plan: |app, wizard| {
        let host = wizard.text(Name::Host);
        let ssh = wizard.value(Name::File).is_none().then(|| t!("plan-qdevice-ssh", host = host.as_str()));
        let is_odd = app.feed.status.as_ref().is_some_and(|status| status.nodes.len() % 2 == 1);
        let lines = ssh.into_iter().chain([t!("plan-qdevice", host = host)]).map(|text| (Tone::Plain, text));
        lines.chain(is_odd.then(|| (Tone::Warn, t!("done-qdevice-odd")))).collect()
    },
    job: Some(|_, wizard| {
        let ssh = Ssh { program: "ssh".to_owned(), user: wizard.text(Name::User), has_terminal: false };
        Job::SetUpDevice(Device {
            host: wizard.text(Name::Host),
            port: values::port(&wizard.text(Name::Port)).ok(),
            signing: wizard.value(Name::File).map_or(Signing::Ssh(ssh), |file| Signing::File(file.into())),
        })
    }),
    ..Operation::DEFAULT
};

pub static REMOVE: Operation = Operation {
    title: |_| t!("wizard-qdevice-remove"),
    about: |_| t!("about-qdevice-remove"),
    offered: |app| app.feed.cluster().is_some_and(|status| status.quorum.device.is_some()),
    plan: |_, _| vec![(Tone::Bad, t!("ask-qdevice-remove"))],
    request: |_, _| call(method::QDEVICE_REMOVE, json!({})),
    outcome: |_, _| vec![t!("done-qdevice-removed")],
    ..Operation::DEFAULT
};

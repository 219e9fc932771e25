//! Adds a VIP that a provider, DNS or BGP carries. The daemon tests the settings before it keeps them.

use sfha_core::config::provider::{self, Setting};
use sfha_proto::Secret;
use sfha_proto::carrier::{Options, Via, VipAddViaParams};

use super::*;
use crate::text::words::carrier;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-vip-add-via"),
    about: |_| t!("about-vip-add-via"),
    fields: |app, _| fields(app, Via::HetznerCloud),
    edited: |app| {
        if let Some(via) = app.wizards.open.as_ref().map(via) {
            app.replace_fields(fields(app, via));
        }
    },
    plan: |_, wizard| {
        vec![(Tone::Warn, t!("plan-vip-add-via", address = address(wizard), driver = via(wizard).title()))]
    },
    request: |_, wizard| call(method::VIP_ADD_VIA, params(wizard)),
    outcome: |wizard, _| {
        let name = wizard.text(Name::New);
        let done = t!("done-vip-added", name = name.as_str(), address = address(wizard));
        let copy = params(wizard).secret.map(|_| t!("carrier-copy", via = via(wizard).as_str(), name = name));
        [done].into_iter().chain(copy).collect()
    },
    right: Right::Root,
    follow_up: Some(started),
    undo: |wizard, _| reversed(Kind::VipRemove, wizard, Name::New),
    ..Operation::DEFAULT
};

fn via(wizard: &Wizard) -> Via {
    wizard.text(Name::Provider).parse().unwrap_or_default()
}

fn address(wizard: &Wizard) -> String {
    wizard.value(Name::Record).unwrap_or_else(|| wizard.text(Name::PublicIp))
}

fn fields(app: &App, via: Via) -> Vec<Field> {
    let all = Via::ALL.into_iter().filter(|via| !matches!(via, Via::Lan | Via::Mesh));
    let choices = all.map(|via| Choice::new(via.as_str(), via.title().to_owned())).collect();
    let mut fields = vec![
        Field::choice(Name::Provider, t!("pair-carrier"), t!("hint-choice"), choices, Some(via.as_str())),
        Field::text(Name::New, t!("field-name"), t!("hint-vip-name")),
        match via {
            _ if via.is_record() => Field::text(Name::Record, t!("field-record"), t!("hint-record")),
            _ => Field::text(Name::PublicIp, t!("pair-address"), t!("hint-public-ip")),
        },
    ];
    let Some(status) = app.feed.status.as_ref().filter(|it| it.vips.iter().all(|vip| vip.via != via)) else {
        // The provider is set up.
        return fields;
    };
    let secret =
        |part: &&str| Field::text(Name::Secret, (*part).to_owned(), t!("hint-carrier-secret")).optional();
    fields.extend(carrier::secret_parts(via).iter().map(secret));
    let setting = |it: Setting| Field::text(Name::Options, it.name.to_owned(), t!("hint-carrier-option"));
    fields.extend(provider::settings(via).into_iter().filter(|it| it.is_required).map(setting));
    let nodes = status.nodes.iter().filter(|_| provider::needs_servers(via, &Options::new()));
    let hint = || t!("hint-carrier-server", via = via.as_str());
    fields.extend(nodes.map(|node| Field::text(Name::Guest, node.name.clone(), hint())));
    fields
}

fn params(wizard: &Wizard) -> VipAddViaParams {
    let of = |name| wizard.fields.iter().filter(move |field| field.name == name);
    let by_label = |name| of(name).filter_map(|field| Some((field.label.clone(), field.value()?))).collect();
    let secrets: Vec<String> = of(Name::Secret).map(|field| field.value().unwrap_or_default()).collect();
    VipAddViaParams {
        only: Vec::new(),
        name: wizard.text(Name::New),
        address: address(wizard),
        via: via(wizard),
        options: by_label(Name::Options),
        servers: by_label(Name::Guest),
        secret: carrier::secret_file(via(wizard), &secrets).map(Secret::new),
        ..VipAddViaParams::default()
    }
}

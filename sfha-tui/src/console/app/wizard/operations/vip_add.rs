//! Adds a VIP.

use sfha_proto::message::VipAddParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-vip-add"),
    about: |_| t!("about-vip-add"),
    fields: |_, _| {
        vec![
            Field::text(Name::New, t!("field-name"), t!("hint-vip-name")),
            Field::text(Name::VipCidr, t!("field-vip-cidr"), t!("hint-vip-cidr")),
            Field::text(Name::Interface, t!("field-interface"), t!("hint-interface")).optional(),
        ]
    },
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-vip-add", address = wizard.text(Name::VipCidr)))],
    event: |_, wizard| {
        // The simulator wants a prefix length. An address without one is its own network.
        let text = wizard.value(Name::VipCidr)?;
        let network =
            text.parse().or_else(|_| text.parse::<std::net::IpAddr>().map(ipnet::IpNet::from)).ok()?;
        Some(format!("vip-add:{}={network}", wizard.value(Name::New)?))
    },
    request: |_, wizard| {
        let (name, address) = (wizard.text(Name::New), wizard.text(Name::VipCidr));
        call(
            method::VIP_ADD,
            VipAddParams { name, address, interface: wizard.value(Name::Interface), only: Vec::new() },
        )
    },
    outcome: |wizard, _| {
        vec![t!("done-vip-added", name = wizard.text(Name::New), address = wizard.text(Name::VipCidr))]
    },
    need: |wizard| {
        let ip = wizard.text(Name::VipCidr).split('/').next()?.parse().ok()?;
        Some(Need::Address { ip, interface: wizard.value(Name::Interface) })
    },
    follow_up: Some(started),
    undo: |wizard, _| reversed(Kind::VipRemove, wizard, Name::New),
    ..Operation::DEFAULT
};

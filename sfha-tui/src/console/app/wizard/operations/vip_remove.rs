//! Removes a VIP.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-vip-remove"),
    about: |_| t!("about-vip-remove"),
    destroys: true,
    offered: |app| app.feed.cluster().is_some_and(|status| !status.vips.is_empty()),
    target: |_, selected| match selected {
        Some(Item::Vip(name)) => Ok(Some(name.clone())),
        _ => Ok(None),
    },
    fields: |app, target| {
        let vips = app.feed.status.iter().flat_map(|status| &status.vips);
        target_field(t!("field-vip"), names(vips.map(|vip| vip.name.clone())), target)
    },
    plan: |app, wizard| {
        let name = wizard.text(Name::Target);
        let vip = app.feed.status.iter().flat_map(|status| &status.vips).find(|vip| vip.name == name);
        let address = vip.map(|vip| vip.address.clone()).unwrap_or_default();
        vec![(Tone::Bad, t!("plan-vip-remove", address = address))]
    },
    event: |_, wizard| wizard.event("vip-remove"),
    nothing_moves: || t!("plan-nothing-else"),
    request: |_, wizard| call(method::VIP_REMOVE, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-vip-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};

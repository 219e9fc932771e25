//! Has the holders announce their VIPs again.

use sfha_proto::message::{VipAnnounceParams, VipsAnnounced};

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-announce"),
    about: |_| t!("about-announce"),
    offered: vip_remove::OPERATION.offered,
    plan: |_, _| vec![(Tone::Plain, t!("plan-nothing"))],
    request: |_, _| call(method::VIP_ANNOUNCE, VipAnnounceParams::default()),
    outcome: |_, result| {
        let names = serde_json::from_value(result).map(|it: VipsAnnounced| it.announced).unwrap_or_default();
        vec![t!("done-announced", count = names.len(), names = names.join(", "))]
    },
    ..Operation::DEFAULT
};

//! `sfha vip`

use serde_json::Value;
use sfha_proto::carrier::Via;
use sfha_proto::documents::{Vips, versioned};
use sfha_proto::message::{NameParams, VipAddParams, VipAnnounceParams, VipsAnnounced, method};

use super::{CHANGE_TIMEOUT, ask, call, carriers, change, session, show, show_done, status};
use crate::cli::{Global, VipTask, spelling};
use crate::jobs::start;
use crate::model::values;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

pub async fn run(global: &Global, task: VipTask) -> Result<(), Problem> {
    match task {
        VipTask::Set(args) => super::set::vip(global, args).await,
        VipTask::List => {
            let status = status(global).await?;
            show(global, &versioned(Vips { vips: &status.vips }), |_, paint| show::vips(&status, paint))
        }
        VipTask::Add { name, address, interface, only, carrier }
            if !matches!(carrier.via, None | Some(Via::Lan | Via::Mesh)) =>
        {
            let (name, address, interface) = spelling::vip(name, address, interface);
            carriers::add(global, name, address, interface, only, carrier).await
        }
        VipTask::Test { name } => carriers::test(global, name).await,
        VipTask::Add { name, address, interface, only, .. } => {
            let (name, address, interface) = spelling::vip(name, address, interface);
            let wrong = |why: String| {
                Problem::local(
                    "invalid-parameter",
                    2,
                    t!("vip-bad-address", value = address.as_str(), why = why),
                    Some(t!("usage-help")),
                )
            };
            let address = values::ip(&address).or_else(|_| values::cidr(&address)).map_err(wrong)?;
            let done = t!("done-vip-added", name = name.as_str(), address = address.as_str());
            let params = VipAddParams { name, address, interface, only };
            let _: Value = call(global, method::VIP_ADD, &params, CHANGE_TIMEOUT).await?;
            let (_, first) = start::wait(&session(global), &params.name).await?;
            show_done(global, &Vec::from_iter([(Tone::Plain, done)].into_iter().chain(first)))
        }
        VipTask::Remove { name } => {
            ask::confirm(global, &t!("ask-vip-remove", name = name.as_str()))?;
            let done = t!("done-vip-removed", name = name.as_str());
            change(global, method::VIP_REMOVE, &NameParams { name }, done).await
        }
        VipTask::Announce { names } => {
            let params = VipAnnounceParams { names: names.into_iter().collect() };
            let done: VipsAnnounced = call(global, method::VIP_ANNOUNCE, &params, CHANGE_TIMEOUT).await?;
            show(global, &done, show::announced)
        }
    }
}

//! `sfha qdevice`

use serde_json::json;
use sfha_proto::documents::{DeviceSetup, DeviceStatus, versioned};
use sfha_proto::findings::Fault;
use sfha_proto::message::method;
use sfha_proto::status::ClusterStatus;

use super::{ask, change, session, show, status};
use crate::cli::{Global, QdeviceArgs, QdeviceTask};
use crate::jobs::qdevice::{self, Device, Signing, Ssh};
use crate::model::concerns;
use crate::text::paint::Paint;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

pub async fn run(global: &Global, task: QdeviceTask) -> Result<(), Problem> {
    match task {
        QdeviceTask::Status => {
            let status = status(global).await?;
            let document =
                versioned(DeviceStatus { node: &status.node, device: status.quorum.device.as_ref() });
            show(global, &document, |_, paint| text(&status, paint))
        }
        QdeviceTask::Setup(args) => set_up(global, args).await,
        QdeviceTask::Remove => {
            ask::destructive(global, &t!("ask-qdevice-remove"))?;
            change(global, method::QDEVICE_REMOVE, &json!({}), t!("done-qdevice-removed")).await
        }
    }
}

fn text(status: &ClusterStatus, paint: Paint) -> String {
    let Some(device) = &status.quorum.device else {
        let risks = concerns::selected(status, |it| matches!(it.fault, Fault::TwoVotes | Fault::EvenVotes));
        let advice = String::from_iter(risks.into_iter().map(|it| it.text + "\n"));
        return format!("{}\n{advice}", t!("qdevice-none"));
    };
    let tone = if device.votes == Some(true) && device.problem.is_none() { Tone::Good } else { Tone::Warn };
    let mut text = format!("{} {}\n", paint.mark(tone), show::quorum(status));
    if let Some(problem) = &device.problem {
        text.push_str(&format!("{}\n", words::device_problem(problem)));
    }
    text
}

async fn set_up(global: &Global, args: QdeviceArgs) -> Result<(), Problem> {
    let Some(host) = args.host else {
        let script = qdevice::script(&session(global)).await?;
        return show(global, &versioned(DeviceSetup { script: Some(&script), device: None }), |_, _| {
            script.clone()
        });
    };
    let ssh = Signing::Ssh(Ssh { program: args.ssh, user: args.user, has_terminal: true });
    let device = Device { host, port: args.port, signing: args.certificate.map_or(ssh, Signing::File) };
    let (device, lines) = qdevice::set_up(&session(global), device).await?;
    show(global, &versioned(DeviceSetup { script: None, device: device.as_ref() }), |_, paint| {
        paint.lines(&lines)
    })
}

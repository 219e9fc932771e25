//! `sfha qdevice`: the machine of the quorum device has no daemon of sfha. A script signs the cluster's certificate
//! there, over ssh or run by the operator.

use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::json;
use sfha_proto::Failure;
use sfha_proto::documents::{DeviceSetup, DeviceStatus, versioned};
use sfha_proto::message::{QdeviceParams, QdeviceRequest, method};
use sfha_proto::status::{ClusterStatus, DeviceProblem, QuorumDevice};
use tokio::time::{Instant, sleep};

use super::{CHANGE_TIMEOUT, ask, call, change, show, status};
use crate::cli::{Global, QdeviceArgs, QdeviceTask};
use crate::model::assess;
use crate::text::paint::Paint;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Tone};

/// How long the device may take to vote: every node connects to it.
const VOTE_TIMEOUT: Duration = Duration::from_secs(45);

const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub async fn run(global: &Global, task: QdeviceTask) -> Result<(), Problem> {
    match task {
        QdeviceTask::Status => {
            let status = status(global).await?;
            let document =
                versioned(DeviceStatus { node: &status.node, device: status.quorum.device.as_ref() });
            show(global, &document, |_, paint| text(&status, paint))
        }
        QdeviceTask::Setup(args) => set_up(global, &args).await,
        QdeviceTask::Remove => {
            ask::destructive(global, &t!("ask-qdevice-remove"))?;
            change(global, method::QDEVICE_REMOVE, &json!({}), t!("done-qdevice-removed")).await
        }
    }
}

fn text(status: &ClusterStatus, paint: Paint) -> String {
    let Some(device) = &status.quorum.device else {
        let advice = assess::advice(status).map(|advice| format!("{advice}\n")).unwrap_or_default();
        return format!("{}\n{advice}", t!("qdevice-none"));
    };
    let tone = if device.votes == Some(true) && device.problem.is_none() { Tone::Good } else { Tone::Warn };
    let mut text = format!("{} {}\n", paint.mark(tone), show::quorum(status));
    if let Some(problem) = &device.problem {
        text.push_str(&format!("{}\n", words::device_problem(problem)));
    }
    text
}

async fn set_up(global: &Global, args: &QdeviceArgs) -> Result<(), Problem> {
    let certificates = match (&args.host, &args.certificate) {
        (Some(_), Some(file)) => read(file)?,
        (host, _) => {
            let asked: QdeviceRequest =
                call(global, method::QDEVICE_REQUEST, &json!({}), CHANGE_TIMEOUT).await?;
            let script = signing_script(&asked);
            let Some(host) = host else {
                let document = versioned(DeviceSetup { script: Some(&script), device: None });
                return show(global, &document, |_, _| script.clone());
            };
            sign(args, host, &script)?
        }
    };
    let host = args.host.clone().unwrap_or_default();
    let params = QdeviceParams { host: host.clone(), port: args.port, certificates };
    let profile = |status: &ClusterStatus| Some(status.detection.as_ref()?.profile.clone());
    let before = profile(&status(global).await?);
    let _: serde_json::Value = call(global, method::QDEVICE_SET, &params, CHANGE_TIMEOUT).await?;
    let status = wait_for_vote(global, &host).await?;
    let document = versioned(DeviceSetup { script: None, device: status.quorum.device.as_ref() });
    show(global, &document, |_, _| {
        let done = t!("done-qdevice", host = host.as_str());
        let odd = (status.nodes.len() % 2 == 1).then(|| format!("{}\n", t!("done-qdevice-odd")));
        let changed = profile(&status).filter(|name| Some(name) != before.as_ref());
        let changed = changed.map(|name| format!("{}\n", t!("done-qdevice-profile", name = name)));
        format!("{done}\n{}{}", changed.unwrap_or_default(), odd.unwrap_or_default())
    })
}

/// The file with the certificates; `-` is standard input.
fn read(file: &Path) -> Result<String, Problem> {
    super::input::text(file).map_err(|error| {
        let text = t!("file-unreadable", path = file.display().to_string(), cause = error.to_string());
        Problem::local("file-unreadable", 1, text, None)
    })
}

/// Runs the script on the device's machine. Returns what it prints: the certificates.
fn sign(args: &QdeviceArgs, host: &str, script: &str) -> Result<String, Problem> {
    let is_word =
        |text: &str| !text.is_empty() && !text.starts_with('-') && !text.contains(char::is_whitespace);
    for (name, value) in [("host", host), ("user", args.user.as_str())] {
        if !is_word(value) {
            let failure = Failure::new(sfha_proto::ErrorCode::InvalidParameter);
            return Err(failure.with("parameter", name).with("value", value).with("reason", "host").into());
        }
    }
    let shell: &[&str] = if args.user == "root" { &["sh"] } else { &["sudo", "-n", "sh"] };
    let mut command = Command::new(&args.ssh);
    command.arg(format!("{}@{host}", args.user)).args(shell).stdin(Stdio::piped()).stdout(Stdio::piped());
    let failed = |error: &std::io::Error| Problem::program(&args.ssh, error);
    let mut child = command.spawn().map_err(|error| failed(&error))?;
    if let Some(mut stdin) = child.stdin.take() {
        // Fails if ssh has ended. Its status shows that.
        let _ = stdin.write_all(script.as_bytes());
    }
    let output = child.wait_with_output().map_err(|error| failed(&error))?;
    if !output.status.success() {
        let text = t!("qdevice-not-signed", host = host);
        return Err(Problem::local("qdevice-not-signed", 1, text, Some(t!("qdevice-not-signed-next"))));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Signs the request on the device's machine and prints both certificates. The folder is that of Debian's package.
/// Programs must not read the standard input: the shell may get the script from there.
fn signing_script(asked: &QdeviceRequest) -> String {
    let QdeviceRequest { cluster, request } = asked;
    let comment = t!("qdevice-script");
    let comment: String = comment.lines().map(|line| format!("# {line}\n")).collect();
    let lines: Vec<&str> =
        request.as_bytes().chunks(64).filter_map(|line| std::str::from_utf8(line).ok()).collect();
    let lines = lines.join("\n");
    format!(
        r#"{comment}(
set -e
type corosync-qnetd-certutil >/dev/null || {{ echo "$(type apt >/dev/null 2>&1 && echo apt || echo dnf) install corosync-qnetd" >&2; exit 1; }}
request=$(mktemp)
base64 -d >"$request" <<'END'
{lines}
END
said=$(corosync-qnetd-certutil -s -c "$request" -n {cluster} 2>&1 </dev/null) || true
rm "$request"
cd /etc/corosync/qnetd/nssdb
test -s cluster-{cluster}.crt || {{ echo "$said" >&2; exit 1; }}
sed -n '/^-----BEGIN/,/^-----END/p' qnetd-cacert.crt
echo '-----BEGIN CERTIFICATE-----'
base64 cluster-{cluster}.crt
echo '-----END CERTIFICATE-----'
)
"#
    )
}

/// Waits until all nodes have the device's vote. A single node needs none.
async fn wait_for_vote(global: &Global, host: &str) -> Result<ClusterStatus, Problem> {
    let deadline = Instant::now() + VOTE_TIMEOUT;
    let votes = |device: &QuorumDevice| {
        device.host == host && device.votes == Some(true) && device.without.is_empty()
    };
    loop {
        sleep(POLL_INTERVAL).await;
        let status = status(global).await?;
        if status.nodes.len() < 2 || status.quorum.device.as_ref().is_some_and(votes) {
            return Ok(status);
        }
        if Instant::now() >= deadline {
            let device = status.quorum.device.as_ref();
            let code = device.and_then(|device| device.problem.clone()).unwrap_or(DeviceProblem::NoVote);
            let nodes = device.map(|device| device.without.join(", ")).unwrap_or_default();
            let why = words::device_problem(&code);
            let text = t!("concern-device", host = host, nodes = nodes, why = why);
            return Err(Problem::local("qdevice-silent", 6, text, Some(t!("qdevice-silent-next"))));
        }
    }
}

#[cfg(test)]
mod tests;

//! Sets up a quorum device. Its machine has no daemon of sfha: a script signs the cluster's certificate there, over ssh
//! or run by the operator.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::json;
use sfha_proto::Failure;
use sfha_proto::message::{QdeviceParams, QdeviceRequest, method};
use sfha_proto::status::{ClusterStatus, DeviceProblem, QuorumDevice};

use super::watch::{Look, STATUS_DELAY, Verdict};
use super::{CHANGE_TIMEOUT, Session};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// How long the device may take to vote: every node connects to it.
const VOTE_TIMEOUT: Duration = Duration::from_secs(45);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    pub host: String,
    pub port: Option<u16>,
    pub signing: Signing,
}

/// Where the certificates come from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Signing {
    Ssh(Ssh),
    /// The operator has run the script, and saved its output.
    File(PathBuf),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ssh {
    pub program: String,
    pub user: String,
    /// It may ask for a password, and print its errors.
    pub has_terminal: bool,
}

pub async fn script(session: &Session) -> Result<String, Problem> {
    Ok(signing_script(&session.call(method::QDEVICE_REQUEST, &json!({}), CHANGE_TIMEOUT).await?))
}

/// Returns once the device votes.
pub async fn set_up(
    session: &Session,
    device: Device,
) -> Result<(Option<QuorumDevice>, Vec<Sentence>), Problem> {
    let Device { host, port, signing } = device;
    let certificates = match signing {
        Signing::File(file) => read(&file)?,
        Signing::Ssh(ssh) => sign(&ssh, &host, &script(session).await?)?,
    };
    let profile = |status: &ClusterStatus| Some(status.detection.as_ref()?.profile.clone());
    let before = profile(&session.status().await?);
    session.change(method::QDEVICE_SET, &QdeviceParams { host: host.clone(), port, certificates }).await?;
    let status = wait_for_vote(session, &host).await?;
    let changed = profile(&status).filter(|name| Some(name) != before.as_ref());
    let lines = [
        Some(t!("done-qdevice", host = host)),
        changed.map(|name| t!("done-qdevice-profile", name = name)),
        (status.nodes.len() % 2 == 1).then(|| t!("done-qdevice-odd")),
    ];
    Ok((status.quorum.device, lines.into_iter().flatten().map(|text| (Tone::Plain, text)).collect()))
}

/// The file with the certificates; `-` is standard input.
fn read(file: &Path) -> Result<String, Problem> {
    super::input::text(file).map_err(|error| {
        let text = t!("file-unreadable", path = file.display().to_string(), cause = error.to_string());
        Problem::local("file-unreadable", 1, text, None)
    })
}

/// Runs the script on the device's machine. Returns what it prints: the certificates.
fn sign(ssh: &Ssh, host: &str, script: &str) -> Result<String, Problem> {
    let is_word =
        |text: &str| !text.is_empty() && !text.starts_with('-') && !text.contains(char::is_whitespace);
    for (name, value) in [("host", host), ("user", ssh.user.as_str())] {
        if !is_word(value) {
            let failure = Failure::new(sfha_proto::ErrorCode::InvalidParameter);
            return Err(failure.with("parameter", name).with("value", value).with("reason", "host").into());
        }
    }
    let shell: &[&str] = if ssh.user == "root" { &["sh"] } else { &["sudo", "-n", "sh"] };
    let mut command = Command::new(&ssh.program);
    if !ssh.has_terminal {
        command.args(["-oBatchMode=yes", "-oConnectTimeout=15"]).stderr(Stdio::piped());
    }
    command.arg(format!("{}@{host}", ssh.user)).args(shell).stdin(Stdio::piped()).stdout(Stdio::piped());
    let failed = |error: &std::io::Error| Problem::program(&ssh.program, error);
    let mut child = command.spawn().map_err(|error| failed(&error))?;
    if let Some(mut stdin) = child.stdin.take() {
        // Fails if ssh has ended. Its status shows that.
        let _ = stdin.write_all(script.as_bytes());
    }
    let output = child.wait_with_output().map_err(|error| failed(&error))?;
    if !output.status.success() {
        let said = String::from_utf8_lossy(&output.stderr);
        let text = format!("{}\n{said}", t!("qdevice-not-signed", host = host)).trim_end().to_owned();
        let next = if ssh.has_terminal {
            t!("qdevice-not-signed-next")
        } else {
            t!("qdevice-needs-key", host = host)
        };
        return Err(Problem::local("qdevice-not-signed", 1, text, Some(next)));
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
async fn wait_for_vote(session: &Session, host: &str) -> Result<ClusterStatus, Problem> {
    let votes = |device: &QuorumDevice| {
        device.host == host && device.votes == Some(true) && device.without.is_empty()
    };
    let judge = |Look { answer: status, waited, .. }: Look<'_>| {
        let device = status.quorum.device.as_ref();
        if waited >= STATUS_DELAY && (status.nodes.len() < 2 || device.is_some_and(votes)) {
            return Verdict::Done(Ok(status.clone()));
        } else if waited < VOTE_TIMEOUT {
            return Verdict::QUIET;
        }
        let code = device.and_then(|device| device.problem.clone()).unwrap_or(DeviceProblem::NoVote);
        let nodes = device.map(|device| device.without.join(", ")).unwrap_or_default();
        let text = t!("concern-device", host = host, nodes = nodes, why = words::device_problem(&code));
        Verdict::Done(Err(Problem::local("qdevice-silent", 6, text, Some(t!("qdevice-silent-next")))))
    };
    session.watch(judge).await?
}

#[cfg(test)]
mod tests;

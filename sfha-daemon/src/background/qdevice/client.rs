//! What the running corosync-qdevice(8) reports about itself.

use std::process::Stdio;

use sfha_core::config::qdevice::{Algorithm, Qdevice, Tls};
use tokio::process::Command;
use tokio::time::timeout;

use super::{ANSWER_TIMEOUT, QDEVICE};
use crate::io::program;

/// The status that corosync-qdevice-tool(8) prints.
pub(super) struct Client {
    status: String,
}

impl Client {
    /// `None` if the program does not answer.
    pub(super) async fn query() -> Option<Self> {
        let mut command = Command::new("corosync-qdevice-tool");
        let command = command.arg("-sv").stdin(Stdio::null()).kill_on_drop(true);
        let output = timeout(ANSWER_TIMEOUT, command.output()).await.ok()?.ok()?;
        let status = String::from_utf8_lossy(&output.stdout).into_owned();
        output.status.success().then_some(Self { status })
    }

    fn value(&self, key: &str) -> &str {
        let value = self.status.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix(':'));
        value.map(str::trim).unwrap_or_default()
    }

    pub(super) fn is_connected(&self) -> bool {
        self.value("State") == "Connected"
    }

    /// Whether it was started with other settings. Unknown values are ignored.
    pub(super) fn has_other_settings(&self, device: &Qdevice) -> bool {
        let host = self.value("QNetd host");
        let algorithm = match self.value("Algorithm") {
            "Fifty-Fifty split" => Algorithm::Ffsplit,
            "LMS" => Algorithm::Lms,
            _ => device.algorithm,
        };
        let tls = match self.value("TLS") {
            "Unsupported" => Tls::Off,
            "Supported" => Tls::On,
            "Required" => Tls::Required,
            _ => device.tls,
        };
        let same_host = host.is_empty() || host == format!("{}:{}", device.host, device.port);
        !same_host || (algorithm, tls) != (device.algorithm, device.tls)
    }
}

/// Whether its last connection ended in a timeout. Only its log tells that from a refusal.
pub(super) async fn has_timed_out() -> bool {
    let words = ["journalctl", "--output=cat", "--lines=10", "--unit", QDEVICE];
    program::output(&words, ANSWER_TIMEOUT).await.is_ok_and(|log| ends_in_timeout(&log))
}

fn ends_in_timeout(log: &str) -> bool {
    let is_timeout =
        |line: &str| line.contains("Connect timeout") || line.contains("echo reply message on time");
    let is_refusal =
        |line: &str| ["certificate", "Disconnecting", "closed connection"].iter().any(|it| line.contains(it));
    log.lines().rfind(|line| is_timeout(line) || is_refusal(line)).is_some_and(is_timeout)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From corosync-qdevice 3.0.3.
    const STATUS: &str = "Qdevice-net information\n----------------------\nCluster name:\t\tprod\nQNetd host:\t\t\
                          10.77.0.3:5403\nConnect timeout:\t1600ms\nHB interval:\t\t1600ms\nVQ vote timer interval:\t\
                          1000ms\nTLS:\t\t\tUnsupported\nAlgorithm:\t\tFifty-Fifty split\nTie-breaker:\t\tNode with \
                          lowest node ID\nState:\t\t\tConnected\nTLS active:\t\tNo\n";

    fn client(status: &str) -> Client {
        Client { status: status.to_owned() }
    }

    #[test]
    fn settings_that_the_running_program_does_not_have_are_noticed() {
        let (algorithm, tls) = (Algorithm::Ffsplit, Tls::Off);
        let device = Qdevice { host: "10.77.0.3".to_owned(), port: 5403, algorithm, tls };
        assert!(!client(STATUS).has_other_settings(&device));
        let others = [
            Qdevice { host: "10.77.0.4".to_owned(), ..device.clone() },
            Qdevice { port: 5404, ..device.clone() },
            Qdevice { algorithm: Algorithm::Lms, ..device.clone() },
            Qdevice { tls: Tls::On, ..device.clone() },
            Qdevice { tls: Tls::Required, ..device.clone() },
        ];
        for other in others {
            assert!(client(STATUS).has_other_settings(&other), "{other:?}");
        }
        // Values of a later version.
        assert!(!client("Qdevice:\tfine\nTLS:\tsometimes\nAlgorithm:\tbest\n").has_other_settings(&device));
    }

    #[test]
    fn the_last_cause_in_the_log_tells_a_timeout_from_a_refusal() {
        for (log, expected) in [
            ("", false),
            ("Server didn't send echo reply message on time", true),
            ("Server certificate is expired.\nConnect timeout\nCan't connect to qnetd host.", true),
            ("Connect timeout\nServer certificate verification failure.", false),
            ("Connect timeout\nUnhandled error when reading from server. Disconnecting from server", false),
        ] {
            assert_eq!(ends_in_timeout(log), expected, "{log}");
        }
    }

    #[test]
    fn only_an_established_connection_counts() {
        assert!(client(STATUS).is_connected());
        for state in ["Connect failed", "Connecting", "Disconnected"] {
            assert!(!client(&STATUS.replace("Connected", state)).is_connected(), "{state}");
        }
    }
}

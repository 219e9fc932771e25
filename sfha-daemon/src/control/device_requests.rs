//! The `qdevice.*` requests.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use sfha_core::Command;
use sfha_core::config::qdevice::{Algorithm, DeviceCertificate, QDEVICE_PORT, Qdevice, Tls};
use sfha_core::config::resources::Configured;
use sfha_core::state::secrets::device_password;
use sfha_proto::message::{QdeviceParams, QdeviceRequest};
use sfha_proto::{ErrorCode, Failure};
use tokio::net::TcpStream;

use crate::background::qdevice::{certificate, choose_profile};
use crate::lifecycle::runtime::Runtime;

/// How long a request waits until no node uses the previous device.
const CHANGE_DEADLINE: Duration = Duration::from_secs(15);

const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// Attempts to save the settings when other changes of the configuration come first.
const MAX_CONFIGURE_ATTEMPTS: usize = 3;

pub async fn request(runtime: &Runtime) -> Result<QdeviceRequest, Failure> {
    let cluster = runtime.core.state().cluster.clone();
    let request = certificate::request(&runtime.node.paths, &cluster).await?;
    Ok(QdeviceRequest { cluster, request: STANDARD.encode(request) })
}

pub async fn set(runtime: &Runtime, params: QdeviceParams) -> Result<(), Failure> {
    let present = runtime.core.state().corosync.qdevice.clone();
    let device = Qdevice {
        host: params.host,
        port: params.port.unwrap_or(QDEVICE_PORT),
        algorithm: present.as_ref().map_or(Algorithm::Ffsplit, |it| it.algorithm),
        tls: Tls::Required,
    };
    device.check()?;
    if present.is_some_and(|it| (&it.host, it.port) != (&device.host, device.port)) {
        check_reachable(&device).await?;
    }
    let node = &runtime.node;
    let password = device_password(node.secret.own().reveal(), &[]);
    let certificate = certificate::accept(&node.paths, &password, &params.certificates).await?;
    choose_profile(&runtime.core, &device).await;
    configure(runtime, Some(&device), Some(&certificate)).await?;
    certificate::forget_request(&node.paths)?;
    let mut state = runtime.core.watch_state();
    let changed = state.wait_for(|state| state.corosync.old_device.is_empty());
    // The change goes on after that. The status shows it.
    let _ = tokio::time::timeout(CHANGE_DEADLINE, changed).await;
    Ok(())
}

/// A typo must not cost the cluster the vote that it has.
async fn check_reachable(Qdevice { host, port, .. }: &Qdevice) -> Result<(), Failure> {
    match tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect((host.as_str(), *port))).await {
        Ok(Ok(_)) => Ok(()),
        _ => Err(Failure::new(ErrorCode::Unreachable)
            .with("kind", "qdevice")
            .with("name", host.as_str())
            .with("port", port.to_string())),
    }
}

pub async fn remove(runtime: &Runtime) -> Result<(), Failure> {
    if runtime.core.state().corosync.qdevice.is_none() {
        return Err(Failure::new(ErrorCode::NotFound).with("kind", "qdevice").with("name", "qdevice"));
    }
    configure(runtime, None, None).await
}

async fn configure(
    runtime: &Runtime,
    device: Option<&Qdevice>,
    certificate: Option<&DeviceCertificate>,
) -> Result<(), Failure> {
    for _ in 0..MAX_CONFIGURE_ATTEMPTS {
        let state = runtime.core.state();
        let (qdevice, certificate) = (device.cloned(), certificate.cloned());
        let configured = Box::new(Configured { qdevice, certificate, ..state.configured() });
        match runtime.core.propose(Command::Configure { revision: state.revision, configured }).await {
            Err(failure) if failure.code == ErrorCode::ConfigChanged => {}
            Err(failure) if failure.code == ErrorCode::AlreadySo => return Ok(()),
            other => return other,
        }
    }
    Err(Failure::new(ErrorCode::ConfigChanged).with("revision", runtime.core.state().revision))
}

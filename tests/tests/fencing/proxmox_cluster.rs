//! The Proxmox driver against a cluster of two hosts: one is dead, hangs or shows another certificate; guests are locked
//! or belong to the HA manager.

use std::time::Duration;

use sfha_core::config::fencing_settings::{FencingSettings, Level, Proxmox, Trust};
use sfha_core::fencing::{Power, PowerCall};
use sfha_daemon::actuators::fencing::proxmox::ProxmoxDriver;
use sfha_daemon::actuators::fencing::{call, calls};
use sfha_proto::ErrorCode;
use sfha_proto::fencing::FencingPower;
use sfha_providers::proxmox::{Condition, Fake, Kind, TOKEN_ID, TOKEN_SECRET};

use super::{nodes, secret_file};

/// The core's timeout for a call.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// pve1 and pve2 answer, each with its own certificate. n1 is on pve1, n2 on pve2.
struct Site {
    fake: Fake,
    urls: Vec<String>,
    fingerprints: Vec<String>,
    folder: tempfile::TempDir,
}

impl Site {
    fn new() -> Self {
        let mut fake = Fake::start(&["pve1", "pve2"]).unwrap();
        fake.add_guest(Kind::Qemu, 101, "pve1");
        fake.add_guest(Kind::Lxc, 102, "pve2");
        let (url, fingerprint) = fake.answer_at(([127, 0, 0, 1], 0).into(), "pve2").unwrap();
        let urls = vec![fake.url(), url];
        let fingerprints = vec![fake.fingerprint().to_owned(), fingerprint];
        Self { fake, urls, fingerprints, folder: tempfile::tempdir().unwrap() }
    }

    fn settings(&self, trust: Trust) -> Proxmox {
        Proxmox {
            api_urls: self.urls.clone(),
            token_id: TOKEN_ID.into(),
            token_secret_file: secret_file(self.folder.path(), "token", TOKEN_SECRET),
            trust,
            host: None,
        }
    }

    fn pinned(&self) -> Proxmox {
        self.settings(Trust::Fingerprints(self.fingerprints.clone()))
    }

    fn driver(&self) -> ProxmoxDriver {
        ProxmoxDriver::new(&self.pinned(), &nodes()).unwrap()
    }

    /// As `sfha stonith test` does it.
    async fn tested(&self, proxmox: Proxmox) -> Vec<sfha_proto::fencing::FencingTest> {
        let settings = FencingSettings {
            enabled: true,
            levels: vec![Level::Proxmox],
            proxmox: Some(proxmox),
            nodes: nodes(),
            ..FencingSettings::off()
        };
        calls::test(&settings, &["n1".to_owned()], CALL_TIMEOUT).await
    }
}

#[tokio::test]
async fn the_second_host_is_asked_if_the_first_is_dead_or_hangs() {
    for condition in [Condition::Dead, Condition::Hangs] {
        let site = Site::new();
        site.fake.migrate(101, "pve2");
        site.fake.set_host("pve1", condition);
        let off = call(&site.driver(), "n1", PowerCall::Off, CALL_TIMEOUT).await;
        assert!(off.is_ok(), "{condition:?}: {off:?}");
        assert_eq!(site.fake.runs(101), Some(false), "{condition:?}");
    }
}

/// The state of its guests is unknown: the next level has to take over in time.
#[tokio::test]
async fn a_guest_whose_host_is_dead_or_hangs_is_never_reported_off() {
    for condition in [Condition::Dead, Condition::Hangs] {
        let site = Site::new();
        site.fake.set_host("pve2", condition);
        let failure = call(&site.driver(), "n2", PowerCall::Off, CALL_TIMEOUT).await.unwrap_err();
        assert_eq!(failure.code, ErrorCode::FenceUnreachable, "{condition:?}: {failure}");
        if condition == Condition::Dead {
            assert_eq!(failure.details["endpoint"], "pve2", "it is named");
        }
        assert_eq!(site.fake.runs(102), Some(true));
    }
}

#[tokio::test]
async fn each_host_has_its_own_certificate() {
    let site = Site::new();
    let authority = site.folder.path().join("authority.pem");
    std::fs::write(&authority, site.fake.authority()).unwrap();
    let first_only = Trust::Fingerprint(site.fingerprints[0].clone());
    let second_only = Trust::Fingerprint(site.fingerprints[1].clone());
    for (trust, works) in [
        (Trust::Fingerprints(site.fingerprints.clone()), [true, true]),
        (Trust::CaFile(authority), [true, true]),
        (first_only, [true, false]),
        (second_only.clone(), [false, true]),
    ] {
        let results = site.tested(site.settings(trust.clone())).await;
        let told: Vec<_> = results.iter().map(|result| result.endpoint.clone().unwrap()).collect();
        assert_eq!(told, site.urls, "every URL has its own result");
        for (result, works) in results.iter().zip(works) {
            let code = result.error.as_ref().map(|error| error.code);
            assert_eq!(code, (!works).then_some(ErrorCode::FenceCertificate), "{trust:?}: {result:?}");
        }
    }
    let driver = ProxmoxDriver::new(&site.settings(second_only), &nodes()).unwrap();
    call(&driver, "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap();
    assert_eq!(site.fake.runs(101), Some(false), "the host with the known certificate has done it");
}

#[tokio::test]
async fn a_locked_guest_is_not_waited_for_and_the_operation_is_named() {
    let site = Site::new();
    for (node, vmid, by, cause) in
        [("n1", 101, "backup", "VM is locked (backup)"), ("n2", 102, "migrate", "CT is locked (migrate)")]
    {
        site.fake.lock(vmid, Some(by));
        let failure = call(&site.driver(), node, PowerCall::Off, CALL_TIMEOUT).await.unwrap_err();
        assert_eq!((failure.code, &failure.details["cause"]), (ErrorCode::FenceFailed, &cause.into()));
        assert!(
            !site.fake.requests().iter().any(|request| request.starts_with("POST")),
            "nothing was started"
        );
        assert_eq!(call(&site.driver(), node, PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::On);
    }
    site.fake.lock(101, None);
    call(&site.driver(), "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap();
    assert_eq!(site.fake.runs(101), Some(false));
}

#[tokio::test]
async fn a_guest_of_the_ha_manager_is_off_only_when_that_has_acted() {
    let site = Site::new();
    site.fake.manage(101, Duration::from_secs(3));
    let results = site.tested(site.pinned()).await;
    for result in &results {
        assert_eq!((result.power, result.ha_name.as_deref()), (Some(FencingPower::On), Some("vm:101")));
    }
    assert_eq!(call(&site.driver(), "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap(), Power::Off);
    assert_eq!(site.fake.runs(101), Some(false));
}

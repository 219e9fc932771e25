//! Debian's fence agents: `fence_pve` validates the Proxmox stand-in; our driver for agents is tested with it and with
//! `fence_dummy`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use sfha_core::config::fencing_settings::{Agent, FencingSettings, Level};
use sfha_core::fencing::{Power, PowerCall};
use sfha_daemon::actuators::fencing::agent::{AgentDriver, NodeParameters};
use sfha_daemon::actuators::fencing::{Driver as _, call, driver};
use sfha_proto::ErrorCode;
use sfha_providers::proxmox::{Fake, FaultKind, Kind, PASSWORD, USER};

use super::secret_file;

const CALL_TIMEOUT: Duration = Duration::from_secs(40);

fn pairs(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn site() -> Fake {
    let fake = Fake::start(&["pve1", "pve2"]).unwrap();
    fake.add_guest(Kind::Qemu, 101, "pve1");
    fake.add_guest(Kind::Lxc, 102, "pve2");
    fake
}

/// `fence_pve` for the stand-in; each node has its guest as a parameter.
fn pve(fake: &Fake, folder: &Path) -> (Agent, NodeParameters) {
    let port = fake.address().port().to_string();
    let agent = Agent {
        program: "fence_pve".into(),
        parameters: pairs(&[
            ("ip", "127.0.0.1"),
            ("ipport", &port),
            ("username", USER),
            ("pve_node_auto", "1"),
            // This system does not trust the stand-in's CA.
            ("ssl_insecure", "1"),
        ]),
        secrets_file: Some(secret_file(folder, "password", &format!("password={PASSWORD}\n"))),
    };
    let nodes = [("n1", "101", "qemu"), ("n2", "102", "lxc")];
    let guest = |(name, id, kind): (&str, _, _)| (name.to_owned(), pairs(&[("plug", id), ("vmtype", kind)]));
    (agent, nodes.map(guest).into())
}

/// Runs `fence_pve` as Pacemaker would, and returns its exit status.
fn fence_pve(fake: &Fake, action: &str, kind: &str, vmid: u32) -> i32 {
    use std::io::Write as _;
    let mut child = std::process::Command::new("/usr/sbin/fence_pve")
        .stdin(std::process::Stdio::piped())
        .stdout(std::process::Stdio::null())
        .spawn()
        .expect("fence_pve: assets/dev/setup.sh test installs it");
    let port = fake.address().port();
    let input = format!(
        "action={action}\nip=127.0.0.1\nipport={port}\nusername={USER}\npassword={PASSWORD}\n\
         pve_node_auto=1\nvmtype={kind}\nplug={vmid}\nssl_insecure=1\n"
    );
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait().unwrap().code().unwrap()
}

#[test]
#[ignore = "needs Debian's fence-agents"]
fn debians_fence_pve_takes_the_stand_in_for_proxmox() {
    let fake = site();
    for (kind, vmid) in [("qemu", 101), ("lxc", 102)] {
        assert_eq!(fence_pve(&fake, "status", kind, vmid), 0, "{kind} runs");
        assert_eq!(fence_pve(&fake, "off", kind, vmid), 0);
        assert_eq!(fake.runs(vmid), Some(false));
        assert_eq!(fence_pve(&fake, "status", kind, vmid), 2, "{kind} is off");
        assert_eq!(fence_pve(&fake, "on", kind, vmid), 0);
        assert_eq!(fake.runs(vmid), Some(true));
        let before = fake.requests().len();
        assert_eq!(fence_pve(&fake, "reboot", kind, vmid), 0);
        assert_eq!(fake.runs(vmid), Some(true));
        let stopped = format!("/nodes/pve{}/{kind}/{vmid}/status/stop", vmid - 100);
        assert!(fake.requests()[before..].iter().any(|request| request.ends_with(&stopped)));
    }
    fake.fault("/access/ticket", FaultKind::Status(401), None);
    assert_eq!(fence_pve(&fake, "off", "qemu", 101), 1);
    assert_eq!(fake.runs(101), Some(true));
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn an_agent_is_driven_through_its_standard_input() {
    let (fake, folder) = (site(), tempfile::tempdir().unwrap());
    let (agent, nodes) = pve(&fake, folder.path());
    let driver = AgentDriver::new(&agent, nodes.clone()).unwrap();
    assert!(!format!("{driver:?}").contains(PASSWORD));
    driver.validate("n1").await.unwrap();
    assert_eq!(driver.test("n2").await.unwrap(), Power::On);
    call(&driver, "n2", PowerCall::Off, CALL_TIMEOUT).await.unwrap();
    assert_eq!((fake.runs(101), fake.runs(102)), (Some(true), Some(false)));
    assert_eq!(call(&driver, "n2", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::Off);
    call(&driver, "n2", PowerCall::On, CALL_TIMEOUT).await.unwrap();
    assert_eq!(fake.runs(102), Some(true));
    fake.fault("/access/ticket", FaultKind::Status(401), None);
    let failure = call(&driver, "n2", PowerCall::Off, CALL_TIMEOUT).await.unwrap_err();
    assert_eq!(failure.code, ErrorCode::FenceFailed);
    assert!(!failure.to_string().contains(PASSWORD));
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn parameters_are_checked_before_the_first_call() {
    let (fake, folder) = (site(), tempfile::tempdir().unwrap());
    let (agent, nodes) = pve(&fake, folder.path());
    let with = |name: &str, value: &str| {
        let mut agent = agent.clone();
        agent.parameters.insert(name.into(), value.into());
        agent
    };
    let without = |name: &str| {
        let mut agent = agent.clone();
        agent.parameters.remove(name);
        agent
    };
    for (agent, parameter, reason) in [
        (with("ipprot", "8006"), "ipprot", "unknown"),
        (with("ipport", "https"), "ipport", "value"),
        (with("ssl_insecure", "perhaps"), "ssl_insecure", "value"),
        (without("ip"), "ip", "missing"),
    ] {
        let failure = AgentDriver::new(&agent, nodes.clone()).unwrap().validate("n1").await.unwrap_err();
        assert_eq!(failure.code, ErrorCode::AgentParameter, "{failure}");
        assert_eq!(failure.details["parameter"], parameter);
        assert_eq!(failure.details["reason"], reason);
    }
    for (agent, reason) in [(with("action", "on"), "reserved"), (with("ip", "a\nplug=1"), "value")] {
        let failure = AgentDriver::new(&agent, nodes.clone()).unwrap_err();
        assert_eq!((failure.code, &failure.details["reason"]), (ErrorCode::AgentParameter, &reason.into()));
    }
    assert!(fake.requests().is_empty());
}

fn dummy(parameters: &[(&str, &str)]) -> AgentDriver {
    let agent = Agent { program: "fence_dummy".into(), parameters: pairs(parameters), secrets_file: None };
    AgentDriver::new(&agent, BTreeMap::new()).unwrap()
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn fence_dummy_is_switched_in_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("{{node}}");
    let driver = dummy(&[("status_file", file.to_str().unwrap())]);
    driver.validate("n1").await.unwrap();
    for (switch, expected) in [(PowerCall::Off, Power::Off), (PowerCall::On, Power::On)] {
        call(&driver, "n1", switch, CALL_TIMEOUT).await.unwrap();
        assert_eq!(call(&driver, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), expected);
    }
    assert!(folder.path().join("n1").exists(), "the node's name was filled in");
}

/// An agent of the test: a shell script that finds its action in `$action`.
fn script(folder: &Path, name: &str, body: &str) -> AgentDriver {
    use std::os::unix::fs::PermissionsExt as _;
    let program = folder.join(name);
    let read =
        "action=metadata; while IFS='=' read -r key value; do [ \"$key\" = action ] && action=$value; done";
    std::fs::write(&program, format!("#!/bin/sh\n{read}\n{body}\n")).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let agent = Agent { program: name.into(), parameters: BTreeMap::new(), secrets_file: None };
    AgentDriver::new_in(folder, &agent, BTreeMap::new()).unwrap()
}

/// Metadata of an agent with this action, and with this time to switch a node off.
fn metadata(action: &str, seconds: u32) -> String {
    format!(
        "if [ $action = metadata ]; then echo '<resource-agent><parameters><parameter name=\"power_timeout\">\
         <content type=\"second\" default=\"{seconds}\"/></parameter></parameters>\
         <actions><action name=\"{action}\"/></actions></resource-agent>'; exit 0; fi"
    )
}

#[tokio::test]
async fn an_exit_status_of_2_means_off_only_from_an_agent_that_can_tell() {
    let folder = tempfile::tempdir().unwrap();
    let (known, unknown) = (metadata("status", 1), metadata("monitor", 1));
    let cases = [
        ("prints", format!("{known}\necho 'Status: OFF'; exit 2"), Power::Off),
        ("silent", format!("{known}\n[ $action = monitor ] || exit 2"), Power::Off),
        ("no_key_file", format!("{known}\nexit 2"), Power::Unknown),
        ("usage", format!("{known}\necho 'actions: on, off, status'; exit 2"), Power::Unknown),
        ("without_status", format!("{unknown}\n[ $action = monitor ] || exit 2"), Power::Unknown),
    ];
    for (name, body, expected) in cases {
        let driver = script(folder.path(), &format!("fence_{name}"), &body);
        assert_eq!(call(&driver, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), expected, "{name}");
        let tested = driver.test("n1").await;
        match expected {
            Power::Unknown => assert_eq!(tested.unwrap_err().code, ErrorCode::FenceUnproven, "{name}"),
            power => assert_eq!(tested.unwrap(), power, "{name}"),
        }
    }
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn an_agent_that_cannot_be_asked_fails_its_test() {
    let agent = Agent { program: "fence_kdump".into(), parameters: BTreeMap::new(), secrets_file: None };
    let driver = AgentDriver::new(&agent, BTreeMap::new()).unwrap();
    let failure = driver.test("n1").await.unwrap_err();
    assert_eq!((failure.code, &failure.details["reason"]), (ErrorCode::FenceUnproven, &"no-status".into()));
}

#[tokio::test]
async fn an_agent_has_the_time_that_its_metadata_names() {
    let folder = tempfile::tempdir().unwrap();
    let short = Duration::from_secs(2);
    let slow = |seconds| format!("{}\nsleep 4", metadata("status", seconds));
    let patient = script(folder.path(), "fence_patient", &slow(60));
    call(&patient, "n1", PowerCall::Off, short).await.unwrap();
    let hasty = script(folder.path(), "fence_hasty", &slow(0));
    assert_eq!(call(&hasty, "n1", PowerCall::Off, short).await.unwrap_err().code, ErrorCode::TimedOut);
}

#[tokio::test]
#[ignore = "needs Debian's fence-agents"]
async fn a_node_with_two_supplies_is_off_once_both_outlets_are() {
    let folder = tempfile::tempdir().unwrap();
    let outlet = |name: &str| {
        let file = folder.path().join(name).display().to_string();
        let program = "fence_dummy".into();
        let agent = Agent { program, parameters: pairs(&[("status_file", &file)]), secrets_file: None };
        (name.to_owned(), agent)
    };
    let both = Level::All(vec![Level::Agent("a".into()), Level::Agent("b".into())]);
    let settings = FencingSettings { agents: [outlet("a"), outlet("b")].into(), ..FencingSettings::off() };
    let one = driver(&settings, &Level::Agent("a".into())).unwrap().unwrap();
    let group = driver(&settings, &both).unwrap().unwrap();
    call(&*group, "n1", PowerCall::On, CALL_TIMEOUT).await.unwrap();
    call(&*one, "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap();
    assert_eq!(call(&*one, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::Off);
    assert_eq!(call(&*group, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::On);
    call(&*group, "n1", PowerCall::Off, CALL_TIMEOUT).await.unwrap();
    assert_eq!(call(&*group, "n1", PowerCall::Status, CALL_TIMEOUT).await.unwrap(), Power::Off);
}

/// The agent and its child processes.
fn left_over(marker: &str) -> usize {
    let processes = std::fs::read_dir("/proc").unwrap().flatten();
    let environment = |entry: std::fs::DirEntry| std::fs::read(entry.path().join("cmdline")).ok();
    processes.filter_map(environment).filter(|line| String::from_utf8_lossy(line).contains(marker)).count()
}

#[tokio::test]
async fn an_agent_ends_with_its_deadline_and_so_does_what_it_started() {
    let folder = tempfile::tempdir().unwrap();
    let marker = format!("86{}", std::process::id());
    let program = folder.path().join("fence_hangs");
    std::fs::write(&program, format!("#!/bin/sh\nsleep {marker} &\nsleep {marker}\n")).unwrap();
    let mut mode = std::fs::metadata(&program).unwrap().permissions();
    std::os::unix::fs::PermissionsExt::set_mode(&mut mode, 0o755);
    std::fs::set_permissions(&program, mode).unwrap();
    let agent = Agent { program: "fence_hangs".into(), parameters: BTreeMap::new(), secrets_file: None };
    let driver = AgentDriver::new_in(folder.path(), &agent, BTreeMap::new()).unwrap();
    let failure = call(&driver, "n1", PowerCall::Off, Duration::from_millis(500)).await.unwrap_err();
    assert_eq!(failure.code, ErrorCode::TimedOut);
    let end = Instant::now() + Duration::from_secs(10);
    while left_over(&marker) > 0 {
        assert!(Instant::now() < end, "{} processes are left", left_over(&marker));
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

#[test]
fn a_program_that_is_not_an_agent_is_never_run() {
    for program in ["fence_there_is_none", "../bin/sh", "sh", "fence_x/../../bin/sh", "/bin/sh", ""] {
        let agent = Agent { program: program.into(), parameters: BTreeMap::new(), secrets_file: None };
        let failure = AgentDriver::new(&agent, BTreeMap::new()).unwrap_err();
        assert_eq!(failure.code, ErrorCode::AgentMissing, "{program}");
    }
}

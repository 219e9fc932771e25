use std::path::PathBuf;
use std::time::Duration;

use sfha_proto::SOCKET_PATH;

use sfha_proto::settings::ServiceSettings;

use super::*;
use crate::model::fencing_setup::SetupOptions;

mod documented;

fn read(line: &str) -> Parsed {
    let args: Vec<OsString> = line.split_whitespace().map(Into::into).collect();
    parse(&args, false)
}

fn run(line: &str) -> (Global, Task) {
    match read(line) {
        Parsed::Run(global, Some(task)) => (global, task),
        Parsed::Run(_, None) => panic!("{line}: no task"),
        Parsed::Print(text) => panic!("{line}: printed {text}"),
        Parsed::Wrong(problem) => panic!("{line}: refused: {}", problem.message),
    }
}

#[track_caller]
fn wrong(lines: &[&str]) {
    for line in lines {
        assert!(matches!(read(line), Parsed::Wrong(problem) if problem.exit == 2), "{line}");
    }
}

#[test]
fn the_commands_are_well_formed() {
    command().debug_assert();
}

#[test]
fn global_flags_are_taken_before_and_after_the_command() {
    for line in
        ["sfha -j --socket /s status", "sfha status -j --socket /s", "sfha mesh -j status --socket /s"]
    {
        let (global, _) = run(line);
        assert!(global.json, "{line}");
        assert_eq!(global.socket, PathBuf::from("/s"), "{line}");
    }
    assert_eq!(run("sfha status").0.socket, PathBuf::from(SOCKET_PATH));
    assert_eq!(run("sfha --demo=large dashboard --theme mono").0.dashboard.demo, Some(Size::Large));
    assert_eq!(run("sfha --theme dark dashboard --theme mono").0.dashboard.theme.as_deref(), Some("mono"));
}

#[test]
fn init_has_a_mesh_only_when_asked() {
    let line = "sfha init --cluster prod --mesh --ip 10.100.0.1/24 --port 51821 --links mesh,lan";
    let Task::Init(args) = run(line).1 else { panic!("not init") };
    assert_eq!(
        (args.cluster.as_str(), args.ip.as_deref(), args.port),
        ("prod", Some("10.100.0.1/24"), Some(51821))
    );
    assert_eq!(args.links, Some(vec!["mesh".to_owned(), "lan".to_owned()]));
    wrong(&[
        "sfha init --cluster prod --ip 10.0.0.1/24",
        "sfha init --cluster prod --mesh",
        "sfha init --cluster c --mesh --ip 10.0.0.1/24 --port 0",
    ]);
}

#[test]
fn durations_and_addresses_are_checked_here() {
    let Task::Mesh(task) = run("sfha mesh token --expires 90s --ip 10.0.0.9").1 else { panic!("not mesh") };
    assert_eq!(
        task,
        MeshTask::Token {
            expires: Some(Duration::from_secs(90)),
            ip: Some("10.0.0.9".into()),
            endpoint: None
        }
    );
    wrong(&[
        "sfha mesh token --expires soon",
        "sfha mesh token --expires 0s",
        "sfha mesh token --ip 10.0.0",
        "sfha vip add web 10.0.0.9 --via hetzner",
        "sfha maintenance maybe",
        "sfha join sfha-join://x --token-file /t",
        "sfha reload node2",
    ]);
}

#[test]
fn mesh_commands_are_read() {
    let (prepare, commit, cleanup, node, all) = (false, false, false, None, false);
    let peer = MeshTask::AddPeer {
        name: "laptop".into(),
        pubkey: Some("K".into()),
        ip: Some("10.100.0.9".into()),
        endpoint: Some("h:1".into()),
    };
    for (line, expected) in [
        ("rotate-keys", MeshTask::RotateKeys { prepare, commit, cleanup, node: node.clone(), all }),
        (
            "rotate-keys --commit --node n2",
            MeshTask::RotateKeys { prepare, commit: true, cleanup, node: Some("n2".into()), all },
        ),
        (
            "rotate-keys --all --prepare",
            MeshTask::RotateKeys { prepare: true, commit, cleanup, node, all: true },
        ),
        ("add-peer --name laptop --endpoint h:1 --pubkey K --ip 10.100.0.9", peer),
        ("remove-peer laptop", MeshTask::RemovePeer { name: "laptop".into() }),
        ("auto-remove 7d", MeshTask::AutoRemove { after: Some(604_800) }),
        ("auto-remove off", MeshTask::AutoRemove { after: None }),
    ] {
        let Task::Mesh(task) = run(&format!("sfha mesh {line}")).1 else { panic!("{line}") };
        assert_eq!(task, expected, "{line}");
    }
    wrong(&[
        "sfha mesh rotate-keys --prepare --commit",
        "sfha mesh rotate-keys --all --node node2",
        "sfha mesh rotate-keys node2",
        "sfha mesh add-peer --pubkey K",
        "sfha mesh auto-remove 10s",
        "sfha mesh auto-remove soon",
        "sfha mesh remove-peer",
        "sfha node remove",
        "sfha node set node2",
        "sfha node set node2 --site a --no-site",
        "sfha join --site a/b",
        "sfha node",
    ]);
}

#[test]
fn services_are_read_with_their_settings() {
    let line = "sfha service add db postgresql.service --prefer node2,node3 --with fs,web --critical --restarts 2 \
                --start-timeout 2min --stop-timeout 90s --cut-off-timeout 3s --standby-unit replica";
    let settings = |line: &str| match run(line).1 {
        Task::Service(
            ServiceTask::Add { options, .. } | ServiceTask::Set(ServiceSetArgs { options, .. }),
        ) => ServiceSettings::from(options),
        _ => panic!("another command"),
    };
    let expected = ServiceSettings {
        standby_unit: Some("replica".into()),
        prefer: Some(vec!["node2".into(), "node3".into()]),
        with: Some(vec!["fs".into(), "web".into()]),
        critical: Some(true),
        restarts: Some(2),
        start_timeout_ms: Some(120_000),
        stop_timeout_ms: Some(90_000),
        cut_off_timeout_ms: Some(3000),
        ..ServiceSettings::default()
    };
    assert_eq!(settings(line), expected);
    assert_eq!(settings(&line.replace("add db postgresql.service", "set db")), expected);
    let agent = settings(
        "sfha service add fs ocf:heartbeat:Filesystem --parameter options=a=b --parameter force_fsck=",
    );
    assert_eq!(
        agent.parameters,
        [("options".into(), "a=b".into()), ("force_fsck".into(), String::new())].into()
    );
    wrong(&[
        "sfha service add web",
        "sfha service add web nginx --restarts -1",
        "sfha service add web nginx --stop-timeout 0s",
        "sfha service add web nginx extra",
        "sfha service add fs ocf:heartbeat:Filesystem --parameter device",
    ]);
}

#[test]
fn stonith_commands_are_read() {
    let setup = SetupOptions {
        provider: Some("proxmox".into()),
        urls: vec!["https://a".into(), "https://b".into()],
        nodes: vec!["n1=qemu/101".into()],
        force: true,
        ..SetupOptions::default()
    };
    for (line, expected) in [
        ("fence n2 --yes", StonithTask::Fence { node: "n2".into(), dry_run: false }),
        ("fence n2 --dry-run", StonithTask::Fence { node: "n2".into(), dry_run: true }),
        ("confirm n2", StonithTask::Confirm { node: "n2".into(), reason: None }),
        (
            "confirm n2 --reason unplugged",
            StonithTask::Confirm { node: "n2".into(), reason: Some("unplugged".into()) },
        ),
        ("history -j --limit 5", StonithTask::History { limit: Some(5) }),
        ("test", StonithTask::Test { node: None }),
        (
            "setup --provider proxmox --url https://a --url https://b --node n1=qemu/101 --force",
            StonithTask::Setup(Box::new(setup)),
        ),
    ] {
        let Task::Stonith(task) = run(&format!("sfha stonith {line}")).1 else { panic!("{line}") };
        assert_eq!(task, expected, "{line}");
    }
    wrong(&["sfha stonith", "sfha stonith fence", "sfha stonith confirm", "sfha stonith history --limit x"]);
}

#[test]
fn every_command_has_its_text_in_the_catalogue_and_there_is_no_other() {
    fn names(of: &Command, before: &str, into: &mut std::collections::BTreeSet<String>) {
        for inner in of.get_subcommands() {
            let name = format!("{before}-{}", inner.get_name());
            names(inner, &name, into);
            into.insert(name);
        }
    }
    let mut commands = Default::default();
    names(&command(), "cmd", &mut commands);
    let messages = crate::text::i18n::tests::shapes(crate::text::i18n::FRENCH).into_keys();
    assert_eq!(commands, messages.filter(|id| id.starts_with("cmd-")).collect());
}

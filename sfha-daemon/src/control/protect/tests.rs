mod server;

use sfha_core::Command;
use sfha_core::config::compose;
use sfha_core::refusal::invalid;
use sfha_core::state::operation::{Addition, End, Operation, Precopy, Task};
use sfha_proto::inspect::Candidate;
use sfha_proto::protect::{LeftBehind, LeftKind, ProtectPlan};
use sfha_proto::status::VipState;
use sfha_proto::volume::FolderUsers;
use sfha_proto::{ErrorCode, Failure};

use self::server::{GIB, Server, disk_full, words};
use super::plan::plan;
use crate::control::volume_requests::LARGEST;

/// What a row of a table changes about its server.
type Change = fn(&mut Server);

/// The reason of a failure, or else its code, and the details that an operator needs.
fn why(failure: &Failure) -> String {
    let detail = |key| failure.details.get(key).and_then(|it| it.as_str());
    let code = failure.code.as_str();
    let reason = detail("reason").unwrap_or(&code);
    let details = ["value", "name", "size", "node"].into_iter().filter_map(detail);
    Vec::from_iter([reason].into_iter().chain(details)).join(" ")
}

/// The names of the new services and the skipped projects, or the refusal.
fn outcome(server: &mut Server) -> String {
    match server.protect() {
        Ok(plan) => {
            let skipped = plan.skipped.iter().map(|it| format!("; skips {}: {}", it.project, why(&it.error)));
            Vec::from_iter(plan.services.iter().map(|it| it.name.as_str())).join(" ")
                + &String::from_iter(skipped)
        }
        Err(failure) => format!("refused: {}", why(&failure)),
    }
}

#[track_caller]
fn check_outcomes(projects: &[&str], rows: &[(Change, &str)]) {
    for (row, (change, expected)) in rows.iter().enumerate() {
        let mut server = Server::with(projects);
        change(&mut server);
        assert_eq!(outcome(&mut server), *expected, "row {row}");
    }
}

/// Each new service as `NAME [FOLDERS] WITH…`.
fn layout(server: &mut Server) -> Vec<String> {
    let services = server.protect().unwrap().services.into_iter();
    let with = |name: &str| server.state.services[name].with.join(" ");
    services.map(|it| format!("{} [{}] {}", it.name, it.folders.join(" "), with(&it.name))).collect()
}

fn left_behind(plan: &ProtectPlan) -> Vec<String> {
    let line = |it: &LeftBehind| {
        format!("{} {} {}", it.service.as_deref().unwrap_or("-"), it.kind.as_str(), it.name)
    };
    plan.left_behind.iter().map(line).collect()
}

fn set_unreadable(server: &mut Server, folder: &'static str) {
    server.unreadable.insert(folder, invalid("folder", folder, "project"));
}

fn set_refused(server: &mut Server, folder: &'static str) {
    server.refused.insert(folder, invalid("folders", folder, "volume-elsewhere"));
}

fn set_operation(server: &mut Server, task: Task, end: Option<End>) {
    server.state.operations.insert("old".into(), Operation { id: 1, version: 1, by: None, task, end });
}

fn addition() -> Task {
    let command = Box::new(Command::RemoveService { name: "old".into() });
    Task::Add(Addition { vip: None, command, origins: [].into(), precopy: None, follows: None })
}

#[test]
fn a_node_that_could_not_start_the_projects_is_refused() {
    check_outcomes(
        &["/srv/a"],
        &[
            (|it| it.state.maintenance = true, "refused: maintenance"),
            (|it| it.state.nodes.get_mut(&1).unwrap().standby = true, "refused: protect-node node1"),
            (|it| it.state.nodes.get_mut(&1).unwrap().witness = true, "refused: protect-node node1"),
            (|it| it.state.nodes.get_mut(&2).unwrap().standby = true, "a"),
            (|it| set_operation(it, addition(), None), "refused: operation-running old"),
            (|it| set_operation(it, addition(), Some(End::Done)), "a"),
            (|it| set_operation(it, Task::Remove(Precopy::default()), None), "a"),
        ],
    );
}

#[test]
fn a_project_that_cannot_be_protected_is_skipped_unless_it_was_named() {
    let rows: [(Change, _, _); _] = [
        (|it| set_unreadable(it, "/srv/b"), "/srv/b", "project /srv/b"),
        (|it| set_refused(it, "/srv/b"), "/srv/b", "volume-elsewhere /srv/b"),
        (|_| {}, "/mnt/disk", "protect-folder /mnt/disk"),
        (|_| {}, "/mnt", "protect-folder /mnt"),
        (|_| {}, "/root", "protect-folder /root"),
        (|_| {}, "/etc/systemd/b", "protect-folder /etc/systemd/b"),
    ];
    for (change, folder, reason) in rows {
        let [mut all, mut named] = [(); 2].map(|()| Server::with(&["/srv/a", folder]));
        change(&mut all);
        assert_eq!(outcome(&mut all), format!("a; skips {folder}: {reason}"));
        change(&mut named);
        named.wishes.folders = vec!["/srv/a".into(), folder.into()];
        assert_eq!(outcome(&mut named), format!("refused: {reason}"));
    }
}

#[test]
fn a_refused_folder_takes_all_its_users_out_of_the_plan() {
    check_outcomes(
        &["/srv/a /media", "/srv/b read:/media/films", "/srv/c"],
        &[
            (|_| {}, "media-files a b c"),
            // Nothing is shared any more.
            (|it| set_refused(it, "/srv/b"), "a c; skips /srv/b: volume-elsewhere /srv/b"),
            (
                |it| set_refused(it, "/media"),
                "c; skips /srv/a: volume-elsewhere /media; skips /srv/b: volume-elsewhere /media",
            ),
            // If no project is left, the first refusal is the answer.
            (
                |it| ["/media", "/srv/c"].into_iter().for_each(|folder| set_refused(it, folder)),
                "refused: volume-elsewhere /media",
            ),
        ],
    );
}

#[test]
fn the_projects_are_judged_before_the_address_and_the_address_before_the_services() {
    let rows: [(Change, _); _] = [
        (|it| it.projects.clear(), ""),
        (|it| set_unreadable(it, "/srv/a"), "; skips /srv/a: project /srv/a"),
        (|it| it.wishes.folders = words("/srv/a /root"), "refused: protect-folder /root"),
        (|it| set_refused(it, "/srv/a"), "refused: protect-address server"),
    ];
    for (change, expected) in rows {
        let mut server = Server::with(&["/srv/a"]);
        server.found.lan_address = None;
        change(&mut server);
        assert_eq!(outcome(&mut server), expected);
    }
}

#[test]
fn each_service_gets_a_free_name() {
    for (projects, names) in [
        (&["/srv/My_Shop/docker"][..], "my-shop"),
        (&["/opt/wiki", "/srv/wiki"], "wiki wiki-2"),
        (&["/srv/server"], "server-2"),
        (&["/srv/old"], "old-2"),
        (&["/srv/a /media", "/srv/media-files /media"], "media-files a media-files-2"),
        (
            &["/srv/a /var/lib/docker/volumes/db/_data", "/srv/b /var/lib/docker/volumes/db/_data"],
            "db-files a b",
        ),
    ] {
        let mut server = Server::with(projects);
        server.add_service("old", "old.service", "");
        assert_eq!(outcome(&mut server), names);
    }
}

#[test]
fn projects_go_with_the_folders_and_the_containers_that_they_share() {
    for (projects, expected) in [
        (&["/a /data/a", "/b /data/b"][..], &["a [/a /data/a] server", "b [/b /data/b] server"][..]),
        (&["/a read:/certs", "/b read:/certs"], &["a [/a] server", "b [/b] server"]),
        (
            &["/a /media", "/b /media/films"],
            &["media-files [/media] server", "a [/a] server media-files", "b [/b] server media-files"],
        ),
        (
            &["/a", "/b read:/a/public"],
            &["a-files [/a] server", "a [] server a-files", "b [/b] server a-files"],
        ),
        (&["/a joins:vpn", "/b", "/vpn"], &["b [/b] server", "vpn [/vpn] server", "a [/a] server vpn"]),
        (&["/a joins:unknown"], &["a [/a] server"]),
    ] {
        assert_eq!(layout(&mut Server::with(projects)), expected);
    }
}

#[test]
fn a_proxy_is_critical_and_comes_after_its_applications() {
    let mut server = Server::with(&["/a joins:d", "/b port:443", "/c port:80", "/d port:8080"]);
    let plan = server.protect().unwrap();
    let shown = Vec::from_iter(plan.services.iter().map(|it| (it.name.as_str(), it.critical)));
    assert_eq!(shown, [("d", false), ("b", true), ("c", true), ("a", false)]);
    assert!(plan.services.iter().all(|it| server.state.services[&it.name].critical == it.critical));
}

#[test]
fn the_vip_is_the_wanted_one_or_the_usual_one_or_a_new_one() {
    let rows: [(&str, Change, &str); _] = [
        ("", |_| {}, "new server 10.0.0.200/24"),
        ("", |it| it.add_service("server", "old.service", ""), "new server-2 10.0.0.200/24"),
        ("", |it| it.found.lan_address = None, "protect-address server"),
        ("", |it| it.wishes.address = Some("nonsense".into()), "cidr nonsense"),
        ("", |it| it.wishes.address = Some("10.0.0.0/24".into()), "network-address 10.0.0.0/24"),
        ("web", |_| {}, "web 10.0.0.100/24"),
        ("web", |it| it.wishes.address = Some("10.0.0.9".into()), "new server 10.0.0.9"),
        ("web", |it| it.add_service("old", "old.service", "web"), "new server 10.0.0.200/24"),
        ("web", |it| it.status.vips[0].state = VipState::Stopped, "protect-vip web"),
        ("web", |it| it.status.vips[0].ready_on = words("node2"), "protect-vip web"),
        ("web", |it| it.wishes.with = Some("mail".into()), "not-found mail"),
        ("web mail", |_| {}, "new server 10.0.0.200/24"),
        (
            "web mail",
            |it| (it.wishes.with, it.wishes.address) = (Some("mail".into()), Some("10.0.0.9".into())),
            "mail 10.0.0.101/24",
        ),
        (
            "web mail",
            |it| it.add_service("old", &compose::unit("/old").unwrap(), "mail"),
            "mail 10.0.0.101/24",
        ),
        (
            "web mail",
            |it| {
                it.add_service("old", &compose::unit("/old").unwrap(), "mail");
                it.status.services[0].holder = Some("node2".into());
            },
            "new server 10.0.0.200/24",
        ),
    ];
    for (row, (vips, change, expected)) in rows.into_iter().enumerate() {
        let mut server = Server::with(&["/srv/a"]);
        vips.split_whitespace().for_each(|name| server.add_vip(name));
        change(&mut server);
        let chosen = match server.protect().map(|it| it.vip.unwrap()) {
            Ok(vip) => format!("{}{} {}", if vip.new { "new " } else { "" }, vip.name, vip.address),
            Err(failure) => why(&failure),
        };
        assert_eq!(chosen, expected, "row {row}");
    }
}

#[test]
fn a_new_vip_prefers_this_node_and_an_old_one_limits_the_copies() {
    let mut server = Server::with(&["/srv/a"]);
    assert_eq!(server.protect().unwrap().nodes, words("node1 node2 node3"));
    assert_eq!(server.state.vips["server"].prefer, ["node1"]);

    let mut server = Server::with(&["/srv/a"]);
    server.add_vip("web");
    server.state.vips.get_mut("web").unwrap().only = words("node1 node3");
    assert_eq!(server.protect().unwrap().nodes, words("node1 node3"));
}

#[test]
fn no_service_is_drawn_to_this_node_and_none_is_waited_for() {
    let refused = "refused: protect-elsewhere old old node1";
    for (project, holder, expected) in [
        ("/a", Some("node1"), "a"),
        ("/a", Some("node2"), refused),
        ("/a", None, "a"),
        ("/a joins:old", Some("node1"), "a"),
        ("/a joins:old", None, refused),
    ] {
        let mut server = Server::with(&[project, "/old"]);
        server.add_vip("web");
        server.add_service("old", &compose::unit("/old").unwrap(), "web");
        (server.wishes.with, server.status.services[0].holder) = (Some("web".into()), holder.map(Into::into));
        assert_eq!(outcome(&mut server), expected, "{project} {holder:?}");
    }
}

#[test]
fn an_excluded_folder_must_be_mounted_and_not_copied() {
    check_outcomes(
        &["/a /media read:/certs node:/var/log", "/b /media"],
        &[
            (|it| it.wishes.exclude = words("/media"), "a b"),
            (|it| it.wishes.exclude = words("/certs /var/log"), "media-files a b"),
            (|it| it.wishes.exclude = words("/media/films"), "refused: exclude-replicated /media/films"),
            (|it| it.wishes.exclude = words("/typo"), "refused: exclude /typo"),
            (
                |it| {
                    it.wishes.exclude = words("/of-b");
                    set_unreadable(it, "/b");
                },
                "a; skips /b: project /b",
            ),
        ],
    );
}

#[test]
fn without_room_for_all_volumes_the_largest_folder_is_left_out() {
    // An empty volume takes 2.5 GiB.
    let rows: [(u64, Change, &str); _] = [
        (15 * GIB / 2, |_| {}, "a b c"),
        (15 * GIB / 2 - 1, |_| {}, "refused: protect-room 7680M node2"),
        (
            30 * GIB,
            |it| it.bytes = [("/films", 40 * GIB), ("/c", 5 * GIB)].into(),
            "a c; skips /b: protect-large /films 40G node2",
        ),
        (
            3 * GIB,
            |it| it.bytes = [("/films", 40 * GIB), ("/c", 5 * GIB)].into(),
            "a; skips /b: protect-large /films 40G node2; skips /c: protect-large /c 5G node2",
        ),
        (20 * GIB, |it| it.wishes.size_bytes = Some(9 * GIB), "refused: protect-room 29184M node2"),
        (
            30 * GIB,
            |it| (it.bytes, it.wishes.folders) = ([("/films", 40 * GIB)].into(), words("/a /b")),
            "refused: protect-large /films 40G node2",
        ),
        (
            0,
            |it| it.room = Err(Failure::new(ErrorCode::VolumeFailed).with("node", "node2")),
            "refused: volume-failed node2",
        ),
    ];
    for (row, (room, change, expected)) in rows.into_iter().enumerate() {
        let mut server = Server::with(&["/a", "/b /films", "/c"]);
        server.room = Ok(room);
        change(&mut server);
        assert_eq!(outcome(&mut server), expected, "row {row}");
    }
}

#[test]
fn one_volume_without_room_names_its_largest_folder_unless_that_is_small() {
    for (failure, bytes, reason) in [
        (disk_full(), 40 * GIB, "protect-large /films 40G node2"),
        (disk_full(), 1000, "volume-failed node2"),
        (invalid("size", "1G", "volume-size"), 3 * GIB, "protect-size /films 3G"),
    ] {
        let mut server = Server::with(&["/a", "/b /films"]);
        server.refused.insert("/b", failure.with(LARGEST, "/films").with("bytes", bytes));
        assert_eq!(outcome(&mut server), format!("a; skips /b: {reason}"));
    }
}

#[test]
fn the_plan_names_what_a_project_leaves_behind() {
    let mut server = Server::with(&[
        "/a /mnt/disk /cache read:/certs read:/a/conf read:/cache/x read:/media device:/dev/dri",
        "/b /media",
    ]);
    server.wishes.exclude = words("/cache");
    let expected = ["a data /mnt/disk", "a read-only /certs", "a excluded /cache", "a device /dev/dri"];
    assert_eq!(left_behind(&server.protect().unwrap()), expected);
}

#[test]
fn the_plan_names_what_else_runs_on_the_node() {
    let mut server = Server::with(&["/a", "/b", "/old"]);
    server.add_service("old", &compose::unit("/old").unwrap(), "");
    server.add_service("job", "job.timer", "");
    server.wishes.folders = words("/a/");
    let candidate =
        |(unit, running): (&str, _)| Candidate { unit: unit.into(), running, ..Candidate::default() };
    server.found.candidates =
        [("compose:/b", true), ("nginx.service", true), ("idle.service", false)].map(candidate).into();
    let mut facts = server.facts();
    facts.containers_without_project = words("lonely");
    let timer = |name: &str| LeftBehind { kind: LeftKind::Timer, name: name.into(), service: None };
    facts.jobs = ["job.timer", "other.timer"].map(timer).into();
    let shown = plan(&server.state, &facts, &server.wishes).unwrap().shown;
    let expected = ["- project /b", "- container lonely", "- unit nginx.service", "- timer other.timer"];
    assert_eq!(left_behind(&shown), expected);
}

#[test]
fn the_containers_of_the_new_services_are_no_other_users_of_their_folders() {
    let users = |node: &str, containers, programs| FolderUsers {
        node: node.into(),
        folder: "/a".into(),
        containers: words(containers),
        programs: words(programs),
    };
    for (found, shown) in [
        (users("node1", "a b", ""), None),
        (users("node1", "b backup", ""), Some(users("node1", "backup", ""))),
        (users("node1", "b", "smbd"), Some(users("node1", "", "smbd"))),
        (users("node2", "b", ""), Some(users("node2", "b", ""))),
    ] {
        let mut server = Server::with(&["/a", "/b"]);
        server.users = vec![found];
        assert_eq!(server.protect().unwrap().folder_users, Vec::from_iter(shown));
    }
}

#[test]
fn a_second_run_only_adds_what_is_new() {
    let mut server = Server::with(&["/a /media", "/vpn"]);
    assert_eq!(outcome(&mut server), "a vpn");
    for named in ["", "/a/ /vpn"] {
        server.wishes.folders = words(named);
        assert_eq!(server.protect().unwrap(), ProtectPlan { node: "node1".into(), ..ProtectPlan::default() });
    }
    server.wishes.folders.clear();
    server.projects.extend(["/b /media/films".into(), "/c joins:vpn".into()]);
    assert_eq!(layout(&mut server), ["b [/b] server a", "c [/c] server vpn"]);
    assert_eq!(server.state.vips.len(), 1);
}

#[test]
fn a_hundred_projects_are_planned_at_once() {
    let mut server = Server::with(&[]);
    server.projects.extend((0..100).map(|number| format!("/srv/{number}/app /media/{}", number % 10)));
    set_refused(&mut server, "/media/7");
    let plan = server.protect().unwrap();
    assert_eq!((plan.services.len(), plan.skipped.len()), (9 + 90, 10));
    let (folders, projects) = plan.services.split_at(9);
    assert!(folders.iter().all(|it| it.project.is_none()));
    assert!(projects.iter().all(|it| it.project.is_some() && it.needs.len() == 1));
    assert_eq!(projects[89].name, "app-90");
}

//! A server whose projects lie in awkward places. Each project is protected, or goes on as before with a reason.

use sfha_tests::cluster::MAX_WAIT;
use sfha_tests::lab::wait_until;
use sfha_tests::server::Server;

/// No folder can be renamed in `/srv/fixed`, which only shows once its project has stopped for the import.
const PROJECTS: &str = r#"
project() {
    mkdir -p "$1"; cd "$1"; echo old >note
    cat >compose.yaml <<END
services:
  app: {image: base, container_name: ${1##*/}, command: busybox sleep 1d, restart: always, stop_grace_period: 0s, volumes: ['$2:/data'], networks: [shared]}
  $3
networks: {shared: {external: true}}
END
    docker compose up --detach
}
docker network create shared
mkdir -p /srv/pool /data /media/films /srv/private; mount --bind /srv/pool /data; chmod 700 /srv/private
fallocate -l 1500M /media/films/film
project /srv/bound /data/files
project /srv/fixed/stuck ./files 'spare: {image: base, container_name: stuck-spare, command: cat, network_mode: none}'
project /srv/large /media/films
project /srv/private/secret ./files
project /srv/wiki ./files
# As `chattr +i` and `chattr -i`, which these nodes lack.
cat >/root/lock <<'END'
open IT, shift; ioctl IT, 0x80086601, $it = pack "Q" or die $!;
ioctl IT, 0x40086602, $it = pack "Q", shift() << 4 | ~16 & unpack "L", $it or die $!;
END
perl /root/lock /srv/fixed 1
docker run --detach --rm --name passing --stop-timeout 0 --volume /srv/wiki/files:/data base busybox sleep 1d
"#;

#[test]
#[ignore = "needs the lab"]
fn each_project_is_protected_or_left_running_on_debian_13() {
    let server = Server::running("odd-folders", PROJECTS).unwrap();
    let run = |node, script: &str| server.run(node, script).unwrap();
    let wait_status = |text: &str| {
        wait_until(text, 2 * MAX_WAIT, || run(2, "sfha status").contains(text))
            .unwrap_or_else(|error| panic!("{error:#}\n{}", run(2, "sfha status")));
    };
    let container = |name: &str| run(0, &format!("docker ps --quiet --filter name={name}"));
    let spare = || run(0, "docker inspect --format '{{.State.StartedAt}}' stuck-spare");
    let spare_before = spare();
    let before = ["stuck", "large", "secret"].map(container);
    run(1, "mkdir -m 755 /srv/private");

    let said = run(0, "sfha protect --each --size 512M --yes || true");
    println!("{said}");
    let said = Vec::from_iter(said.split_whitespace()).join(" ");
    for text in [
        "(/media/films): this folder has 1501M",
        "/srv/private (root:root 700)",
        "share a network: shared (bound, stuck, wiki)",
        "--one-file-system",
        "Adding stuck has failed. The files were not imported on node1",
        "does not run these services: stuck.",
    ] {
        assert!(said.contains(text), "{text}");
    }
    wait_until("the same containers", MAX_WAIT, || ["stuck", "large", "secret"].map(container) == before)
        .unwrap();
    run(0, "docker exec stuck busybox touch /data/new; test -e /srv/fixed/stuck/files/new");
    run(0, "docker exec bound busybox touch /data/new; test -e /srv/pool/files/new");

    assert_eq!(run(0, "docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' stuck"), "always\n");
    assert_eq!(spare(), spare_before);
    let plan = run(0, "sfha protect --dry-run");
    assert!(plan.contains("stuck: /srv/fixed/stuck") && plan.contains("lacks the room"), "{plan}");

    wait_status("Restart them: passing");
    run(0, "docker stop passing; sfha status --wait 2m");
    let saved = run(0, "tar --one-file-system -cC /srv . | tar -t");
    assert!(!saved.lines().any(|it| it.contains("sfha-old") && !it.ends_with('/')), "{saved}");
    run(0, "grep old /var/lib/sfha-originals/srv/wiki.sfha-old-*/note");

    // A Docker volume is added later, and cannot be imported at first.
    let edit = r"s|\['./files:/data'|&, 'more:/more'|; \$a volumes: {more: {}}";
    run(0, &format!(r#"cd /srv/wiki; sed -i "{edit}" compose.yaml; sfha service restart wiki"#));
    let more = run(0, "docker volume inspect --format '{{.Mountpoint}}' wiki_more").trim().to_owned();
    run(0, &format!("echo first >{more}/note; perl /root/lock {more}/.. 1"));
    println!("{}", run(0, &format!("sfha service set wiki --replicate {more} --yes || true")));
    let has_failed = "journalctl -u sfha-volume@wiki | grep 'left for the next start'";
    let write = format!("{has_failed} && docker exec wiki sh -c 'echo second >>/more/note'");
    wait_until("the project on its plain folder", 2 * MAX_WAIT, || server.run(0, &write).is_ok())
        .unwrap_or_else(|error| panic!("{error:#}\n{}", run(2, "sfha status")));
    println!("{}", run(0, "sfha status"));
    run(0, &format!("perl /root/lock {more}/.. 0; sfha service restart wiki; sfha status --wait 2m"));

    // The other server is away during the edit, and receives it while the service is still stopped.
    run(0, "sfha service stop wiki --yes");
    server.cluster.node(1).sync_disk().unwrap();
    server.cluster.node(1).cut().unwrap();
    run(0, "echo edited >/srv/wiki/note");
    let in_sync = || server.cluster.look(2)?.services.into_iter().find(|it| it.name == "wiki")?.in_sync;
    wait_until("the loss of the copy", MAX_WAIT, || in_sync().is_some_and(|it| it == ["node1"])).unwrap();
    server.cluster.boot_after_power_cut(1).unwrap();
    wait_until("the copy", 2 * MAX_WAIT, || in_sync().is_some_and(|it| it.len() == 2)).unwrap();
    run(0, "echo again >>/srv/wiki/note; sfha standby --yes; sfha service start wiki");
    assert_eq!(
        run(1, "cat /srv/wiki/note; docker exec wiki cat /more/note"),
        "edited\nagain\nfirst\nsecond\n"
    );
}

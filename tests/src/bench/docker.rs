//! Measures the service `docker` with 38 containers and 10 GB of images, beside the same Docker without sfha.
//!
//! The times are Docker's own records of when its containers have ended and started.

use std::thread::{self, sleep};
use std::time::Duration;

use anyhow::{Context as _, Result};
use jiff::{SignedDuration, Timestamp};
use serde_json::Value;

use super::{Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT, target_folder};
use crate::lab::{LabOptions, debian_13_with_services, wait_until};
use crate::server::Server;

const SYSTEM: &str = "docker";
const CONTAINERS: usize = 38;

/// The rows of the table, which are also the names of the series.
const ROWS: [&str; 5] = [
    "without sfha: a restart of Docker stops them for",
    "`sfha protect` stops them for",
    "without sfha: after a power cut, Docker starts them in",
    "a power cut of the holder stops them for",
    "the copy is behind by at most, while an image of 2 GB is imported",
];

/// `image NAME FOLDER…` makes an image of busybox and these folders, each of which has 1 GB in 10 000 files.
const IMAGE: &str = "image() { name=$1; shift; cd /srv/files; echo $name >name; tar -c name bin $* | docker import - $name; }";

const FILES: &str = "mkdir -p /srv/files/bin /srv/files/a /srv/files/b; cd /srv/files; cp /bin/busybox bin
    ldd /bin/busybox | grep -o '/[^ :]*\\.so[^ ]*' | xargs -r cp --parents -t . || true
    for it in a b; do head -c 1000000000 /dev/urandom | split -a 4 -b 100000 - $it/; done";

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    progress("Docker with 10 GB of images");
    let disk = tempfile::tempdir_in(target_folder())?;
    let system = debian_13_with_services(&target_folder().canonicalize()?.join("tmp"))?;
    let options = LabOptions::unique("bench-docker").of_system(system).with_volatile_disks();
    let server = Server { cluster: Cluster::fresh(options.with_data_in(disk.path()))? };
    let mut note = |row: usize, time: Duration| {
        progress(&format!("{}: {time:.1?}", ROWS[row]));
        report.add_ms(SYSTEM, ROWS[row], time);
    };
    install(&server)?;
    let cluster = &server.cluster;
    for _ in 0..plan.runs {
        server.run(0, "systemctl restart docker")?;
        note(0, down_since(&server, 0, None)?);
        cluster.node(0).sync_disk()?;
        cluster.node(0).cut()?;
        cluster.node(0).boot()?;
        let begun = Timestamp::now();
        server.run(0, "systemctl start docker")?;
        note(2, down_since(&server, 0, Some(begun))?);
    }
    cluster.join(1, &cluster.init(0)?.token)?;
    server.run(2, &format!("sfha join --witness {}", cluster.token(0)?.token))?;
    server.run(0, "sfha protect --size 18G --yes")?;
    note(1, down_since(&server, 0, None)?);
    cluster.lab().nodes().iter().try_for_each(|it| it.sync_disk())?;
    note(4, lag_of_an_import(&server)?);
    for _ in 0..plan.runs {
        server.run(2, "sfha status --wait 10m; sleep 10")?;
        let holder = cluster.active_on("server", &[0, 1, 2]).context("no holder")?;
        let begun = Timestamp::now();
        cluster.node(holder).cut()?;
        let has_moved = || {
            cluster.look(2).is_some_and(|it| it.works_on(SYSTEM) == Some(&cluster.node(1 - holder).name()))
        };
        wait_until("the takeover", 5 * MAX_WAIT, || {
            sleep(Duration::from_secs(1));
            has_moved()
        })?;
        note(3, down_since(&server, 1 - holder, Some(begun))?);
        cluster.boot_after_power_cut(holder)?;
    }
    Ok(())
}

/// Docker does not start at boot, so that its start can be timed.
fn install(server: &Server) -> Result<()> {
    for node in 0..2 {
        server.cluster.node(node).write_file("/etc/docker/daemon.json", r#"{"data-root": "/srv/docker"}"#)?;
        server.run(
            node,
            "rm -f /etc/init.d/docker; systemctl disable docker docker.socket; systemctl start docker",
        )?;
    }
    server.run(0, FILES)?;
    let start = format!(
        "{IMAGE}; for n in $(seq 0 9); do image app$n a $(ls -d /srv/files/lib* 2>/dev/null | xargs -rn 1 basename); done
         for n in $(seq {CONTAINERS}); do
             docker run --detach --restart unless-stopped --publish $((8000 + n)):80 app$((n % 10)) \\
                 /bin/busybox sh -c 'trap exit TERM; /bin/busybox httpd -f & wait'
         done"
    );
    server.run(0, &start).map(drop)
}

/// The time until the last container has started, from `begun`, or else from the end of the first one.
fn down_since(server: &Server, node: usize, begun: Option<Timestamp>) -> Result<Duration> {
    let times = |field: &str| -> Result<Vec<Timestamp>> {
        let script = format!("docker inspect --format '{{{{.State.{field}}}}}' $(docker ps --quiet)");
        Ok(server.run(node, &script)?.lines().map(str::parse).collect::<Result<_, _>>()?)
    };
    let (started, ended) = (times("StartedAt")?, times("FinishedAt")?);
    let last = started.iter().max().filter(|_| started.len() == CONTAINERS).context("a container is down")?;
    Ok(last.duration_since(begun.or(ended.into_iter().min()).unwrap_or_default()).try_into()?)
}

/// The age of the copy's newest snapshot, while a file changes all the time. A snapshot has its time in whole seconds, so
/// this is up to 1 s too much.
fn lag_of_an_import(server: &Server) -> Result<Duration> {
    let pulse = "while date +%N >/srv/docker/pulse; do sleep 0.2; done";
    server.run(0, &format!("systemd-run --unit pulse sh -c '{pulse}'; sleep 5"))?;
    let most = thread::scope(|scope| {
        let import = scope.spawn(|| server.run(0, &format!("{IMAGE}; image large a b; sleep 20")));
        let mut most = SignedDuration::ZERO;
        while !import.is_finished() {
            let state: Value =
                serde_json::from_str(&server.run(1, "cat /var/lib/sfha-volumes/docker/state.json")?)?;
            let newest = state["snapshots"].as_array().and_then(|it| it.last()?["time"].as_i64());
            most = most.max(
                Timestamp::now().duration_since(Timestamp::from_second(newest.context("no snapshot")?)?),
            );
            sleep(Duration::from_millis(500));
        }
        import.join().ok().context("the import has panicked")?.map(|_| most)
    })?;
    server.run(0, "systemctl stop pulse")?;
    Ok(most.try_into()?)
}

/// The results as a Markdown table; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    let rows = ROWS.map(|it| format!("| {it} | {} |\n", report.cell(SYSTEM, it))).concat();
    match report.count(SYSTEM, ROWS[0]) {
        0 => String::new(),
        _ => format!("\n| 38 containers | |\n|---|---|\n{rows}"),
    }
}

//! Programs that preallocate, map and rewrite their files, together in one replicated project.

use std::process::Command;
use std::sync::Mutex;
use std::thread;
use std::time::{Duration, Instant};

use sfha_tests::application::install_docker;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP, target_folder};
use sfha_tests::database::{wait_in_sync, wait_service};
use sfha_tests::lab::{LabOptions, wait_for, wait_until};

use crate::applications::MAX_LOSS;
use crate::recipes::on_all;

const PROGRAMS: [&str; 4] = ["mongodb", "gitea", "prometheus", "postgresql"];

/// The number of writes that each program acknowledges before each fault.
const WRITES: usize = 12;

struct Scene {
    cluster: Cluster,
    /// The folder of conda-forge's programs.
    installed: String,
    /// The program, the ID and the time of each acknowledged write that is not known to be lost.
    receipts: Mutex<Vec<(&'static str, String, Instant)>>,
}

impl Scene {
    fn new() -> Self {
        let installed = target_folder().canonicalize().unwrap().join("programs");
        if !installed.join("bin/mongod").exists() {
            let create = "create --yes --channel conda-forge mongodb gitea prometheus pymongo --prefix";
            assert!(
                Command::new("micromamba")
                    .args(create.split(' '))
                    .arg(&installed)
                    .status()
                    .expect("micromamba is missing")
                    .success()
            );
        }
        let cluster = Cluster::fresh(LabOptions::unique("demanding").with_volatile_disks()).unwrap();
        let (first, installed) = (cluster.node(0), installed.display().to_string());
        let run = |script: &str| {
            first
                .exec_within(10 * MAX_WAIT, &["sh", "-ec", &format!("cd /srv/app\n{script}")])
                .unwrap()
                .ok()
                .unwrap()
        };
        on_all(&cluster, |node| install_docker(node).unwrap());
        first
            .write_file("/srv/app/compose.yaml", include_str!("../../applications/demanding/compose.yaml"))
            .unwrap();
        first.write_file("/srv/app/.env", &format!("PROGRAMS={installed}\n")).unwrap();
        run(include_str!("../../applications/demanding/install.sh"));
        cluster.form().unwrap();
        cluster.vip_add(0, "web", VIP).unwrap();
        run("cd /; sfha --lang en service add app compose:/srv/app --replicate --with web --yes");
        on_all(&cluster, |node| node.sync_disk().unwrap());
        Self { cluster, installed, receipts: Mutex::default() }
    }

    fn ask(&self, program: &str, verb: &str) -> Option<String> {
        let script = include_str!("../../applications/demanding/client.sh");
        let printed = self.cluster.lab().client().exec_ok(&[
            "sh",
            "-c",
            script,
            "client",
            &self.installed,
            VIP,
            program,
            verb,
        ]);
        printed.ok().map(|it| it.trim().to_owned()).filter(|it| !it.is_empty())
    }

    /// Waits until all nodes are ready and all programs write, and returns the primary.
    fn settle(&self) -> usize {
        self.cluster.lab().heal().unwrap();
        on_all(&self.cluster, |node| {
            if !node.is_running() {
                node.boot().unwrap();
            }
        });
        wait_service(&self.cluster, 0, "all nodes to be ready", |it| it.not_ready.is_empty()).unwrap();
        let begun = Instant::now();
        for program in PROGRAMS {
            let count =
                || self.receipts.lock().unwrap().iter().filter(|it| it.0 == program && it.2 > begun).count();
            wait_until(program, 4 * MAX_WAIT, || count() >= WRITES).unwrap();
        }
        wait_in_sync(&self.cluster, &self.cluster.all()).unwrap()
    }

    /// The time at which the program acknowledged the earliest write that it has lost; `None` if it has lost none.
    fn first_loss(&self, program: &str) -> Option<Instant> {
        let (asked, listed) =
            (Instant::now(), wait_for(program, MAX_WAIT, || self.ask(program, "list")).unwrap());
        let mut receipts = self.receipts.lock().unwrap();
        receipts
            .extract_if(.., |(by, id, at)| {
                *by == program && *at < asked && !listed.lines().any(|it| it == id)
            })
            .map(|it| it.2)
            .min()
    }

    fn play(&self) {
        let (cluster, mut primary) = (&self.cluster, self.settle());
        for round in 0..5 {
            let (moment, others) = (Instant::now(), Vec::from_iter((0..3).filter(|it| *it != primary)));
            match round {
                0 => cluster
                    .node(primary)
                    .exec_within(4 * MAX_WAIT, &["sfha", "failover", "app"])
                    .unwrap()
                    .ok()
                    .map(drop),
                1 => cluster.lab().partition(&[&[primary], &others]),
                _ => cluster.node(primary).cut(),
            }
            .unwrap();
            wait_in_sync(cluster, &if round == 0 { cluster.all() } else { others }).unwrap();
            primary = self.settle();
            let losses = PROGRAMS.map(|it| (it, self.first_loss(it).map(|at| moment - at)));
            println!("round {round}: {losses:.1?}");
            assert!(losses.iter().all(|it| it.1 <= (round > 0).then_some(MAX_LOSS)));
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn mongodb_gitea_prometheus_and_postgresql_lose_at_most_three_seconds() {
    let scene = &Scene::new();
    thread::scope(|scope| {
        let rounds = &scope.spawn(|| scene.play());
        let write = |program| {
            while !rounds.is_finished() {
                let receipt = scene.ask(program, "write").map(|id| (program, id, Instant::now()));
                scene.receipts.lock().unwrap().extend(receipt);
                thread::sleep(Duration::from_millis(400));
            }
        };
        thread::scope(|scope| drop(PROGRAMS.map(|program| scope.spawn(move || write(program)))));
    });
}

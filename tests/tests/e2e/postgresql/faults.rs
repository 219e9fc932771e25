//! What happens to a database in a year: failures, and what its administrator does.

use std::thread;
use std::time::Duration;

use clap::ValueEnum;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal};
use sfha_tests::database::{Batch, Writer, sql, wait_in_sync, wait_service};
use sfha_tests::lab::{Endpoint, Node, wait_until};
use sfha_tests::rng::Rng;

use super::{ALL, all_ok, run, wait_answer, wait_said};
use crate::common::rounds;

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Failure {
    PrimaryLosesPower,
    PlannedMove,
    HungAndCutOff,
    LagThenPowerCut,
    ColdStart,
    CutDuringPromotion,
    ReplicaLosesPower,
    CutOff,
    HungDaemon,
    ServerKilled,
    BlackoutInBatch,
    HungPrimary,
    HungReplica,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
pub enum Action {
    RaisesLimit,
    LowersLimit,
    PausesReplay,
    LongReport,
    LocksCatalog,
    RestartsPrimary,
    RestartsReplica,
    WipesPrimary,
    WipesReplica,
    DeletesLog,
    Rebuilds,
    MakesTypo,
    TurnsOffWaiting,
    UsesAllConnections,
    FillsPrimary,
    FillsReplica,
    RebootsAll,
}

/// A cluster that is all OK, and its clients.
pub struct Scene<'a> {
    pub cluster: &'a Cluster,
    pub writer: &'a Writer,
    pub batch: &'a Batch,
    /// The primary first.
    pub nodes: [&'a Node; 3],
}

const PSQL: &str = "runuser -u postgres -- psql -XqAt";
const CONFIG: &str = "/etc/postgresql/*/main/postgresql.conf";

impl Scene<'_> {
    /// Waits until the others are in sync, and acknowledge writes.
    fn without(&self, gone: &Node) {
        wait_in_sync(self.cluster, &Vec::from_iter(ALL.into_iter().filter(|it| *it != gone.index())))
            .unwrap();
        self.writer.wait_written().unwrap();
    }

    pub fn fail(&self, failure: Failure, rng: &mut Rng) {
        let Self { cluster, writer, nodes: [primary, replica, third], .. } = *self;
        let hang = || cluster.signal(primary.index(), "sfha", UnixSignal::SIGSTOP).unwrap();
        let cut_off = || {
            // The client still reaches it.
            for other in [replica, third] {
                cluster.lab().block(Endpoint::Node(primary.index()), Endpoint::Node(other.index())).unwrap();
            }
            self.without(primary);
        };
        let interrupted = || {
            wait_service(cluster, third.index(), "the primary's end", |it| it.holder != Some(primary.name()))
                .unwrap()
        };
        match failure {
            Failure::PrimaryLosesPower => primary.cut().unwrap(),
            Failure::ReplicaLosesPower => replica.cut().unwrap(),
            Failure::PlannedMove => drop(run(third, &format!("sfha failover db --to {}", replica.name()))),
            Failure::CutOff => cut_off(),
            Failure::HungAndCutOff => {
                hang();
                cut_off();
            }
            Failure::HungDaemon => {
                hang();
                interrupted();
            }
            Failure::ServerKilled => drop(run(primary, "pkill -KILL -x postgres")),
            Failure::HungPrimary => drop(run(primary, "pkill -STOP -x postgres")),
            Failure::HungReplica => {
                run(replica, "pkill -STOP -x postgres");
                self.without(replica);
                run(replica, "pkill -CONT -x postgres");
            }
            Failure::LagThenPowerCut => {
                run(replica, "pkill -STOP -f 'walreceive[r]'");
                self.without(replica);
                primary.cut().unwrap();
                wait_in_sync(cluster, &[third.index()]).unwrap();
                run(replica, "pkill -CONT -x postgres");
            }
            Failure::CutDuringPromotion => {
                let _moving = third.spawn(&["sfha", "failover", "db", "--to", &replica.name()]).unwrap();
                interrupted();
                // Somewhere between its question to the copies and its first write.
                thread::sleep(Duration::from_millis(rng.below(700)));
                replica.cut().unwrap();
            }
            Failure::ColdStart => {
                replica.cut().unwrap();
                writer.wait_written().unwrap();
                self.black_out(rng);
            }
            Failure::BlackoutInBatch => {
                self.batch.wait_deep().unwrap();
                // A replica that is still closed stays so anyway.
                self.nodes.iter().for_each(|node| drop(sql(node, "checkpoint")));
                self.black_out(rng);
            }
        }
    }

    /// Two nodes come back.
    fn black_out(&self, rng: &mut Rng) {
        self.nodes.iter().filter(|node| node.is_running()).for_each(|node| node.cut().unwrap());
        let first = rng.below(3);
        for index in [first, (first + 1 + rng.below(2)) % 3] {
            self.nodes[usize::try_from(index).unwrap()].boot().unwrap();
        }
    }

    pub fn act(&self, action: Action) {
        let [primary, replica, third] = self.nodes;
        match action {
            // Before the copies have heard of it.
            Action::RaisesLimit => self.change_limit(10, "sfha service restart db --yes"),
            Action::LowersLimit => self.change_limit(-10, "sfha service restart db --all-copies --yes"),
            Action::PausesReplay => {
                [replica, third]
                    .iter()
                    .for_each(|node| wait_answer(node, "select pg_wal_replay_pause()", ""));
                wait_in_sync(self.cluster, &[primary.index()]).unwrap();
                primary.cut().unwrap();
                self.writer.wait_written().unwrap();
                for node in [replica, third] {
                    sql(node, "select pg_wal_replay_resume() where pg_is_in_recovery()").unwrap();
                }
            }
            Action::LongReport => self.long_report(),
            Action::LocksCatalog => {
                let lock =
                    format!("{PSQL} -c 'begin; lock pg_class, pg_authid; select pg_sleep(12); commit'");
                run(primary, &lock);
                all_ok(self.cluster);
                // The replicas are left with the lock.
                let _lock = primary.spawn(&["sh", "-c", &lock]).unwrap();
                wait_said(third, "status --json", &["primary-refuses-login"]);
                primary.cut().unwrap();
            }
            Action::RestartsPrimary => restart_by_hand(primary),
            Action::RestartsReplica => restart_by_hand(replica),
            Action::WipesPrimary => wipe(primary),
            Action::WipesReplica => wipe(replica),
            Action::DeletesLog => {
                run(primary, "rm /var/lib/postgresql/*/main/pg_wal/????????????????????????");
                // A new session does not have the deleted file open.
                let id =
                    sql(primary, "insert into writes values (1e12 + txid_current()) returning id").unwrap();
                for node in [replica, third] {
                    wait_answer(node, &format!("select id from writes where id = {id}"), &id);
                }
                wait_answer(
                    primary,
                    "select redo_wal_file in (select pg_ls_dir('pg_wal')) from pg_control_checkpoint()",
                    "t",
                );
            }
            Action::Rebuilds => {
                run(replica, "cd /var/lib/postgresql/*/main; touch damaged");
                run(third, &format!("sfha service rebuild db {} --yes", replica.name()));
                run(
                    replica,
                    "cd /var/lib/postgresql/*/; test ! -e main/damaged; test -e main.sfha-old-*/damaged",
                );
            }
            Action::MakesTypo => {
                run(primary, &format!("printf 'typo_mem = 1\\ntypo = = 1\\n' | tee -a {CONFIG}"));
                run(primary, "cd /etc/postgresql/*/main/conf.d; install -m 600 /dev/null of-root.conf");
                wait_said(third, "status --json", &["bad-lines"]);
                replica.cut().unwrap();
                self.without(replica);
                wait_said(third, "status --json", &["disabled-lines"]);
                run(
                    primary,
                    &format!(
                        "sed -i /typo/d {CONFIG}; rm /etc/postgresql/*/main/conf.d/of-root.conf.sfha-disabled"
                    ),
                );
            }
            Action::TurnsOffWaiting => {
                sql(primary, "alter system set synchronous_standby_names = ''").unwrap();
                sql(primary, "select pg_reload_conf()").unwrap();
                wait_said(third, "status --json", &["disabled-lines"]);
                wait_answer(primary, "select current_setting('synchronous_standby_names') ~ 'ANY 2'", "t");
                sql(primary, "alter system reset synchronous_standby_names").unwrap();
                run(
                    primary,
                    &format!(
                        "sed -i /^include_dir/d {CONFIG}; {PSQL} -c 'select pg_reload_conf(), pg_sleep(0.2)'"
                    ),
                );
                wait_answer(primary, "select current_setting('synchronous_standby_names') ~ 'ANY 2'", "t");
            }
            Action::UsesAllConnections => self.use_all_connections(),
            Action::FillsPrimary => self.fill(primary),
            Action::FillsReplica => self.fill(replica),
            Action::RebootsAll => {
                for node in self.nodes {
                    node.shutdown().unwrap();
                    self.without(node);
                    node.boot().unwrap();
                    all_ok(self.cluster);
                }
            }
        }
    }

    fn change_limit(&self, by: i32, restart: &str) {
        let (primary, show) = (self.nodes[0], "show max_connections");
        let limit = sql(primary, show).unwrap().parse::<i32>().unwrap() + by;
        run(primary, &format!("{PSQL} -c 'alter system set max_connections = {limit}'; {restart}"));
        self.nodes.iter().for_each(|node| wait_answer(node, show, &limit.to_string()));
    }

    /// It holds up the replay of the only copy that is left.
    fn long_report(&self) {
        let [primary, replica, third] = self.nodes;
        wait_answer(replica, "select 1", "1");
        let report = format!("{PSQL} -c 'select pg_sleep(600) from ballast limit 1'");
        let _report = replica.spawn(&["sh", "-c", &report]).unwrap();
        wait_answer(replica, "select count(*) from pg_stat_activity where wait_event = 'PgSleep'", "1");
        sql(primary, "begin; lock table ballast; commit").unwrap();
        self.without(replica);
        let started = || sql(primary, "select pg_postmaster_start_time()").unwrap();
        let before = started();
        assert_eq!(
            self.cluster.sfha(third.index(), &["failover", "db", "--to", &replica.name()]).unwrap().code,
            4
        );
        assert_eq!(started(), before);
        run(third, "sfha standby --yes");
        primary.cut().unwrap();
        self.writer.wait_written().unwrap();
        run(replica, "grep -aA1 'due to administrator' /var/log/postgresql/*.log | grep pg_sleep");
        run(third, "sfha unstandby");
    }

    fn use_all_connections(&self) {
        let [primary, replica, third] = self.nodes;
        let client = "/usr/lib/postgresql/*/bin/psql -c 'select pg_sleep(600)'";
        let clients = format!("while sleep 0.05; do {client} 2>/dev/null & done");
        primary
            .exec_ok(&["systemd-run", "--collect", "--unit=clients", "--uid=postgres", "sh", "-c", &clients])
            .unwrap();
        wait_until("a refusal", MAX_WAIT, || sql(primary, "select pg_sleep(0.2)").is_err()).unwrap();
        replica.cut().unwrap();
        let is_dropped = format!("! grep {} /etc/postgresql/*/main/conf.d/zz-sfha.conf", replica.name());
        wait_until("the new list", MAX_WAIT, || primary.sh(&is_dropped).is_ok()).unwrap();
        run(primary, "systemctl stop clients; pkill -f 'local. SELEC[T]'");
        assert_eq!(
            wait_service(self.cluster, third.index(), "db", |_| true).unwrap().holder,
            Some(primary.name())
        );
    }

    fn fill(&self, node: &Node) {
        let [primary, _, third] = self.nodes;
        let megabytes = (rounds("SFHA_DATABASE_MB", 1) / 50).max(4);
        let import = &format!(
            "select count(pg_logical_emit_message(true, 'x', repeat('x', 1000000))) from generate_series(1, {megabytes})"
        );
        wait_until("the server's end", 5 * MAX_WAIT, || {
            // The disk is filled again each time:
            // a checkpoint frees room, and a large database has much old log to reuse.
            node.fill_disk().unwrap();
            // It fails when the disk is the primary's.
            let _ = sql(primary, import);
            node.sh("pgrep -x postgres").is_err()
        })
        .unwrap();
        self.without(node);
        node.free_disk().unwrap();
        run(third, "sfha service cleanup db");
    }
}

/// sfha may replace the job by one of its own.
fn restart_by_hand(node: &Node) {
    let before = run(node, "pgrep -ox postgres");
    assert_ne!(run(node, "systemctl restart 'postgresql@*' || true; pgrep -ox postgres || true"), before);
}

/// The server may write a file meanwhile.
fn wipe(node: &Node) {
    run(node, "rm -rf /var/lib/postgresql/*/main/* || true");
    run(node, "until test -e /var/lib/postgresql/*/main/PG_VERSION; do sleep 0.2; done");
}

//! The life of a protected server, while clients write to it. The steps run on containers and on emulated machines.

use std::cell::Cell;
use std::time::Instant;
use std::{env, thread};

use sfha_proto::status::WaitCause;
use sfha_tests::cluster::{Cluster, MAX_WAIT, install_in};
use sfha_tests::database::Writer;
use sfha_tests::lab::{LabOptions, Node, PLAIN_FOLDER, wait_until};
use sfha_tests::server::ADDRESS;

#[path = "life/client.rs"]
mod client;
#[path = "life/docker.rs"]
mod docker;
#[path = "life/machines.rs"]
mod machines;

use client::Client;

/// What no journal and no console may have.
const COMPLAINTS: [&str; 6] = [
    "ordering cycle",
    "Failed unmounting",
    "timed out. Killing",
    "topping timed out",
    "cannot stop a container",
    "stop failed: it starts on no other node",
];

/// Two servers and a witness.
struct Life {
    cluster: Cluster,
    /// The services that run the projects, that of `shop` first.
    services: &'static [&'static str],
    client: Option<Client>,
    database: Option<Writer>,
    /// When the present step has made a node fail.
    failure: Cell<Option<Instant>>,
}

fn run(node: &Node, script: &str) -> String {
    let script = format!("export SFHA_LANG=en; exec 2>&1; {script}");
    let output = node.exec_within(10 * MAX_WAIT, &["sh", "-ec", &script]).unwrap();
    assert!(output.success(), "{}: {script}\n{}", node.name(), output.stdout);
    output.stdout
}

fn at_once(nodes: &[Node], work: impl Fn(&Node) + Sync) {
    thread::scope(|scope| nodes.iter().for_each(|node| drop(scope.spawn(|| work(node)))));
}

/// Takes nodes that have sfha, of which the first two run Docker.
fn start_projects_and_join(cluster: &Cluster) {
    run(cluster.node(0), include_str!("../../applications/life/install.sh"));
    cluster.join(1, &cluster.init(0).unwrap().token).unwrap();
    run(cluster.node(2), &format!("sfha join --witness {}", cluster.token(0).unwrap().token));
}

impl Life {
    fn begin(cluster: Cluster) -> Self {
        start_projects_and_join(&cluster);
        run(cluster.node(0), "sfha protect /srv/shop /srv/clock --size 512M --yes");
        Self::of(cluster)
    }

    /// Takes a cluster whose projects are protected.
    fn of(cluster: Cluster) -> Self {
        let client = Some(Client::start(cluster.lab(), format!("{ADDRESS}:80").parse().unwrap()));
        Self { cluster, services: &["shop", "clock"], client, database: None, failure: Cell::default() }
    }

    fn servers(&self) -> &[Node] {
        &self.members()[..2]
    }

    fn members(&self) -> &[Node] {
        &self.cluster.lab().nodes()[..3]
    }

    fn witness(&self) -> &Node {
        self.cluster.node(2)
    }

    fn holder_of(&self, name: &str) -> Option<&Node> {
        self.cluster.lab().find_node(self.cluster.look(2)?.works_on(name)?).ok()
    }

    fn holder(&self) -> &Node {
        self.holder_of(self.services[0]).unwrap()
    }

    fn other(&self, server: &Node) -> &Node {
        self.cluster.node(1 - server.index())
    }

    /// Plays a step. All has to be well again afterwards.
    fn step(&self, name: &str, play: impl FnOnce(&Self)) {
        let begun = Instant::now();
        println!("== {name}");
        play(self);
        let status = run(self.witness(), "sfha status --wait 4m");
        assert!(status.contains("All OK"), "{status}");
        self.answers();
        self.failure.set(None);
        at_once(self.members(), is_clean);
        println!("   {} s", begun.elapsed().as_secs());
    }

    fn answers(&self) {
        self.client.iter().for_each(|it| it.check(self.holder(), self.failure.get()));
        if let Some(writer) = &self.database {
            writer.wait_written().unwrap();
            writer.check(self.holder_of("db").unwrap()).unwrap();
        }
    }

    /// Waits until the other server runs all that a server has held.
    fn is_taken_over_from(&self, server: &Node) {
        let names = self.services.iter().copied().chain(self.database.as_ref().map(|_| "db"));
        let is_done =
            || names.clone().all(|name| self.holder_of(name).is_some_and(|it| it.index() != server.index()));
        wait_until("the takeover", 2 * MAX_WAIT, is_done)
            .unwrap_or_else(|it| panic!("{it}\n{}", run(self.witness(), "sfha status")));
        self.answers();
        // The old holder's return may lose nothing more.
        self.failure.set(None);
    }

    fn reboots_its_holder(&self) {
        let holder = self.holder();
        run(holder, "rm -f /srv/*/data/stops");
        shut_down(holder);
        self.is_taken_over_from(holder);
        self.has_stopped_well(self.other(holder));
        holder.boot().unwrap();
    }

    /// As on the signal of a UPS. The holder returns last. The other server waits for it if its own shutdown came first.
    fn shuts_down_as_a_whole(&self) {
        let holder = self.holder();
        let others = [self.other(holder).clone(), self.witness().clone()];
        run(holder, "rm -f /srv/*/data/stops");
        at_once(self.members(), shut_down);
        at_once(&others, |node| _ = node.boot().unwrap());
        self.cluster.wait_in_step(&[others[0].index(), 2], MAX_WAIT).unwrap();
        holder.boot().unwrap();
        run(self.witness(), "sfha status --wait 4m");
        self.has_stopped_well(self.holder());
    }

    /// The copy is in sync, but the last writes do not reach it. It still knows that after its own boot.
    fn shuts_down_while_its_copy_lags(&self) {
        let holder = self.holder();
        let others = [self.other(holder).clone(), self.witness().clone()];
        let chain = "in { type filter hook input priority 0; }";
        run(
            &others[0],
            &format!(
                "nft 'add table ip lag; add chain ip lag {chain}; add rule ip lag in tcp sport 7777 drop'"
            ),
        );
        self.answers();
        shut_down(holder);
        at_once(&others, shut_down);
        at_once(&others, |node| _ = node.boot().unwrap());
        let is_waiting = || {
            let shop =
                self.cluster.look(2).and_then(|it| it.services.into_iter().find(|it| it.name == "shop"));
            shop.is_some_and(|it| {
                it.is_in_sync(&others[0].name())
                    && it.waits_for.is_some_and(|it| it.code == WaitCause::CopyAhead)
            })
        };
        wait_until("the wait for the last writes", MAX_WAIT, is_waiting)
            .unwrap_or_else(|it| panic!("{it}\n{}", run(self.witness(), "sfha status")));
        holder.boot().unwrap();
    }

    /// The projects have stopped with their signal. They keep their order, unless Docker stops them all at once.
    fn has_stopped_well(&self, holder: &Node) {
        let sort = if self.services == ["docker"] { "sort" } else { "cat" };
        let stops =
            run(holder, &format!("cd /srv; head -n 2 shop/data/stops | {sort}; head -n 1 clock/data/stops"));
        assert_eq!(stops, "app INT\ndb INT\nclock INT\n");
    }

    fn loses_the_power_of_its_holder(&self) {
        let holder = self.holder();
        self.failure.set(Some(Instant::now()));
        holder.cut().unwrap();
        self.is_taken_over_from(holder);
        holder.boot().unwrap();
    }

    fn has_its_holder_paused(&self) {
        let holder = self.holder();
        self.failure.set(Some(Instant::now()));
        holder.pause().unwrap();
        // The kernel of a container goes on answering.
        self.cluster.lab().isolate(holder.index()).unwrap();
        self.is_taken_over_from(holder);
        self.cluster.lab().heal().unwrap();
        holder.resume().unwrap();
    }

    /// Debian's rules begin with `flush ruleset`, which deletes Docker's.
    fn restarts_its_firewalls_and_moves(&self) {
        at_once(self.servers(), |node| drop(run(node, "systemctl restart nftables")));
        self.moves_with_one_restart_of_docker();
    }

    /// Docker then refuses the container with a port, and that of `clock`. It starts the database of `shop`.
    fn moves_to_a_docker_that_refuses(&self) {
        let bridge = "br-$(docker network ls --quiet --filter name=clock)";
        let script = format!("systemctl restart docker; iptables -F; iptables -X; ip link delete {bridge}");
        run(self.other(self.holder()), &script);
        self.moves_with_one_restart_of_docker();
    }

    fn moves_with_one_restart_of_docker(&self) {
        let next = self.other(self.holder());
        let restarts =
            || run(next, "journalctl --boot --quiet --grep 'restarting Docker' || true").lines().count();
        let before = restarts();
        run(self.witness(), "sfha failover server --yes; sfha status --wait 2m");
        assert_eq!((self.holder().index(), restarts()), (next.index(), before + 1));
        assert!(self.cluster.status(2).unwrap().services.iter().all(|it| it.failures == 0));
    }
}

/// With `SFHA_KEEP`, the lab outlives a failed step.
impl Drop for Life {
    fn drop(&mut self) {
        if thread::panicking() && env::var_os("SFHA_KEEP").is_some() {
            (self.client, self.database) = Default::default();
            println!("the lab {} stays until this test is killed", self.cluster.lab().name());
            loop {
                thread::park();
            }
        }
    }
}

fn shut_down(node: &Node) {
    node.shutdown().unwrap();
    let console = node.console();
    assert!(!COMPLAINTS.iter().any(|it| console.contains(it)), "{}:\n{console}", node.name());
}

/// No unit has failed, and nothing has gone wrong at a boot or a shutdown.
fn is_clean(node: &Node) {
    assert_eq!(run(node, "systemctl --failed --plain --no-legend"), "", "{}", node.name());
    let search = format!("journalctl --quiet --grep '{}' || true", COMPLAINTS.join("|"));
    assert_eq!(run(node, &search), "", "{}", node.name());
}

/// Three containers, of which the first two have Debian 12's Docker.
fn with_docker(label: &str) -> Cluster {
    let cluster = Cluster::fresh(LabOptions::unique(label).with_volatile_disks()).unwrap();
    for node in &cluster.lab().nodes()[..2] {
        ["docker.io", "docker-compose"].iter().for_each(|it| install_in(node, it).unwrap());
        node.write_file("/etc/docker/daemon.json", &format!(r#"{{"data-root": "{PLAIN_FOLDER}/docker"}}"#))
            .unwrap();
        // systemctl fails on an init script whose links the lab has removed. The host may have another Docker.
        run(node, "rm -f /etc/init.d/docker /usr/local/bin/docker*; systemctl enable --now docker");
    }
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn a_copy_without_the_last_writes_waits_for_the_holder_after_a_shutdown_of_all() {
    let life = Life::begin(with_docker("lagging"));
    life.step("it is protected", |_| {});
    life.step("a shutdown of all", Life::shuts_down_while_its_copy_lags);
}

#[test]
#[ignore = "needs the lab"]
fn projects_stop_in_order_at_a_shutdown_and_start_on_a_stale_docker() {
    let life = Life::begin(with_docker("life"));
    life.step("it is protected", |_| {});
    // At the next boot, Docker takes longer to start than a project may take to stop.
    let slow = "[Service]\nExecStartPre=sh -c 'test -e /run/is-warm || sleep 25; touch /run/is-warm'\n";
    let (first, drop_in) = (life.holder(), "/etc/systemd/system/docker.service.d/slow.conf");
    first.write_file(drop_in, slow).unwrap();
    life.step("a reboot of the holder", Life::reboots_its_holder);
    run(first, &format!("rm {drop_in}; systemctl daemon-reload"));
    life.step("a restart of the firewalls", Life::restarts_its_firewalls_and_moves);
    life.step("a Docker that refuses", Life::moves_to_a_docker_that_refuses);
    life.step("a shutdown of all", Life::shuts_down_as_a_whole);
    life.step("a paused holder", Life::has_its_holder_paused);
}

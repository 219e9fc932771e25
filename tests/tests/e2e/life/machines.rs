//! `make test-machines`: the steps that need a machine's own kernel, boot or network manager.

use std::path::Path;
use std::time::Instant;

use sfha_tests::cluster::{Cluster, MAX_WAIT, package};
use sfha_tests::lab::{Debian, Lab, LabOptions, Node, machine_system, wait_until};

use super::{Life, at_once, run, shut_down};

/// The managers of a machine's network. Each gets its address by DHCP.
#[derive(Clone, Copy)]
enum Network {
    Ifupdown,
    Networkd,
    Manager,
}

impl Network {
    fn enable(self) -> &'static str {
        match self {
            Self::Ifupdown => "true",
            Self::Networkd => {
                "systemctl disable --now networking; systemctl enable --now systemd-networkd systemd-networkd-wait-online"
            }
            Self::Manager => {
                "systemctl disable --now networking; sed -i /eth0/d /etc/network/interfaces
                 systemctl enable --now NetworkManager NetworkManager-wait-online"
            }
        }
    }

    fn restart(self) -> &'static str {
        match self {
            Self::Ifupdown => "systemctl restart networking",
            Self::Networkd => {
                "networkctl renew eth0; networkctl reload; networkctl reconfigure eth0; systemctl restart systemd-networkd"
            }
            Self::Manager => "nmcli device reapply eth0; systemctl restart NetworkManager",
        }
    }
}

/// As the README says.
fn install(node: &Node, package: &Path) {
    node.upload(package, "/root/sfha.deb").unwrap();
    run(node, "DEBIAN_FRONTEND=noninteractive apt-get install --yes /root/sfha.deb");
}

/// Boots the first three machines, and installs that package.
fn machines(label: &str, all: &[(Debian, Network)], package: &Path) -> Cluster {
    let system =
        |(debian, _): &(Debian, _)| machine_system(*debian, env!("CARGO_TARGET_TMPDIR").as_ref()).unwrap();
    let options = LabOptions::unique(label).of_machines(all.iter().map(system).collect());
    let cluster = Cluster::on(Lab::up(&options.switched_off()).unwrap());
    at_once(&cluster.lab().nodes()[..3], |node| {
        println!("{} has booted in {:?}", node.name(), node.boot().unwrap());
        run(node, all[node.index()].1.enable());
        install(node, package);
        if node.index() < 2 {
            run(node, "systemctl enable --now docker");
        }
    });
    cluster
}

impl Life {
    fn reboots_the_others(&self) {
        for node in [self.other(self.holder()), self.witness()] {
            shut_down(node);
            node.boot().unwrap();
            run(node, "sfha status --wait 3m");
        }
    }

    fn reboots_as_a_whole(&self) {
        at_once(self.members(), shut_down);
        at_once(self.members(), |node| _ = node.boot().unwrap());
    }

    /// Only the last holder has the last writes.
    fn shuts_down_and_has_its_last_holder_return_last(&self) {
        let holder = self.holder();
        let others = [self.other(holder).clone(), self.witness().clone()];
        shut_down(&others[0]);
        self.answers();
        [holder, &others[1]].into_iter().for_each(shut_down);
        at_once(&others, |node| _ = node.boot().unwrap());
        self.cluster.wait_in_step(&[others[0].index(), 2], MAX_WAIT).unwrap();
        holder.boot().unwrap();
    }

    fn restarts_docker(&self) {
        at_once(self.servers(), |node| drop(run(node, "systemctl restart docker")));
    }

    fn upgrades_systemd(&self) {
        run(self.holder(), "dpkg --install /root/systemd/*.deb");
    }

    /// As the page on versions says.
    fn is_upgraded_node_by_node(&self) {
        for node in self.members() {
            install(node, &package().unwrap());
            run(node, "systemctl try-restart sfha; sfha status --wait 4m --mixed-versions");
            self.answers();
        }
    }

    fn gets_a_mesh_vip_and_new_keys(&self) {
        let is_reached =
            || at_once(self.members(), |node| drop(run(node, "busybox ping -c 1 -w 10 10.100.0.50")));
        run(
            self.witness(),
            "ip -details link show wg-sfha | grep -w wireguard; sfha vip add inner 10.100.0.50/24",
        );
        is_reached();
        run(
            self.witness(),
            "sfha failover inner --yes; sfha mesh rotate-keys --all --yes; sfha rotate-secrets --yes",
        );
        is_reached();
    }

    /// The witness is away while a fourth node joins. It returns once that node is dead, and has a name without an address.
    fn gains_and_loses_a_node(&self) {
        let (first, fourth) = (self.cluster.node(0), self.cluster.node(3));
        shut_down(self.witness());
        fourth.boot().unwrap();
        install(fourth, &package().unwrap());
        let token = self.cluster.token(0).unwrap().token;
        run(fourth, &format!("sfha join --witness {token}; sfha mesh set-endpoint nowhere.invalid"));
        self.failure.set(Some(Instant::now()));
        fourth.cut().unwrap();
        self.witness().boot().unwrap();
        self.cluster.wait_in_step(&[0, 1, 2], 2 * MAX_WAIT).unwrap();
        assert_eq!(run(self.witness(), "cat /sys/class/net/wg-sfha/statistics/tx_errors"), "0\n");
        run(first, "sfha node remove node4 --yes");
    }

    /// `fstrim` gives the unused room of a volume away, and sfha reserves it again.
    fn is_trimmed(&self) {
        at_once(self.servers(), |node| {
            run(node, "fstrim --all");
            let is_whole =
                "set -- $(stat -c '%b %s' /var/lib/sfha-volumes/shop.img); test $(($1 * 512)) -ge $2";
            wait_until("the room of the volume", 2 * MAX_WAIT, || node.sh(is_whole).is_ok()).unwrap();
        });
    }

    /// The copy has the identity of the volume. A kernel may refuse to mount it.
    fn has_a_second_image_attached(&self) {
        let holder = self.holder();
        run(
            holder,
            "cp /var/lib/sfha-volumes/shop.img /root/copy.img; mount --mkdir -o loop /root/copy.img /root/copy || true",
        );
        self.answers();
        run(holder, "umount /root/copy || true; rm /root/copy.img; sfha failover server --yes");
    }

    fn runs_out_of_memory(&self) {
        self.failure.set(Some(Instant::now()));
        run(self.holder(), "! systemd-run --wait --collect tail /dev/zero");
    }

    fn is_reset_by_its_watchdog(&self) {
        let holder = self.holder();
        let settings = "stonith: {enabled: true, provider: watchdog, watchdog: {timeout: 20s}}";
        run(holder, &format!("echo '{settings}' >>/etc/sfha/config.yml; sfha reload; sfha status --wait 2m"));
        // Otherwise systemd would replace the daemon in time.
        holder.write_file("/run/systemd/system/sfha.service.d/hang.conf", "[Service]\nRestart=no\n").unwrap();
        run(
            holder,
            "systemctl daemon-reload; until grep -qx active /sys/class/watchdog/watchdog0/state; do sleep 1; done",
        );
        self.failure.set(Some(Instant::now()));
        run(holder, "systemctl kill --kill-whom=main --signal=STOP sfha");
        wait_until("the reset", MAX_WAIT, || !holder.is_running()).unwrap();
        self.is_taken_over_from(holder);
        holder.boot().unwrap();
    }

    /// The projects then run on their last holder, as before sfha.
    fn is_purged_and_rebooted(&self) {
        println!("== a purge and a reboot");
        let holder = self.holder();
        run(holder, "for it in shop notes clock db; do sfha service remove $it --yes; done");
        let writes = || run(holder, "cat /srv/shop/data/writes");
        let before = writes();
        at_once(self.members(), |node| {
            run(node, "apt-get purge --yes sfha");
            super::is_clean(node);
        });
        at_once(&[holder.clone(), self.witness().clone()], |node| {
            shut_down(node);
            node.boot().unwrap();
            super::is_clean(node);
        });
        run(holder, "busybox wget -qO- http://127.0.0.1/cgi-bin/write?plain");
        assert!(writes().starts_with(&before) && writes().ends_with("plain\n"));
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_server_lives_through_boots_failures_and_its_purge() {
    use Debian::{Bookworm, Trixie};
    let all = [(Trixie, Network::Networkd), (Trixie, Network::Manager), (Bookworm, Network::Ifupdown)];
    let mut life = Life::begin(machines("life", &all, &package().unwrap()));
    life.add_database();
    life.step("it is protected", |_| {});
    let restart_networks = |life: &Life| {
        for node in life.members() {
            run(node, all[node.index()].1.restart());
            run(node, "sfha status --wait 2m");
        }
    };
    life.step("restarts of the networks", restart_networks);
    life.step("a reboot of the holder", Life::reboots_its_holder);
    life.step("restarts of the networks, with the other holder", restart_networks);
    life.step("a restart of Docker", Life::restarts_docker);
    life.step("a restart of the firewalls", Life::restarts_its_firewalls_and_moves);
    life.step("an upgrade of systemd", Life::upgrades_systemd);
    life.step("a power cut", Life::loses_the_power_of_its_holder);
    life.step("a paused holder", Life::has_its_holder_paused);
    life.step("reboots of the other nodes", Life::reboots_the_others);
    life.step("a reboot of all", Life::reboots_as_a_whole);
    life.step("a shutdown of all", Life::shuts_down_and_has_its_last_holder_return_last);
    life.is_purged_and_rebooted();
}

/// The servers have Linux 6.1 with Docker 20.10, and Linux 6.12 with Docker 26.
#[test]
#[ignore = "needs the lab"]
fn a_mixed_cluster_is_upgraded_and_has_its_kernels_tried() {
    let all =
        [Debian::Bookworm, Debian::Trixie, Debian::Trixie, Debian::Trixie].map(|it| (it, Network::Ifupdown));
    let life = Life::begin(machines("mixed", &all, &crate::upgrade::previous()));
    life.step("an upgrade of sfha", Life::is_upgraded_node_by_node);
    life.step("a mesh VIP and new keys", Life::gets_a_mesh_vip_and_new_keys);
    life.step("a restart of ifupdown", |life| {
        life.servers().iter().for_each(|node| drop(run(node, Network::Ifupdown.restart())));
    });
    life.step("fstrim", Life::is_trimmed);
    for _ in life.servers() {
        life.step("a second image", Life::has_a_second_image_attached);
    }
    life.step("a reboot of the holder", Life::reboots_its_holder);
    life.step("a power cut", Life::loses_the_power_of_its_holder);
    life.step("no memory", Life::runs_out_of_memory);
    life.step("a fourth node", Life::gains_and_loses_a_node);
    life.step("the watchdog", Life::is_reset_by_its_watchdog);
}

//! `make test-machines`: the steps that need a machine's own kernel, boot or network manager.

use std::env;
use std::path::Path;
use std::time::Instant;

use sfha_proto::protect::ProtectPlan;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP, package};
use sfha_tests::database::{self, Writer};
use sfha_tests::lab::Debian::{Bookworm, Trixie};
use sfha_tests::lab::{Lab, LabOptions, Node, machine_system, wait_until};

use super::docker::running;
use super::{Life, at_once, run, shut_down};

/// A machine begins with ifupdown. These give it another manager of its network, and each uses DHCP.
const NETWORKD: &str =
    "systemctl disable networking; systemctl enable systemd-networkd systemd-networkd-wait-online";
const NETWORK_MANAGER: &str = "systemctl disable --now networking; sed -i /eth0/d /etc/network/interfaces
                               systemctl enable --now NetworkManager NetworkManager-wait-online";

type Step = (&'static str, fn(&Life));

/// The first server has Linux 6.1, Docker 20.10 and ifupdown. It returns from its reboot with systemd-networkd.
/// The second has Linux 6.12, Docker 26 and NetworkManager. A move takes minutes, so the order needs no spare one.
const STEPS: [Step; 20] = [
    ("an upgrade of sfha", Life::is_upgraded_node_by_node),
    ("NetworkManager", |life| {
        life.stays_through(1, "nmcli device reapply eth0; systemctl restart NetworkManager")
    }),
    ("fstrim", Life::is_trimmed),
    ("a second image on Linux 6.12", |life| assert!(life.mounts_a_second_image_on(1))),
    ("an upgrade of systemd", |life| life.stays_through(1, "dpkg --install /root/systemd/*.deb")),
    ("a power cut", Life::loses_the_power_of_its_holder),
    ("ifupdown", |life| life.stays_through(0, "systemctl restart networking")),
    ("a second image on Linux 6.1", |life| _ = life.mounts_a_second_image_on(0)),
    ("a restart of Docker", |life| {
        at_once(life.servers(), |node| drop(run(node, "systemctl restart docker")))
    }),
    ("a mesh VIP and new keys", Life::gets_a_mesh_vip_and_new_keys),
    ("a reboot of the holder", |life| {
        run(life.holder(), NETWORKD);
        life.reboots_its_holder();
    }),
    ("a restart of the firewalls", Life::restarts_its_firewalls_and_moves),
    ("systemd-networkd", |life| {
        let script = "networkctl renew eth0; networkctl reload; networkctl reconfigure eth0";
        life.stays_through(0, &format!("{script}; systemctl restart systemd-networkd"));
    }),
    ("a paused holder", Life::has_its_holder_paused),
    ("no memory", Life::runs_out_of_memory),
    ("two more nodes", Life::gains_and_loses_nodes),
    ("a reboot of the standby", Life::reboots_its_standby),
    ("a shutdown of all at once", Life::shuts_down_as_a_whole),
    ("a shutdown of one after the other", Life::shuts_down_and_has_its_last_holder_return_last),
    ("the watchdog", Life::is_reset_by_its_watchdog),
];

/// The last step, after which there is no status.
const PURGE: &str = "a purge";

/// As the README says.
fn install(node: &Node, package: &Path) {
    node.upload(package, "/root/sfha.deb").unwrap();
    run(node, "DEBIAN_FRONTEND=noninteractive apt-get install --yes /root/sfha.deb");
}

/// Two servers and a witness with the previous release, which protects their projects and a PostgreSQL.
fn protected_machines() -> Life {
    let system = |debian| machine_system(debian, env!("CARGO_TARGET_TMPDIR").as_ref()).unwrap();
    let options =
        LabOptions::unique("life").of_machines([Bookworm, Trixie, Trixie, Trixie, Trixie].map(system).into());
    let (cluster, begun) = (Cluster::on(Lab::up(&options.switched_off()).unwrap()), Instant::now());
    at_once(&cluster.lab().nodes()[..3], |node| {
        node.boot().unwrap();
        install(node, &crate::upgrade::previous());
        if node.index() == 1 {
            run(node, NETWORK_MANAGER);
        }
        if node.index() < 2 {
            run(node, "systemctl enable --now docker");
            database::install(node, "--wal-segsize=1").unwrap();
        }
    });
    println!("== the machines run, after {} s", begun.elapsed().as_secs());
    let life = Life::begin(cluster);
    database::admit_client(life.cluster.node(0)).unwrap();
    database::replicate(&life.cluster, "").unwrap();
    println!("== they are protected, after {} s", begun.elapsed().as_secs());
    life
}

impl Life {
    /// Runs a script on the holder, which has to keep the projects.
    fn stays_through(&self, holder: usize, script: &str) {
        assert_eq!(self.holder().index(), holder);
        run(self.holder(), &format!("{script}; sfha status --wait 2m"));
        assert_eq!(self.holder().index(), holder);
    }

    /// The witness serves it. The second server gets it by the command of the plan.
    fn gets_a_share(&self) {
        let export = "mkdir /share; echo '/share *(rw,no_root_squash,no_subtree_check)' >/etc/exports";
        run(self.witness(), &format!("{export}; systemctl start nfs-server"));
        let nas = self.witness().ip();
        let script = format!(
            "echo '{nas}:/share /mnt/nas nfs _netdev,nofail' >>/etc/fstab; mount --mkdir /mnt/nas
             docker run --detach --name photos --restart always --volume /mnt/nas:/nas life \\
                 sh -c 'echo start >>/nas/starts; trap exit TERM; busybox sleep 1d & wait'"
        );
        run(self.cluster.node(0), &script);
        let plan = run(self.cluster.node(0), "sfha protect --size 1G --dry-run --json");
        let plan: ProtectPlan = serde_json::from_str(&plan).unwrap();
        assert_eq!(plan.steps.len(), 1, "{plan:#?}");
        run(self.cluster.node(1), &plan.steps[0].command);
    }

    fn reboots_its_standby(&self) {
        let standby = self.other(self.holder());
        shut_down(standby);
        standby.boot().unwrap();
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

    /// As the page on versions says. The holder comes last.
    fn is_upgraded_node_by_node(&self) {
        for node in self.members().iter().rev() {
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

    /// The witness is away while a fifth node joins; three nodes would admit none then. It returns once that node is
    /// dead, and has a name without an address.
    fn gains_and_loses_nodes(&self) {
        let (first, new) = (self.cluster.node(0), &self.cluster.lab().nodes()[3..]);
        at_once(new, |node| {
            node.boot().unwrap();
            install(node, &package().unwrap());
        });
        let join = |node| run(node, &format!("sfha join --witness {}", self.cluster.token(0).unwrap().token));
        join(&new[0]);
        shut_down(self.witness());
        join(&new[1]);
        run(&new[1], &format!("echo {} fifth.invalid >>/etc/hosts", new[1].ip()));
        run(&new[1], "sfha mesh set-endpoint fifth.invalid");
        self.cluster.wait_in_step(&[0, 1, 3, 4], MAX_WAIT).unwrap();
        new[1].cut().unwrap();
        self.witness().boot().unwrap();
        self.cluster.wait_in_step(&[0, 1, 2, 3], 2 * MAX_WAIT).unwrap();
        assert_eq!(run(self.witness(), "cat /sys/class/net/wg-sfha/statistics/tx_errors"), "0\n");
        run(first, "sfha node remove node5 --yes; sfha node remove node4 --yes");
        new[0].cut().unwrap();
    }

    /// `fstrim` gives the unused room of a volume away, and sfha reserves it again.
    fn is_trimmed(&self) {
        at_once(self.servers(), |node| {
            run(node, "fstrim --all --verbose | grep '([1-9][0-9]* bytes) trimmed on /dev/loop'");
            let is_whole =
                "set -- $(stat -c '%b %s' /var/lib/sfha-volumes/shop.img); test $(($1 * 512)) -ge $2";
            wait_until("the room of the volume", 2 * MAX_WAIT, || node.sh(is_whole).is_ok()).unwrap();
        });
    }

    /// The copy has the identity of the volume. Returns whether the kernel has mounted it, which an old one may refuse.
    fn mounts_a_second_image_on(&self, holder: usize) -> bool {
        let (holder, volume) = (self.cluster.node(holder), "/var/lib/sfha-volumes/shop");
        assert_eq!(self.holder().index(), holder.index());
        let copy =
            run(holder, &format!("cp {volume}.img /root/copy.img; losetup --find --show /root/copy.img"));
        let copy = copy.trim();
        let is_mounted = holder.sh(&format!("udevadm settle; mount --mkdir {copy} /root/copy")).is_ok();
        println!("   mounted: {is_mounted}");
        self.answers();
        let image = format!("losetup --noheadings --output BACK-FILE $(findmnt -fnvo SOURCE {volume})");
        assert_eq!(run(holder, &image).trim(), format!("{volume}.img"));
        if is_mounted {
            run(holder, "umount /root/copy");
        }
        run(holder, &format!("losetup --detach {copy}; rm /root/copy.img"));
        is_mounted
    }

    fn runs_out_of_memory(&self) {
        self.failure.set(Some(Instant::now()));
        run(self.holder(), "! systemd-run --wait --collect tail /dev/zero");
    }

    /// The timeout is shorter than the status advises, so fencing is only on meanwhile.
    fn is_reset_by_its_watchdog(&self) {
        let holder = self.holder();
        let settings = "stonith: {enabled: true, provider: watchdog, watchdog: {timeout: 20s}}";
        run(self.witness(), &format!("echo '{settings}' >>/etc/sfha/config.yml; sfha reload"));
        // Otherwise systemd would replace the daemon in time.
        holder.write_file("/run/systemd/system/sfha.service.d/hang.conf", "[Service]\nRestart=no\n").unwrap();
        run(holder, "until grep -qx active /sys/class/watchdog/watchdog0/state; do sleep 1; done");
        run(holder, "systemctl daemon-reload");
        self.cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
        self.failure.set(Some(Instant::now()));
        run(holder, "systemctl kill --kill-whom=main --signal=STOP sfha");
        wait_until("the reset", MAX_WAIT, || !holder.is_running()).unwrap();
        self.is_taken_over_from(holder);
        run(self.witness(), "sed -i '/^stonith/s/true/false/' /etc/sfha/config.yml; sfha reload");
        holder.boot().unwrap();
    }

    /// The projects then run on their last holder, as before sfha.
    fn is_purged_and_rebooted(&self) {
        println!("== {PURGE}");
        let holder = self.holder();
        run(holder, "for it in shop clock db; do sfha service remove $it --yes; done");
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

fn kept() -> Option<Life> {
    Some(Life::of(Cluster::on(Lab::attach(&env::var("SFHA_LAB").ok()?).unwrap())))
}

/// `SFHA_STEPS` selects steps, with commas between them. `SFHA_LAB` plays them in a lab that `SFHA_KEEP` has kept.
#[test]
#[ignore = "needs the lab"]
fn a_server_lives_from_its_upgrade_to_its_purge() {
    let mut life = kept().unwrap_or_else(protected_machines);
    database::sql(life.holder_of("db").unwrap(), "truncate writes").unwrap();
    life.database = Some(Writer::start(life.cluster.lab(), &[VIP.parse().unwrap()]).unwrap());
    let all = STEPS.map(|(name, _)| name).join(",") + "," + PURGE;
    for name in env::var("SFHA_STEPS").unwrap_or(all).split(',') {
        match STEPS.iter().find(|(it, _)| *it == name) {
            Some((_, play)) => life.step(name, play),
            None if name == PURGE => life.is_purged_and_rebooted(),
            None => panic!("there is no step \"{name}\""),
        }
    }
}

/// Both servers have Debian 13: the status would warn of an older Docker. Its dhcpcd must not take the search for a VIP for a conflict.
fn machines_with_a_protected_docker() -> Life {
    let system = machine_system(Trixie, env!("CARGO_TARGET_TMPDIR").as_ref()).unwrap();
    let options = LabOptions::unique("docker").of_machines(vec![system; 3]);
    let cluster = Cluster::on(Lab::up(&options.switched_off()).unwrap());
    at_once(cluster.lab().nodes(), |node| {
        node.boot().unwrap();
        install(node, &package().unwrap());
        if node.index() < 2 {
            run(node, "systemctl enable --now docker");
        }
    });
    let life = Life::of_an_owner(cluster, Life::gets_a_share);
    run(life.cluster.node(1), "! journalctl --identifier dhcpcd | grep claims");
    life
}

/// `SFHA_LAB` plays the steps in a lab that `SFHA_KEEP` has kept.
#[test]
#[ignore = "needs the lab"]
fn docker_itself_lives_through_reboots_its_upgrade_and_a_purge() {
    let mut life = kept().unwrap_or_else(machines_with_a_protected_docker);
    life.services = &["docker"];
    life.step("it is protected", |_| {});
    let all = running(life.holder());
    life.step("a reboot of the holder", Life::reboots_its_holder);
    life.step("an upgrade of Docker", |life| {
        at_once(life.servers(), |node| drop(run(node, "dpkg --install /root/docker/*.deb")));
    });
    assert_eq!(running(life.holder()), all);
    let starts = || run(life.witness(), "cat /share/starts").lines().count();
    let before = starts();
    life.step("a power cut", Life::loses_the_power_of_its_holder);
    assert_eq!(starts(), before + 1);

    println!("== {PURGE}");
    let holder = life.holder();
    run(holder, "dpkg --purge sfha");
    shut_down(holder);
    holder.boot().unwrap();
    super::is_clean(holder);
    assert_eq!((running(holder), running(life.other(holder))), (all, String::new()));
}

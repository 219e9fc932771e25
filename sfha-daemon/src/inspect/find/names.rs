//! What the name of a unit or a folder says about it.

use std::collections::BTreeSet;

/// Units that each node needs for itself. `*` stands for any end.
const OF_THE_SYSTEM: &str = "
    accounts-daemon acpid anacron atd auditd autofs console-getty container-getty cron crond dbus* fwupd gdm* getty haveged
    irqbalance lightdm packagekit polkit rasdaemon rng* rsyslog rtkit-daemon sddm serial-getty snapd syslog-ng systemd-*
    thermald tuned udisks2 unattended-upgrades upower user uuidd watchdog*

    ModemManager NetworkManager* avahi-daemon bluetooth chrony* connman crowdsec* dhclient dhcpcd fail2ban firewalld ifup iwd
    lldpd networkd-dispatcher networking nscd nslcd ntp* openntpd ovs* ssh sshd sssd* tailscaled wpa_supplicant zerotier-one

    blkmapd ceph-* dm-event glusterd gssproxy iscsid lvm2-* mdmonitor multipathd nfs-* nfsdcld rpc-* rpcbind smartd
    smartmontools zfs-*

    containerd docker k3s* kubelet libvirtd lxc-* lxcfs podman pve* qmeventd snap.docker.* spiceproxy virtlockd virtlogd

    amazon-ssm-agent cloud-* google-* hv-* open-vm-tools qemu-guest-agent vgauth vmtoolsd walinuxagent

    collectd munin-node nagios-nrpe-server netdata node_exporter prometheus-node-exporter puppet salt-minion snmpd telegraf
    zabbix-agent*

    corosync* keepalived ocf-monitor:* ocf:* pacemaker pcsd sbd sfha sfha-*";

/// Folders that say nothing about the project in them.
const PLAIN_FOLDERS: [&str; 5] = ["compose", "current", "deploy", "docker", "docker-compose"];

/// Leaves room for a number, and for the names of a VIP and a check.
const MAX_CHARACTERS: usize = 40;

pub fn is_of_system(unit: &str) -> bool {
    let stem = unit.trim_end_matches(".service").split('@').next().unwrap_or_default();
    OF_THE_SYSTEM
        .split_whitespace()
        .any(|it| it.strip_suffix('*').map_or(it == stem, |start| stem.starts_with(start)))
}

/// Whether a folder is hidden, or the original that a volume has replaced.
pub fn is_put_aside(folder: &str) -> bool {
    folder.contains("/.") || folder.contains(".sfha-")
}

/// A valid and free name for a unit as `service.add` takes it.
pub fn propose(unit: &str, taken: &BTreeSet<String>) -> String {
    let wanted = match unit.split_once(':') {
        Some(("compose", folder)) => {
            folder.rsplit('/').find(|it| !PLAIN_FOLDERS.contains(it)).unwrap_or_default()
        }
        Some((database, instance)) if instance == "default" || instance.ends_with("/main") => database,
        _ => unit.trim_end_matches(".service"),
    };
    let wanted: String = wanted.chars().take(MAX_CHARACTERS).collect();
    let words: Vec<&str> =
        wanted.split(|c: char| !c.is_ascii_alphanumeric()).filter(|it| !it.is_empty()).collect();
    let stem = if words.is_empty() { "app".to_owned() } else { words.join("-").to_lowercase() };
    let numbered = (2..=taken.len() + 1).map(|number| format!("{stem}-{number}"));
    [stem.clone()].into_iter().chain(numbered).find(|it| !taken.contains(it)).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_units_of_the_system_are_left_out() {
        let stems =
            "ssh getty@tty1 systemd-logind sfha-wg docker docker-registry nginx cronicle user@0 users";
        let offered: Vec<_> = stems.split(' ').filter(|it| !is_of_system(&format!("{it}.service"))).collect();
        assert_eq!(offered, ["docker-registry", "nginx", "cronicle", "users"]);
    }

    #[test]
    fn a_proposed_name_is_valid_and_free() {
        for (unit, name) in [
            ("compose:/srv/_My Shop/docker", "my-shop"),
            ("compose:/srv/日本", "app"),
            ("postgresql:15/main", "postgresql"),
            ("redis:cache", "redis-cache"),
            ("openvpn@office.service", "openvpn-office"),
            ("web.service", "web-3"),
        ] {
            assert_eq!(propose(unit, &["web".into(), "web-2".into()].into()), name);
        }
    }
}

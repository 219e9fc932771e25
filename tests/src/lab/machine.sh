#!/bin/sh
# machine.sh ROOT: turns a Debian that mmdebstrap has unpacked into the system of an emulated machine.
set -eu
root=$1
cd "$root"

echo '/dev/vda / ext4 errors=remount-ro 0 1' >etc/fstab
printf '127.0.0.1 localhost\n::1 localhost\n' >etc/hosts
rm -f etc/hostname var/lib/man-db/auto-update var/lib/dbus/machine-id
: >etc/machine-id
: >etc/resolv.conf
mkdir -p var/log/journal etc/systemd/system.conf.d etc/systemd/network
printf '[Manager]\nDefaultEnvironment=SFHA_NO_PUBLIC_PROVIDERS=1\n' >etc/systemd/system.conf.d/lab.conf

# A small first file system boots much sooner.
printf 'MODULES=list\nBUSYBOX=n\n' >etc/initramfs-tools/conf.d/lab
printf '%s\n' virtio_pci virtio_blk virtio_console ext4 crc32c_generic >>etc/initramfs-tools/modules
chroot . update-initramfs -u

# Each of the three managers gets eth0 by DHCP. As after Debian's installer, only ifupdown is enabled.
printf 'auto lo eth0\niface lo inet loopback\niface eth0 inet dhcp\n' >etc/network/interfaces
printf '[Match]\nName=eth0\n[Network]\nDHCP=ipv4\n' >etc/systemd/network/eth0.network
systemctl --root=. --quiet disable NetworkManager NetworkManager-wait-online docker.service docker.socket containerd postgresql \
	nfs-server nfs-blkmap nfs-client.target rpcbind.service rpcbind.socket

# The lab's shell only answers on a serial port, from the start of the boot to the end of the shutdown.
systemctl --root=. --quiet disable ssh
systemctl --root=. --quiet mask apt-daily.timer apt-daily-upgrade.timer
chroot . passwd --quiet --delete root
cat >etc/ssh/lab.conf <<'END'
PermitRootLogin yes
PermitEmptyPasswords yes
MaxSessions 100
LoginGraceTime 0
LogLevel QUIET
SetEnv LANG=C.UTF-8
END
cat >etc/systemd/system/lab.service <<'END'
[Unit]
DefaultDependencies=no
After=systemd-udev-trigger.service
[Service]
ExecStart=sh -c 'until test -e /dev/virtio-ports/lab; do sleep 0.1; done; mkdir -p /run/sshd; exec /usr/sbin/sshd -i -f /etc/ssh/lab.conf <>/dev/virtio-ports/lab >&0'
OOMScoreAdjust=-1000
[Install]
WantedBy=sysinit.target
END
systemctl --root=. --quiet enable lab.service

# For upgrades of systemd and Docker. Without lists, apt is quick.
mkdir root/systemd root/docker
(cd root/docker && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get download -qq -o APT::Sandbox::User=root docker.io containerd runc)
(cd root/systemd && APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get download -qq -o APT::Sandbox::User=root systemd libsystemd-shared udev)
rm -rf var/lib/apt/lists/* var/cache/apt/archives/*.deb var/cache/apt/*.bin

# rpm.sh fills the build root from the .deb, and adds the scripts and the list of files.
Name: sfha
Version: %{sfha_version}
Release: 1.el9
Summary: High availability for a handful of servers, over an encrypted mesh
License: MIT OR Apache-2.0
# The programs were linked on Debian, whose names of libraries need not be those of this system.
AutoReqProv: no
Requires: ca-certificates, corosync >= 3.1.1, corosynclib >= 3.1.1, dbus, glibc >= 2.34, libgcc, systemd >= 247
Recommends: nftables
Suggests: corosync-qdevice, wireguard-tools

%description
Joins two or more servers into one cluster: a WireGuard mesh, Corosync for
quorum, floating IP addresses and services that run on one node each, and
fencing. Installing it enables and starts nothing.

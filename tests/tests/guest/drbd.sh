#!/bin/sh
# drbd.sh NUMBER LINES: gives node 1 or 2 the DRBD resource `data`, with these
# lines in it, and its /dev/drbd0. To be run at each boot.
#
# They share a kernel, whose DRBD knows no namespaces. So each side has a name
# and a device number of its own, and both talk over the guest's loopback.
set -eu
own=$1

side() {
	echo "on node$1 { device minor $1; disk /dev/ram$1; meta-disk internal; address 127.0.0.1:770$1; }"
}
cat >/etc/drbd.conf <<END
global { usage-count no; disable-ip-verification; }
resource data$own {
	net { ping-timeout 50; }
	$2
	$(side 1)
	$(side 2)
}
END
mknod "/dev/ram$own" b 1 "$own"
mknod /dev/drbd0 b 147 "$own"

if [ ! -d /root/real ]; then
	mkdir /root/real
	mv /usr/sbin/drbdadm /root/real/
	cat >/usr/sbin/drbdadm <<END
#!/bin/bash
exec nsenter --net=/root/guest-network /root/real/drbdadm "\${@/#data*/data$own}"
END
	chmod 755 /usr/sbin/drbdadm
	drbdadm create-md --force data
fi
drbdadm up data

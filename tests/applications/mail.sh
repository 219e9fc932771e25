#!/bin/sh
# Exim as mail.test, with TLS on ports 465 and 587. It requires a login, and keeps each mail in its queue.
set -eu
cd /etc/exim4
new_key='-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
# shellcheck disable=SC2086 # several options
{
	openssl req -x509 $new_key -subj /CN=authority -keyout ca.key -out ca.crt
	openssl req -x509 $new_key -subj /CN=mail.test -keyout mail.key -out mail.crt -CA ca.crt -CAkey ca.key \
		-addext subjectAltName=DNS:mail.test -addext basicConstraints=CA:FALSE
}
chmod 644 mail.key
cat >exim4.conf <<'END'
primary_hostname = mail.test
daemon_smtp_ports = 465 : 587
tls_on_connect_ports = 465
tls_certificate = /etc/exim4/mail.crt
tls_privatekey = /etc/exim4/mail.key
acl_smtp_rcpt = recipient
auth_advertise_hosts = ${if def:tls_in_cipher {*}{}}
queue_only
keep_environment =
begin acl
recipient:
  accept authenticated = *
    local_parts = you
begin authenticators
PLAIN:
  driver = plaintext
  server_condition = ${if eq{$auth2 $auth3}{me@home.test hunter2/}}
END
systemd-run --unit mail exim4 -bdf

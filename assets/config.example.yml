# /etc/sfha/config.yml: settings of this node and its cluster.
#
# `sfha init` and `sfha join` create this file.
#
# Shared by all nodes: cluster.failback, corosync, vips, services,
# health_checks, constraints and stonith. Edit them on any node, then run:
#
#     sfha config-check         check the file
#     sfha reload --dry-run     show what would change
#     sfha reload               apply the changes on all nodes
#
# sfha updates this file after changes made elsewhere, for example by
# `sfha vip add`. It keeps your comments and layout.
#
# Durations: 500ms, 20s, 5m, 1h 30m. A number without a unit is in seconds, and
# in milliseconds for keys that end in _ms.

cluster:
  # The same on every node. Letters, digits, "-", "_" and ".".
  name: prod
  # true: a node that returns becomes leader again and takes back the resources
  # that prefer it.
  failback: true
  # Keys of the original sfha. They are accepted, but have no effect.
  # quorum_required: true
  # failover_delay_ms: 3000
  # poll_interval_ms: 2000

node:
  # Unique in the cluster.
  name: node1
  # The node with the highest priority leads and takes over first. VIPs only
  # return to a node with `prefer`.
  priority: 100

mesh:
  # An encrypted WireGuard mesh between the nodes (interface wg-sfha). Its
  # settings are in /etc/sfha/mesh.yml.
  enabled: true
  # Mesh addresses and VIPs in the mesh can only be reached through it, and
  # its peers reach nothing else on this node. Needs the package nftables.
  isolated: true

# Quorum device: an extra vote for a cluster with an even number of nodes, from a
# machine outside the cluster with corosync-qnetd. `sfha qdevice setup HOST`
# writes this entry and creates the certificates for TLS. Every node needs
# corosync-qdevice.
# corosync:
#   qdevice:
#     model: net
#     host: qnetd.example.com
#     port: 5403
#     # Which side of a split gets the vote:
#     # ffsplit: the larger one; if both are equal, the one with the lowest id
#     # lms: the last node that reaches the device
#     algorithm: ffsplit
#     # off, on (used if the device supports it) or required
#     tls: required

# Floating IP addresses. Each is active on one node at a time.
vips:
  - name: web
    ip: 192.168.1.100
    # Prefix length. Can also be part of the address: ip: 192.168.1.100/24
    cidr: 24
    # Default: the interface whose network contains the address.
    interface: eth0
    # Preferred nodes, best first. The others follow by priority.
    prefer: [node1, node2]
    # The VIP never goes to another node.
    # only: [node1, node2]
    # The VIP leaves a node where its interface or one of these has no link,
    # track: [eth1]
    # or where this gateway does not answer; auto: that of the default route.
    # gateway: 192.168.1.1
    # A check on every node. When it fails, only this VIP moves. The keys are those
    # of a service's healthcheck.
    # check: {type: http, url: "http://127.0.0.1/"}
    # If no node passes: move (the VIP stays where it is) or nowhere (inactive).
    # when_unhealthy: move
    # Routes that the VIP's node has, with the VIP as source address, as for "ip route".
    # routes: [default]
    # Shown as eth0:web by ifconfig.
    # label: web
    # Programs can bind to the VIP on the other nodes, too.
    # nonlocal_bind: false
    # What sends clients to the holder: lan, bgp, dns, or a provider such as hetzner-cloud.
    # via: lan
    # Settings of the provider for this VIP alone.
    # via_options: {}
    # With `via: dns`, a name instead of `ip`.
    # record: www.example.org

# How to reach the providers that VIPs name in `via`.
# providers:
#   hetzner-cloud: {token_file: /etc/sfha/hetzner-cloud.token, servers: {node1: 101, node2: 102}}

# systemd units. Each runs on one node at a time.
services:
  - name: nginx
    # systemd, compose, or ocf for an agent of the package resource-agents
    type: systemd
    # Only for ocf, instead of unit.
    # agent: heartbeat:Filesystem
    # parameters: {device: /dev/vg/data, directory: /srv, fstype: ext4}
    # Only for compose, instead of unit.
    # folder: /srv/wiki
    # Only for compose: each node has its own volumes, and that is meant.
    # local_data: true
    # exclude: [/mnt/media]
    # Default: the name of the service. ".service" can be omitted.
    unit: nginx.service
    # A unit that runs on all other nodes. Not for the replica of a database:
    # sfha does not know what it has received.
    # standby_unit: nginx-standby.service
    # For a database instead: the unit runs on all its nodes, each with a copy.
    # The driver is postgresql, redis, or the path of a program.
    # replicas:
    #   driver: postgresql
    #   source: node1
    #   min_copies: 1
    #   max_lag: 5s
    #   async: [node3]
    # With the driver volume, the unit runs on one node, and its files follow it:
    #   folders: [/var/www]
    #   size: 2G
    #   auto_grow: true
    #   interval: 1s
    #   verify_interval: 24h
    prefer: [node1]
    # true: after repeated failures the service moves to another node, together
    # with its colocated resources. false: failures are only reported.
    critical: true
    # Restarts on the same node before it moves.
    restarts: 2
    # Same as restarts: 1 (original sfha)
    # restart_service: true
    # Older failures no longer count.
    failure_expiry: 10m
    # failure_expiry_ms: 600000
    # A start that takes longer has failed.
    start_timeout: 30s
    # start_timeout_ms: 30000
    # If stopping takes longer, the processes are killed.
    stop_timeout: 20s
    # stop_timeout_ms: 20000
    # Longest time that it runs on a node that is cut off from the cluster. It is
    # killed then, and another node can start it.
    cut_off_timeout: 1500ms
    # cut_off_timeout_ms: 1500
    # If the unit is started by hand on another node: stop it, or report it.
    elsewhere: stop
    # The VIP or service, or a list of them, that it goes with: it runs on the
    # same node, starts after it and stops before it.
    with: web
    healthcheck:
      # http, tcp, systemd or program
      type: http
      url: http://127.0.0.1/health
      # Expected HTTP status. Default: any from 200 to 399.
      status: 200
      # Text that the response must contain.
      body: ok
      # https: trusted certificates, instead of the system's
      # ca_file: /etc/ssl/certs/own-ca.pem
      # tcp: HOST:PORT; systemd: a unit; http: same as url (original sfha)
      # target: 127.0.0.1:80
      # For a program: full path and arguments. Exit status 0 means healthy.
      # command: [/usr/local/bin/check, --quick]
      # User that runs it. Default: root.
      # user: nobody
      interval: 5s
      # interval_ms: 5000
      timeout: 2s
      # timeout_ms: 2000
      failures_before_unhealthy: 3
      successes_before_healthy: 2
      # Failures do not count for this long after a start.
      start_grace: 10s
      # start_grace_ms: 10000
  - {name: cache, critical: true, restarts: 2}
  - {name: reports, critical: true, restarts: 2}

# Health checks of the nodes. They run on every node.
health_checks:
  - name: ssh
    type: tcp
    target: 127.0.0.1:22
    interval: 10
    # interval_ms: 10000
    timeout: 5
    # timeout_ms: 5000
    failures_before_unhealthy: 3
    successes_before_healthy: 2
    # start_grace: 0s
    # start_grace_ms: 0
    # true: a node that fails the check releases its resources if a better node
    # is available.
    critical: false
    # Unit to restart once when the check fails.
    restart_service: ssh.service
  - name: page
    type: http
    url: https://127.0.0.1/
    status: 200
    body: welcome
    ca_file: /etc/ssl/certs/own-ca.pem
    # Another check of this service. It only runs on the service's node.
    service: nginx
  - name: disk
    type: program
    command: [/usr/local/bin/check-disk, /srv]
    critical: true
    # Only this VIP moves when the check fails.
    # vip: web

# Which VIPs and services run together, and which do not.
constraints:
  # On one node. They start in this order and stop in reverse.
  - group: [cache, reports]
    # false: in any order
    ordered: true
  # On different nodes. If there are not enough, one of them waits.
  - apart: [nginx, reports]
    # false: they then run on the same node.
    strict: true
  # A single rule: reports starts after web is active, and stops before it.
  - type: order
    first: web
    then: reports
    # With type: colocation, this one only runs where the other one is:
    # resource: reports
    # with: web

# Fencing: a lost node is switched off before its resources are taken over.
# Secrets are in separate files, which every node needs.
stonith:
  enabled: false
  # true: log what would be done, but switch nothing off.
  dry_run: false
  # proxmox, webhook, watchdog, the name of an agent, or fence_agents (all
  # agents, sorted by name)
  provider: proxmox
  # Several providers, in the order in which they are tried. Replaces provider.
  # Devices in inner brackets must all succeed: [[strip-a, strip-b], watchdog]
  # levels: [proxmox, ipmi, watchdog]
  proxmox:
    api_url: https://192.168.1.10:8006
    # Several hosts. If one is unreachable, the next one is used.
    # api_urls: ["https://192.168.1.10:8006", "https://192.168.1.11:8006"]
    token_id: sfha@pve!fence
    # File with the token's secret. Only root may have access.
    token_secret_file: /etc/sfha/proxmox.secret
    # The secret itself, for this node only. sfha copies it to the file above.
    # token_secret: ""
    # Check the server's certificate with the system's authorities, those in
    # ca_file, or its SHA-256 fingerprint.
    verify_ssl: true
    # ca_file: /etc/sfha/proxmox-ca.pem
    # fingerprint: "AA:BB:…"
    # Several hosts: ["AA:BB:…", "CC:DD:…"]
    pve_node: pve
  # webhook:
  #   fence_url: https://api.example.com/fence/{{node}}
  #   unfence_url: https://api.example.com/unfence/{{node}}
  #   status_url: https://api.example.com/status/{{node}}
  #   # Where a JSON answer contains the state, and which words mean on and off.
  #   # Common answers are understood without these.
  #   status_path: server.status
  #   on_values: [running]
  #   off_values: [stopped]
  #   method: POST
  #   headers:
  #     Content-Type: application/json
  #   # File with secret headers, one "Name: value" per line. Only root may have
  #   # access.
  #   headers_file: /etc/sfha/webhook.secret
  #   body_template: '{"node": "{{node}}", "action": "{{action}}"}'
  #   timeout: 30
  #   verify_ssl: true
  #   ca_file: /etc/sfha/webhook-ca.pem
  #   # Without status_url: a successful response from fence_url proves that the
  #   # node is off.
  #   answer_is_proof: false
  # Programs of Debian's package fence-agents. Choose any name for each.
  fence_agents:
    ipmi:
      agent: fence_ipmilan
      # Options without secrets. To list them: fence_ipmilan -o metadata
      options:
        lanplus: 1
        method: onoff
      # File with secret options, one name=value per line. Only root may have
      # access.
      options_file: /etc/sfha/ipmi.secret
  # The watchdog resets a node that has failed or lost quorum.
  watchdog:
    device: /dev/watchdog
    timeout: 15s
  nodes:
    node1:
      # lxc or qemu
      type: qemu
      vmid: 210
      # Agents and webhook: the node's outlet, and other options of this node.
      # plug: 3
      options:
        ip: 192.168.1.21
      # Options of a single agent, instead of those above.
      # agents: {ipmi: {ip: 192.168.1.21}}
    node2:
      type: qemu
      vmid: 211
      # Replaces the levels above for this node.
      levels: [proxmox, watchdog]
  safety:
    # Original sfha; no effect.
    require_quorum: true
    # Minimum time between two automatic fencings of the same node.
    min_delay_between_fence: 60
    # Maximum number of automatic fencings in five minutes.
    max_fences_per_5min: 2
    # After a start, other nodes have this long to appear.
    startup_grace_period: 120
    # Time between the loss of a node and its fencing. By default it only applies
    # to a node that may return by itself.
    # fence_delay_on_node_left: 10s
    # Two nodes: the one with fewer resources waits this much longer.
    head_start: 10s
    # Attempts per level, and the pause between them.
    attempts: 2
    retry_delay: 2s
    # Pause after all levels have failed.
    # It doubles each time, up to backoff_max.
    backoff: 10s
    backoff_max: 5m
    # Timeout of each call to a device.
    call_timeout: 30s
    # After the call, the node must be reported as off within this time.
    verify_timeout: 20s
    # Interval between two status queries.
    verify_interval: 1s
    # Added to a node's watchdog timeout before others take over.
    watchdog_margin: 5s
    # true: switch a node on again after it was fenced.
    power_on: false
  # If a resource cannot be stopped: fence its node (fence), only if it is a
  # critical service (fence-critical), or keep trying to stop it (wait).
  on_stop_failure: fence-critical
  # Interval between two tests of all levels. A test switches nothing off. 0: no
  # tests.
  test_interval: 1h

logging:
  # error, warn, info, debug or trace. Read when sfhad starts.
  level: info
  # true: record all decisions in /var/lib/sfha/record, for `sfhad replay`. At
  # most 64 MiB; the oldest are deleted first. Read when sfhad starts.
  record: false

# Users, and groups ("@NAME"), that may use sfha on this node. root always may.
# Read when sfhad starts and on reload.
access:
  # May see the status. Default: members of the group sfha.
  read: [alice, "@monitoring"]
  # May also fail over, switch standby and maintenance, and clean up services.
  operate: ["@on-call"]
  # May also change the cluster. This amounts to root on every node: these users
  # can have any program run there. Default: root only.
  # write: ["@operators"]

# One message when an incident begins, and one when it is over. This section is
# the same on all nodes. Make sure that only root can read these URLs.
# alerts:
#   language: en
#   targets:
#     phone: ntfy+https://ntfy.sh/TOPIC

# Prometheus metrics of this node, at /metrics, on an address with port or on a
# Unix socket given by its path. Off by default.
metrics:
  listen: 127.0.0.1:9777

# Programs and URLs that are called after events. They get the event as JSON.
# If several nodes see the same event, one of them runs the hook.
hooks:
  - name: tell-us
    # Kinds of events (see the documentation), or all.
    on: [node-lost, vip-moved, quorum-lost]
    # Full path and arguments. There is no shell.
    program: [/usr/local/bin/tell-us, --quick]
    # User that runs it. Default: root.
    # user: nobody
    # Timeout of each attempt.
    timeout: 10s
    # Further attempts after a failure.
    retries: 6
    # true: run on every node that sees the event.
    everywhere: false
  - name: chat
    on: all
    # If the URL is secret, make sure that only root can read this file.
    webhook: https://chat.example.com/hooks/sfha
    # File with further headers, one "Name: value" per line. Only root may have
    # access.
    headers_file: /etc/sfha/chat.headers
    # ca_file: /etc/ssl/certs/own-ca.pem

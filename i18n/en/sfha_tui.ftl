# Texts of sfha. French is the source: add there first.

## Numbers, sizes, times

format-percent = { $n }%
format-millis = { $n } ms
format-seconds = { $n } s
format-age-s = { $s } s
format-age-m = { $m }m { $s }s
format-age-h = { $h }h { $m }m
format-age-d = { $d }d { $h }h
format-days = { $n ->
        [one] { $n } day
       *[other] { $n } days
    }
format-hours = { $n ->
        [one] { $n } hour
       *[other] { $n } hours
    }
format-minutes = { $n ->
        [one] { $n } minute
       *[other] { $n } minutes
    }
format-b = { $n } B
format-kb = { $n } kB
format-mb = { $n } MB
format-gb = { $n } GB
format-tb = { $n } TB
format-b-s = { $n } B/s
format-kb-s = { $n } kB/s
format-mb-s = { $n } MB/s
format-gb-s = { $n } GB/s
format-date-time = { $date } { $time }
format-in = { $at }, in { $left }
format-past = { $at }, past

## States

node-online = online
node-offline = offline
node-unknown = unknown
node-no-daemon = no daemon
node-standby = standby
role-leader = leader
role-witness = witness
role-server = server
role-here = this node
vip-active = active
vip-acquiring = acquiring
vip-releasing = releasing
vip-waiting = waiting
vip-stopped = stopped
vip-failed = failed
vip-conflict = conflict
vip-unknown = unknown
peer-connected = connected
peer-stale = no reply
peer-never = never seen
peer-foreign = { $name } (not in the cluster)
service-active = active
service-degraded = degraded
service-starting = starting
service-stopping = stopping
service-being-started = starting
service-being-stopped = stopping
service-being-retried = being tried again
service-stopped = stopped
service-stopped-by-operator = kept stopped
service-failed = failed
service-unknown = unknown
service-elsewhere = running outside sfha on { $names }
service-container = { $problem ->
        [restarting] container { $name } is restarting
        [failed] container { $name } has ended with an error
        [not-started] container { $name } does not start
        [stopped] container { $name } was stopped outside sfha
        [removed] container { $name } was removed outside sfha
        [docker-stopped] container { $name } was stopped with Docker
        [not-in-project] container { $name } would not start after a move
        [waiting] container { $name } waits for another container
        [no-data] container { $name } lacks its files
        [no-image] container { $name } waits for the image that last wrote its files
        [writes-outside] container { $name } writes to a folder that is not replicated; run “sfha protect” on its node
       *[unhealthy] container { $name } is unhealthy
    }
service-containers-stopped = to start it, use Docker or “sfha service restart { $name }”
service-containers-docker-stopped = to start it again, run “systemctl start docker” on its node, after any maintenance
service-containers-not-in-project = put its COMPOSE_PROFILES or COMPOSE_FILE into the project's .env and restart the service, or remove the container
service-containers-no-image = sfha is trying to fetch it; if no node or registry has it, load the image that “sfha service logs { $name }” names, or restore a snapshot of another version
service-containers-removed = to bring it back, use Compose; if the project is gone for good, run “sfha service remove { $name }”
project-no-symlink = this path has to be a symbolic link to
project-data-elsewhere = this folder is not replicated; sfha service set --local-data starts without its files, which are on
project-no-docker = Docker does not answer
project-no-compose = cannot run Compose
project-unreadable = Compose cannot read the project; in its folder, run
project-timed-out = timed out
project-old-cgroups = Compose projects need version 2 of the control groups
project-name-taken = another project has the same name
project-nothing-runs = no container of the project runs
project-escaped = runs outside of its slice, where sfha could not end it
project-not-mounted = Docker's volume does not have the replicated files; check data-root in /etc/docker/daemon.json, then start the service again
project-damaged-approval = the record of the project's approved version is damaged; check the Compose files, then delete this record
project-damaged-record = the record of the project's images is damaged; check that this node has the newest images, then delete this record
project-no-cgroup = cannot write to the project's control group
service-exit-reason = “{ $reason }” on { $node }
health-good = OK
health-bad = failing
health-none = pending
health-unchecked = no check
health-idle = suspended
probe-http = HTTP
probe-tcp = TCP
probe-systemd = systemd
probe-program = program
probe-ocf = OCF agent
check-timed-out = timed out
check-refused = connection refused
check-unreachable = unreachable
check-name = name not found
check-target = invalid target (expected HOST:PORT)
check-url = invalid URL
check-answer = malformed response
check-certificate = certificate rejected
check-ca-file = cannot read the CA file
check-body = expected text not found in the response
check-status = HTTP status { $status }
check-exit = exit code { $code }
check-killed = program killed
check-program = cannot run the program
check-user = no such user
check-systemd = systemd is not responding
check-unit = unit { $state }
token-open = valid
token-redeemed = used
token-expired = expired
phase-unconfigured = This node is not in a cluster.
phase-disconnected = Corosync is not responding on this node.
phase-synchronising = The members are synchronising.
phase-inquorate = No quorum.
phase-operational = In service.
phase-leaving = The daemon is stopping and releasing its resources.
backend-kernel = kernel
backend-userspace = userspace
path-direct = direct
path-relay = via { $node }
endpoint-unresolved = its endpoint's host name does not resolve
endpoint-unreachable = none of its known endpoints respond
endpoint-unknown = it has no known endpoint and must connect first
peer-not-direct = No direct connection to { $node }: { $problem }.
peer-loses = { $node }: { $share } of probes are lost.
step-daemon = Starting the daemon
step-checking = Checking prerequisites
step-keys = Creating keys
step-interface = Bringing up wg-sfha
step-contacting = Connecting to the cluster
step-admission = Waiting for the members to admit this node
step-files = Writing the configuration
step-corosync = Starting Corosync
step-membership = Waiting for quorum and cluster state
step-key-prepare = Announcing the new key
step-key-commit = Switching to the new key
step-key-cleanup = Removing the old key
step-of-node = { $node }: { $step }
step-other = Next step

## Is all well?

all-well = All OK: { $nodes ->
        [one] { $nodes } node
       *[other] { $nodes } nodes
    } online, { $vips ->
        [0] no VIPs
        [one] { $vips } VIP active
       *[other] { $vips } VIPs active
    }.
concern-no-quorum = No quorum: { $votes ->
        [0] no votes
        [one] { $votes } vote
       *[other] { $votes } votes
    } present (minimum { $needed }).
concern-no-leader = No leader.
concern-maintenance = Maintenance: failovers, starts and stops are suspended.
concern-maintenance-until = Maintenance (ends { $at }): failovers, starts and stops are suspended.
concern-maintained = In maintenance, without failover: { $names }.
concern-missing-tie = { $kind ->
        [container] { $name } needs the container { $shared }, and does not start and stop with { $other }.
        [folder] { $name } uses { $shared }, which only follows { $other }.
       *[network] { $name } and { $other } share the Docker network { $shared }, and a move would separate them.
    } To keep them together: sfha service set { $name } --with { $with }
concern-stopped = { $name } was stopped by an operator. To start it: { $command }
concern-versions = Nodes run different versions of sfha: { $nodes }.
concern-offline = { $count ->
        [one] { $count } node offline: { $names }.
       *[other] { $count } nodes offline: { $names }.
    }
concern-unreachable = This node cannot reach { $names }.
concern-left-ring = Messages are lost: this node has left the ring and retries. Check the MTU.
concern-stepped-out = { $node } stays out of the ring: its path to { $names } loses or delays packets.
concern-too-old = sfha is too old on { $names }: the other nodes take nothing over. Stop it there, upgrade it, and start it again.
concern-cloned = Two machines are running as { $node }. Switch the clone off.
concern-outdated = Nodes unknown to this one have quorum. If it was restored from a snapshot, it must join again.
concern-alone-in-conflict = No service will start. If this server was restored from a snapshot, its cluster may still be running.
concern-disk-failed = Cannot write the cluster state on { $names }: disk full or read-only.
concern-disk-full = Disk full on { $names }.
concern-drill-failed = { $name } has failed a drill on { $node }. Fix the cause, then run: { $command }
concern-uncovered = { $count ->
        [one] { $count } container answers at the VIP { $vips }, and would stay on { $node }: { $names }. Protect it, or give it the label sfha.stays=true.
       *[other] { $count } containers answer at the VIP { $vips }, and would stay on { $node }: { $names }. Protect them, or give them the label sfha.stays=true.
    }
concern-only-node = If { $node } fails, no other node can run { $names }.
concern-only-relay = If { $node } fails, { $names } lose their only relay.
concern-needs-line = { $node } needs the Internet to reach { $other }. Allow WireGuard on their LAN.
concern-narrow = Large packets from { $node } to { $other } are lost. Run: { $command }
concern-too-narrow = Packets over { $mtu } bytes from { $node } to { $other } are lost: repair the path.
concern-disk-stalled = The disk of { $names } is not responding.
concern-cut-off = This node serves nothing. The resources may be active on the others.
concern-serves-by-lease = This node keeps its resources while a majority still answers it.
concern-no-daemon = The sfhad daemon is not responding on { $names }.
concern-only-server = { $node } is the only server, and a witness cannot take over. To add another: { $command }
concern-standby = In standby: { $names }.
concern-device = Qdevice { $host } is not voting for { $nodes }: { $why }.
advice-one-node = Only one node: if it fails, nothing takes over.
advice-last-node = If one more node fails, everything stops.
advice-two-votes = Two nodes and no third vote: if the link between them fails, both keep the VIPs.
    To prevent it: sfha qdevice setup HOST
advice-even-votes = { $count } nodes: if the network splits them into two halves, both halves stop.
    To prevent it: sfha qdevice setup HOST
advice-site-quorum = If site { $site } is lost, everything stops: too few votes are left.
    To prevent it, spread the votes over three sites (nodes or a qdevice).
advice-site-relay = If site { $site } is lost, everything stops: it relays between the others.
advice-site-resource = If site { $site } is lost, too few nodes are left for { $names }.
advice-site-fencing = If site { $site } is lost, { $names } cannot be fenced: no takeover.
advice-sites = The round trips suggest { $count } sites: { $sites }.
    To name them: sfha node set NODE --site NAME
advice-latency = { $node } and { $other } are too far apart for the profile { $profile } (round trip: { $time }).
advice-device-far = Qdevice { $host } is too far for the profile { $profile } (round trip: { $time }).
latency-change = To prevent false failovers: sfha profile { $profile }
latency-change-device = Run: sfha qdevice remove; sfha profile { $profile }; sfha qdevice setup HOST
latency-no-profile = No profile is slower. Use a faster line, or a nearer machine.
advice-fencing-gap = One failure can leave the resources of { $names } stopped.
    Details: sfha stonith status
device-no-program = corosync-qdevice is not installed here ({ PACKAGE_MANAGER() } install corosync-qdevice)
device-no-certificate = this node has no certificate for it (sfha qdevice setup HOST)
device-certificate = it refuses the certificate (sfha qdevice setup HOST)
device-refused = it refuses the connection without encryption (sfha qdevice setup HOST)
device-unreachable = no response
device-timed-out = it answers too late (check its line and its load)
device-start-failed = corosync-qdevice does not start (journalctl -u corosync-qdevice)
device-no-vote = it is connected, but has not voted
device-changing = a node is still using the previous qdevice
device-elsewhere = “sfha qdevice status” on these nodes shows why
concern-vip = VIP { $name }: { $state }.
concern-vip-problem = VIP { $name }: { $state } ({ $why }).
concern-vip-lacking = VIP { $name }: { $why } ({ $node }), and no other node is better.
concern-vip-conflict = VIP { $name }: { $holder ->
        [no-value] { $address } is already in use by { $by }; no node will activate it.
       *[other] { $address } is also in use by { $by }; { $holder } is keeping it.
    }
concern-mesh = Mesh: no reply from { $missing } of { $peers } peers.
concern-link = { $name ->
        [mesh] Corosync's mesh link cannot reach { $names }.
        [lan] Corosync's LAN link cannot reach { $names }.
       *[other] Corosync's { $name } link cannot reach { $names }.
    }
concern-service = Service { $name }: { $state }.
concern-service-problem = Service { $name }: { $state } ({ $why }).
concern-health = { $nodes ->
        [no-value] Health check { $name } is failing.
       *[other] Health check { $name } is failing on { $nodes }.
    }
concern-health-pending = Health check { $name } does not pass yet: { $why }.
concern-fencing = Fencing pending: { $names }.
unconfigured = This node is not in a cluster.
unconfigured-next =
    To create a cluster:
      sfha init --cluster NAME --mesh --ip 10.100.0.1/24
    To join one, with a token created by “sfha mesh token”:
      sfha join

## Tables

col-node = NODE
col-id = ID
col-state = STATE
col-address = ADDRESS
col-site = SITE
col-role = ROLE
col-vip = VIP
col-interface = INTERFACE
col-service = SERVICE
col-project = PROJECT
col-container = CONTAINER
col-usage = PORTS AND USAGE
status-no-containers = The containers cannot be listed. { $why }
col-unit = UNIT
col-failures = FAILURES
col-check = CHECK
col-kind = TYPE
col-error = LAST ERROR
col-peer = PEER
col-handshake = HANDSHAKE
col-rx = RECEIVED
col-tx = SENT
col-rtt = LATENCY
col-endpoint = ENDPOINT
col-initiator = CREATED BY
col-used-by = USED BY
col-expires = EXPIRES
no-nodes = No nodes.
no-vips = No VIPs. To add one: sfha vip add NAME IP/CIDR
no-services = No services. To add one: sfha service add NAME UNIT
no-services-yet = No services. Press p to protect one that runs on this node.
no-vips-yet = No VIPs. Press p to protect a service, or w for all actions.
no-health = No health checks.
no-peers = No peers. To invite a node: sfha mesh token
no-peers-yet = No peers. To invite a node: w, “{ wizard-token }”
no-tokens = No tokens. To create one: sfha mesh token
interface-auto = auto

## Facts

fact-cluster = Cluster
fact-quorum = Quorum
survives = Tolerates { $count ->
        [0] no node failure
        [one] { $count } node failure
       *[other] { $count } node failures
    }
survives-site = { $nodes } or the loss of a site
survives-more = Tolerates { $count ->
        [0] no further node failure
        [one] { $count } more node failure
       *[other] { $count } more node failures
    }
safety-no-fencing = without fencing
safety-dry-run = fencing in dry run
safety-levels = { $count ->
        [one] with { $count } fencing level
       *[other] with { $count } fencing levels
    }
safety-needs-quorum = a lease does not suffice until all nodes are back
safety-third-vote = with a third vote
safety-no-third-vote = without a third vote
safety-casting-vote = with a tie-breaker
safety-no-casting-vote = without a tie-breaker
fact-leader = Leader
fact-latency = Latency
fact-detection = Detection
fact-mesh = Mesh
fact-links = Links
fact-fencing = Fencing
fact-interface = Interface
fact-address = Address
fact-key = Public key
fact-auto-remove = Auto-removal
auto-remove-after = after { $time } offline
fact-rotating = Key rotation
rotating-prepare = { $node }: new key to be announced (sfha mesh rotate-keys --node { $node })
rotating-commit = { $node }: new key announced, not in use yet
rotating-cleanup = { $node }: new key in use, old one not removed yet
fact-seen = seen from { $node } (sfhad { $version })
quorum-yes = reached: { $votes } of { $expected } votes (minimum { $needed })
quorum-device-votes = qdevice { $host }: voting for this side
quorum-device-silent = qdevice { $host }: not voting for this side
quorum-device-gone = qdevice { $host }: not responding to this node
quorum-no = not reached: { $votes } of { $expected } votes (minimum { $needed })
quorum-unknown = unknown
latency = round trips of up to { $time } ({ $names })
detection = { $time } ({ $profile } profile), takeover { $delay } later
mesh-summary = { $connected } of { $peers } peers connected
link-summary = { $name ->
        [mesh] mesh
        [lan] LAN
       *[other] { $name }
    } { $connected }/{ $peers }
mesh-up = The mesh is up.
mesh-down = The mesh is down.
mesh-about = { $backend }, MTU { $mtu }
mesh-address = { $address }, UDP port { $port }
fencing-off = off
fencing-on = on
fencing-by = on ({ $provider })

## What is done

done-start = Daemon started.
done-init = Cluster { $cluster } created; { $node } is its first node.
done-join = { $node } joined cluster { $cluster } (id { $id }, { $ip }) in { $time }.
done-site = { $node } is at site { $site }.
done-no-site = { $node } has no site.
done-witness = { $node } is a witness: it votes and relays, but holds no resource.
done-no-witness = { $node } can hold resources.
witness-not-set = { $node } is a member, but not a witness yet. To make it one: sfha node set { $node } --witness
site-not-set = { $node } is a member, but its site was not set.
    To try again: sfha node set { $node } --site { $site }
done-revoked = Token { $id } revoked.
done-vip-added = VIP { $name } ({ $address }) added on all nodes.
done-vip-removed = VIP { $name } removed from all nodes.
done-service-added = Service { $name } ({ $unit }) added to the cluster.
service-runs = { $name } is running on { $node }.
service-runs-unchecked = { $name } is running on { $node }. Its health check has not passed yet.
service-runs-degraded = { $name } has started on { $node }, but { $why }. To see why: sfha service logs { $name }
vip-runs = { $name } is active on { $node }.
start-partly = { $name } only runs in part on { $node }: { $why }.
start-fetching-image = { $name } waits for a container image, which sfha is trying to fetch from another node or from its registry.
start-remedy-logs = To see why: sfha service logs { $name }
start-failed = { $name } is configured, but does not start: { $why }.
start-remedy-vip = { $problem ->
        [no-interface] Choose an address in a network of the nodes, or name the interface.
        [own-address] Choose an address that no node uses.
        [duplicate-address] If sfha is to take this address over, free it on the other machine: the VIP will start.
       *[other] Check the log with “sfha logs”.
    } To remove it: sfha vip remove { $name }
start-remedy-service = { $problem ->
        [no-such-unit] Install { $unit } on every node
        [unit-masked] Unmask { $unit } on every node
       *[other] Fix the cause that “sfha service logs { $name }” shows
    }, then: sfha service cleanup { $name }
moving = Moving: once the new node is ready, the services stop, then start there…
move-waits-for-copy = The copy of { $name } is behind, so the service keeps running while sfha waits, for ten minutes at most. To stop the service and move it now: sfha standby NODE
handing-over = The node is only removed once its services have moved, with all their writes. To cancel: sfha unstandby NODE
moved-from-failed-disk = { $name } has left { $node } as after a failure, so it may lack its last writes. Once that disk works again, { $node } keeps those that reached it: sfha volume list
failover-offline = { $node } is offline. Try again when it is back.
failover-node = { $node } is a node, not a VIP or a service.
failover-node-next = To move to it: sfha failover --to { $node }. To empty it: sfha failover --from { $node }
service-at-boot = systemd no longer starts { $unit } at boot: sfha does, on one node.
service-cut-off = On a node cut off from the cluster, { $name } may be killed, as by a power cut.
service-cleanup = When { $name } is repaired: sfha service cleanup { $name }
remains-processes = Processes of { $unit } still run on { $node }: { $processes }.
remains-active = { $unit } is still active on { $node }.
remains-stopping = The stop command of { $unit } is still running on { $node }.
remains-command-failed = The stop command of { $unit } failed on { $node }: it may still run.
remains-client-killed = { $unit } was killed on { $node }: its container may still run.
remains-agent = The agent of { $name } cannot stop it on { $node }.
remains-unknown = The stop of { $unit } on { $node } cannot be verified.
remains-end = End these processes; sfha then starts { $name } again.
remains-wait = sfha starts { $name } again once that command has succeeded.
remains-confirm = Stop it there by hand, then confirm: sfha service cleanup { $name }
remains-journal = Fix the cause that the journal of { $node } shows; sfha keeps trying.
standby-unit-runs = { $unit } is running on { $nodes }.
standby-unit-behind = Behind, and chosen last for { $name }: { $nodes }.
standby-unit-failed = { $unit }, the standby unit of { $name }, on { $node }: { $why }.
waits = { $time ->
        [none] { $name } is not active yet
       *[other] { $name } starts{ $node ->
            [none] {""}
           *[other] {" "}on { $node }
        } in { $time }
    }
waits-time = starts in { $time }
waits-because = { $begin }: { $why }
waits-node = { $node ->
        [none] a lost node may still run it
       *[other] { $node } may still run it
    }
waits-fencing = { $node ->
        [none] the lost node has to be off first
       *[other] { $node } has to be off first
    }
waits-dependency = { $name } has to be active first
waits-maintenance = nothing starts during maintenance
waits-copy = { $nodes ->
        [none] no copy is known to be in sync
       *[other] it waits for { $nodes } (no other copy is in sync)
    }
waits-copy-ahead = { $node } has newer writes and cannot take over; wait while a volume sends them, or put that node back in service
waits-floor = the data on { $nodes } has gone back in time, and lacks acknowledged writes
waits-record = most nodes have to record its promotion
waits-intact-disks = after the restore of { $nodes }, only the missing nodes know which copy is in sync
waits-probe = { $node } is checking that it does not run there already
waits-agreement = { $node } is waiting for the other nodes to answer
waits-node-record = most nodes have to record that { $node } is back (check their disks if this lasts)
waits-provider = the provider has not accepted the move yet
waits-standby-unit = its standby unit has to stop on { $node } first
waits-promotion = the copies are being compared before the promotion
waits-failure-expiry = its failures on { $node } have to expire first
waits-not-covered = sfha-guard does not cover it there (fencing would shorten the wait)
done-service-cleaned = Failures of { $name } forgotten. It starts unless an operator stopped it.
done-service-removed = Service { $name } removed from the cluster.
done-rotated = { $node } changed its key in { $time }.
done-rotate-step = { $node }: { $step } ({ $time }).
done-standby = { $node } is in standby.
done-standby-here = This node is in standby.
done-standby-empty = { $node } is in standby and holds no resources.
done-standby-left = { $node } is in standby, but still holds: { $names }.
done-standby-unsent = { $node } is in standby, but only this node has the last writes of: { $names }. Do not power it off. See: sfha status
done-standby-maintenance = { $node } is in standby. Its resources stay there until maintenance ends: { $names }.
done-unstandby = { $node } is back in service.
done-unstandby-here = This node is back in service.
done-maintenance-until = Maintenance enabled (ends { $at }).
done-maintenance-on = Maintenance enabled: failovers, starts and stops are suspended.
done-maintenance-off = Maintenance disabled.
done-maintained-on = { $name } is in maintenance: sfha does not start, stop or move it.
done-maintained-off = { $name } is no longer in maintenance.
done-service-stopped = { $name } is stopped.
done-service-stopping = { $name } is being stopped.
done-service-starting = { $name } is being started.
ask-service-stop = Stop { $name }, and all that needs it?
service-not-stopped = { $name } may still be running.
service-not-stopped-next = Details: sfha status
done-failover = { $count ->
        [0] No resources to move to { $to }.
        [one] { $count } resource moved to { $to } in { $time }: { $names }.
       *[other] { $count } resources moved to { $to } in { $time }: { $names }.
    }
done-announced = { $count ->
        [0] No active VIPs: nothing to announce.
        [one] { $count } VIP announced on the network by its holder: { $names }.
       *[other] { $count } VIPs announced on the network by their holders: { $names }.
    }
token-about =
    Token { $id }, valid for one node{ $ip ->
        [none] .
       *[other] {" "}(address { $ip }).
    }
    Expires: { $expires }.
token-use =
    On the new node, as root (it will ask for the token):

      sfha join
not-enabled = Warning: “systemctl enable sfha.service” failed. sfha will not start at the next boot.

done-node-removed = Node { $node } removed from the cluster.
done-left = This node has left its cluster. Its keys and configuration have been deleted.
done-peer-added = Peer { $name } ({ $ip }) added on all nodes.
mesh-full = No free address is left in the mesh network ({ $network }).
peer-config-secret = Save this configuration on the peer: sfha does not keep its private key.
peer-config-own-key = In this configuration, replace PRIVATE_KEY with the private key of the peer.
peer-no-qr = No QR code: the terminal has no UTF-8, or the configuration is too long.
peer-qr-size = The QR code needs a terminal of { $columns } columns and { $lines } lines.
done-removed = { $name } removed from the mesh.
done-peer-removed = Peer { $name } removed from all nodes.
done-endpoint = The other nodes and new tokens now use { $endpoint }.
done-bootstrap = { $node } is now a member of cluster { $cluster }.
done-bootstrap-unchanged = { $node } is already a member of cluster { $cluster }.
bootstrap-waiting = Looking for the other hosts…
not-all-ok = The cluster is still not OK after { $time }:
backup-other-file = { $path } exists, and is not a backup of this node.
backup-other-file-next = Choose another name, or move that file.
done-hosts-on = Nodes, VIPs and peers resolve as NAME.CLUSTER.internal here. The other nodes follow, or log why they cannot.
done-hosts-off = The cluster's names are removed from /etc/hosts.
done-secrets = The cluster's secret and Corosync's key are renewed. Earlier tokens are no longer valid.
secrets-away = Offline: { $nodes }. A member gets the new secrets when it is back: remove it if you do not trust it.
secrets-left-fencing = Change the credentials of your fencing devices yourself.
secrets-left-providers = Change your providers' tokens and keys yourself.
secrets-left-redis = Change the password of Redis (requirepass) yourself: a removed node still knows it.
secrets-left-qdevice = The qdevice still accepts the old certificate. Give it a new authority, then run: sfha qdevice setup
node-removed-secrets = If it was stolen or broken into, renew what it knew: sfha rotate-secrets
rotate-cuts-off = These peers lose their tunnel until they get a new configuration (sfha mesh peer-config NAME): { $names }.
peer-hidden-nodes = Behind NAT: { $names }. From the Internet, the peer only reaches such a node if its router forwards the UDP port. It reaches the mesh's VIPs through this node.
ask-rotate = Change the keys?
concern-secrets = { $count ->
        [0] The secrets are being renewed
       *[other] The renewal of the secrets waits for { $names }
    }
done-mtu = Mesh MTU set to { $mtu }.
done-join-profile = Round trips take up to { $time }. The cluster uses the profile { $profile }.
done-join-slow = Round trips take up to { $time }, too long for the profile { $profile }.
done-join-narrow = Packets over { $mtu } bytes are lost in the mesh. Repair the path, or run: sfha mesh set-mtu { $mtu }
done-auto-remove = Nodes offline for { $time } will be removed from the cluster automatically.
done-auto-remove-off = Automatic removal of offline nodes disabled.
done-mesh-up = Mesh restored on this node.
done-mesh-down = Mesh down on this node, until “sfha mesh up” or the next boot.
not-disabled = Warning: “systemctl disable sfha.service” failed. sfha will still start at boot.

## Questions

ask-yes-no = [y/N]
ask-token = Token:{" "}
ask-node-remove = Permanently remove { $node } from the cluster? If it is unreachable, power it off first.
ask-leave = Permanently leave the cluster? This node's keys and configuration will be deleted.
ask-leave-force = Leave the cluster without the other nodes' agreement? They will count this node until “sfha node remove”.
ask-peer-remove = Remove { $name } from the mesh, on all nodes? A cluster node is removed permanently.
ask-mesh-down = Take down the mesh on this node? It will lose quorum and its VIPs will fail over.
needs-yes = Confirmation required, but there is no terminal to ask on.
needs-yes-next = To confirm: --yes
ask-failover = Move these resources?
ask-vip-remove = Remove VIP { $name } from all nodes? The address will stop responding.
ask-service-remove = Remove service { $name } from the cluster? Its unit will be stopped. A replicated project then restarts without sfha.
cancelled = Cancelled: nothing was changed.

## What is wrong

error-prefix = Error:
connection-lost = The daemon closed the connection before replying. The request may have succeeded.
connection-lost-next = Check the state with “sfha status” and the log with “sfha logs”.
failover-interrupted = The daemon has restarted during the move, and not all resources have reached their new node.
daemon-outdated = The daemon still runs sfha { $version }, which is too old for this command.
daemon-outdated-next = Run “systemctl stop sfha” on all nodes, upgrade them, and start them again.
protocol-mismatch = Incompatible versions: the daemon ({ $version }) uses protocol { $theirs }, this command { $ours }.
protocol-mismatch-next = Install the same version of sfha everywhere, then: systemctl restart sfha.service
no-terminal = The dashboard requires a terminal.
no-terminal-next = Without one: sfha status, or sfha status --json
file-unreadable = Cannot read { $path }: { $cause }.
interrupted-init = Interrupted: the cluster has not been fully created.
interrupted-init-next = Check “sfha status” before trying again.
interrupted-join = Interrupted: this node has not finished joining the cluster.
interrupted-join-next = Run the same command again; the token is valid until it expires.
error-malformed = The daemon could not parse the request.
    .next = sfha and sfhad are probably different versions. Restart the daemon: systemctl restart sfha.service
error-too-long = The request exceeds the daemon's limit of { $limit } bytes.
    .bare = The request is too long for the daemon.
error-too-many-connections = Too many connections to the daemon: the limit is { $limit } per user.
    .bare = Too many connections to the daemon for this user.
    .next = Look for a program that does not close its connections: ss -xp | grep sfhad.sock
error-simulator-busy = This node is running another simulation.
    .next = Try again in a few seconds.
error-unknown-method = Request unknown to the daemon: “{ $method }”.
    .bare = Request unknown to the daemon.
    .next = The daemon is older than this command: upgrade sfha, then “systemctl restart sfha.service”.
error-invalid-parameter = Invalid value for “{ $parameter }”{ $value ->
        [no-value] {""}
       *[other] {" "}({ $value })
    }: { $reason ->
        [no-value] it was rejected.
        [address] not an IP address.
        [alert-url] it must begin with https://, smtp://, smtps://, or with ntfy+, slack+, telegram+ or heartbeat+ before https://. Percent-encode the special characters of a password.
        [alert-mail] write smtp://USER:PASSWORD@HOST?to=ADDRESS. The other options are from=ADDRESS, and tls=no if there is no password.
        [alert-ntfy] the topic is missing, as in ntfy+https://ntfy.sh/TOPIC.
        [alert-telegram] write telegram+https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID.
        [drill-nothing] no resource runs that another node may take.
        [address-answers] a machine already has this address. Choose a free one.
        [interface-nowhere] no node that may hold the VIP has this interface. To list them: ip link
        [network-nowhere] no node that may hold the VIP is in this network. Correct it, or name the interface.
        [cidr] expected an address with its prefix, like 10.100.0.1/24.
        [record] expected a DNS name, such as www.example.org.
        [in-mesh] only the mesh can route an address of its own network.
        [has-qdevice] remove the qdevice first (sfha qdevice remove), and set it up again afterwards.
        [host-in-network] expected a host address, not the network address.
        [not-a-host-address] not a host address.
        [network-address] this is the network or broadcast address.
        [no-mesh] this cluster has no mesh.
        [not-reserved] this token is reserved for another address.
        [outside-network] this address is outside the mesh network.
        [no-address] no address of this node is suitable; specify one.
        [unknown] could not be detected; specify it.
        [expires] too short or too long.
        [interface] not an interface name.
        [mesh-interface] a mesh address can only go on wg-sfha.
        [mtu] the MTU must be between 1280 and 9000.
        [mtu-userspace] without kernel WireGuard, the MTU is limited to 4000.
        [links] the links can be “mesh” or “mesh,lan”.
        [inside-mesh] this address is inside the mesh network.
        [lan-family] the other nodes use the other address family (IPv4 or IPv6) on this link.
        [not-local] no interface of this node has this address.
        [port] a port must be between 1 and 65535.
        [profile] the profiles are metal, fast, lan and wan.
        [name] use up to 63 letters, digits and hyphens.
        [missing] it is missing.
        [key] not a WireGuard key.
        [too-many] the maximum number has been reached.
        [auto-remove] must be at least one minute.
        [unit] not a systemd unit name.
        [same-unit] the unit and its standby unit must differ.
        [unit-of-the-cluster] the cluster itself depends on this unit.
        [local-data] --local-data is only for a Compose project, such as compose:/srv/wiki.
        [project-docker] Docker does not answer.
        [project-image] { $node ->
            [no-value] this node
           *[other] { $node }
        } lacks the image. Correct its name, or first run there: docker compose pull; docker compose build
        [project-other-name] the project was started under this name, which its volumes have. Add to its .env: COMPOSE_PROJECT_NAME={ $value }
        [project-other-files] the project was started from other files than sfha would read. Add to its .env: COMPOSE_FILE={ $value }
        [project-other-value] sfha would restart this container with another value for that variable, or with another folder at that path. Put the variables of your shell into the project's .env, and replace ~ with the full path. If you have edited the files, first start the project again with your usual command.
        [project-other-variables] sfha only reads the project's .env. Copy the variables of this file into it.
        [project-slow] Compose takes too long to read the project.
        [project-not-started] this container runs, but sfha would stop it and not start it again. If it belongs to a profile, add COMPOSE_PROFILES=NAME to the project's .env. If the project no longer needs it, stop it.
        [project-old-compose] Compose 1 cannot replace containers with Docker 26 or later, so the project would not start again. Install Compose 2: the package docker-compose-v2 (Ubuntu) or docker-compose-plugin (Docker's repository).
        [project-of-manager] the Compose file of the stack { $name } is not on this server, but inside a manager such as Portainer. Save the file in a folder of its own, and its variables in a .env beside it, with COMPOSE_PROJECT_NAME={ $name }: under another name, its volumes would be empty. Keep the full paths of its folders. Then remove its containers, but not its volumes, and start it from the new folder.
        [project-path] give the absolute path of the project's folder, such as compose:/srv/wiki.
        [replicated-unit] write postgresql:15/main (version 15 or later) or redis:default. Your own driver needs a .service unit, and no standby unit.
        [driver-option] PostgreSQL has the options synchronous (true or false) and port; Redis has none.
        [max-lag] use 0, or 1s to 10min.
        [min-copies] it cannot exceed the number of nodes of the service, and above 1 it needs synchronous replication.
        [async] name nodes that have a copy, and leave at least min_copies others.
        [async-unit] --async is only for a database, such as postgresql:15/main, or with --replicate.
        [volume-unit] --replicate is for a Compose project or a plain unit. This service has copies of its own.
        [volume-folders] name 1 to 64 folders, such as --replicate /var/lib/gitea,/etc/gitea.
        [volume-folder] it must be the absolute path of an existing folder of the application, not one of the system. In a Compose file, mount such a folder read-only.
        [exclude] name the absolute path of a folder that a Compose project mounts.
        [exclude-replicated] this folder is inside a replicated folder. To leave it out, move it elsewhere and mount it from there.
        [project-resume] the service is removed, but Compose could not start the project.
        [project-changed] the service is removed, but its Compose files may have changed since it started. Read them before you start the project.
        [project-key] sfha could not stop what this key starts. Use a Compose service instead, and wait for it with depends_on.
        [protect-node] a witness or a node on standby runs no project. Put this node into service first.
        [protect-vip] this VIP is not active, or this node cannot serve it. The status gives the reason.
        [protect-address] sfha finds no free address on a private network that the servers share. Add a VIP with sfha vip add, and name it with --with.
        [protect-elsewhere] the projects would go with this service, which does not run here. Start it, or move it first: sfha failover { $name } --to { $node }
        [source-standby] the new service has to start on this node, which has its data, but the node is on standby. Put it into service first: sfha unstandby { $node }
        [group-excluded] the new service has to start on this node, together with { $name }, whose “only” leaves the node out. Add { $node } to that list.
        [group-no-copy] the new service has to start on this node, together with { $name }, of which the node has no copy in sync. If { $name } is new too, add it alone first. Wait for that copy, then try again.
        [group-maintained] the new service has to start on this node, together with { $name }, which is in maintenance on another node. End that maintenance first.
        [group-no-interface] the new service has to start on this node, together with the VIP { $name }, for which the node has no interface. Correct the VIP, or create the interface.
        [group-not-ready] the new service has to start on this node, together with { $name }, which cannot run there now. The status gives the reason. Repair that first.
        [protect-whole] the service docker has all projects. To replicate another folder, use --include.
        [include] --include is only for the service docker. To turn the services of your projects into it, add --whole.
        [include-folder] sfha cannot replicate a folder of the system, a share, or a folder that is or has a mount. Name a folder inside it.
        [docker-volume] Docker only moves with its data. Run: sfha protect
        [docker-beside-project] a cluster cannot have both Docker itself and a single project as services, because Docker would only run on one node. “sfha protect --whole” turns the projects into the service docker, and “sfha service remove docker” gives Docker back.
        [docker-release] all nodes have to be online and run this version of sfha. Start that node, or upgrade it.
        [docker-missing] Docker is not installed there, or its /etc/docker/daemon.json cannot be read. The snap is not supported.
        [docker-rootless] a rootless Docker runs there ({ $name }), and sfha cannot move its containers. Start them in the system's Docker, and stop the rootless one.
        [docker-elsewhere] this project or its files are on another node, and only this node's Docker would go on. Move it first: sfha failover { $name } --to { $node }
        [docker-root-mount] { $name } is a mount point, whose place no volume can take. Stop Docker, move its files into a subfolder, and name that one in /etc/docker/daemon.json (data-root) or /etc/containerd/config.toml (root).
        [docker-swarm] its Docker is part of a Swarm, which cannot move to another node. Leave it first: docker swarm leave
        [docker-driver] sfha cannot replicate the images of the storage driver { $name }. Use overlay2, or protect single projects: sfha protect --each
        [docker-root-option] an option of dockerd sets its folder. Set it in /etc/docker/daemon.json instead: "data-root": "{ $name }"
        [docker-root] all nodes need the same folder for Docker's data. In /etc/docker/daemon.json there, set "data-root": "{ $name }", and restart Docker.
        [docker-busy] containers run there, and Docker would only run on one node: { $name }. Stop them, or protect single projects: sfha protect --each
        [docker-holder] Docker runs on { $node }. Type the command there.
        [protect-folder] a project cannot be replicated from a folder of the system, or from one that has a mount. Move the project to a folder of its own.
        [protect-room] all volumes together need this much in /var/lib/sfha-volumes, and { $node } has less. Make room there, exclude folders (--exclude), or give each volume a smaller size (--size, at least 512M).
        [protect-large] this folder has { $size }, and { $node } lacks the room for it in /var/lib/sfha-volumes. Make room there, or exclude the folder (--exclude). To exclude only its large files, first move them out of the project's folder.
        [protect-size] this folder has { $size }, which does not fit into a volume of that size. Use a larger --size or none, or exclude the folder (--exclude).
        [volume-nested] this folder, or one above it, is replicated already. To use it, give this service --with and the name of the service that replicates it.
        [volume-dropped] a folder cannot leave its volume. Remove the service, then add it again.
        [volume-size] use a size (--size) of 512M to 16T, and at least a quarter more than the data.
        [volume-shrinks] a volume cannot shrink. Give its total size, at least that in: sfha volume list
        [volume-releasing] a node still has the volume of the removed service. Wait for it, or remove that node. See: sfha status
        [volume-in-use] stop the service first.
        [no-volume] no service of this name has a volume. A shared folder belongs to a service of its own. To list the volumes: sfha volume list
        [no-snapshot] no node has this snapshot. To list them: sfha volume list
        [snapshot-elsewhere] the node that runs the service, or ran it last, does not have it. First move the service to the node that does: sfha failover SERVICE --to NODE
        [snapshot-image] the snapshot needs a version of this image that no online node has. Load that version or choose another snapshot. To restore the files anyway, first stop the service.
        [not-kept] name a snapshot that begins with kept-; the others expire by themselves. To list them: sfha volume list
        [source] “replicas.source” must name the node that has the data, and “only” must include it.
        [source-is-old] { $name } last ran on { $node }, whose data may be newer. Name that node. To start from other data, use “sfha service add” where it is.
        [not-replicated] name one replicated service. To list them: sfha service list
        [no-primary] this service has no primary. To see what it waits for: sfha status
        [replicas-changed] a service cannot gain or lose its “replicas”, and a replicated one keeps its name, unit and driver. Remove the service first.
        [replicated-critical] a replicated database always moves if it fails.
        [all-witnesses] at least one node must be able to hold resources.
        [only-witnesses] a witness holds no resource. Name another node.
        [witness-needed] the settings of { $name } need this node. Change “only”, “async” or “min_copies” first.
        [witness-primary] this node has the newest data of { $name }. Move that service first: sfha failover { $name }
        [last-copy] that would leave a replicated service without a copy in sync. Wait for another, or use: sfha failover SERVICE --to NODE --accept-loss
        [needs-consent] run “sfha service add” on the node that has the data; it shows what will be replaced.
        [project] its Compose file is missing or has an error. To see the error, run in that folder: docker compose config (Debian 12: docker-compose config)
        [no-compose] Compose is missing on this node. Install it; Docker as a snap is not supported.
        [without-agent] only OCF agents have parameters, such as ocf:heartbeat:Filesystem.
        [agent-parameter] no agent can have this parameter, or its value is too long.
        [unknown-resource] no VIP or service has this name.
        [unknown-node] no node has this name.
        [unknown-site] no node is at this site.
        [unknown-service] no service has this name.
        [unknown-check] no health check has this name.
        [check-target] expected a URL without a password, such as http://127.0.0.1:8080/health, or tcp:127.0.0.1:5432.
        [check-monitor] the service of an OCF agent always has a check. You can give it another target.
        [check-critical] only a check of the whole node can be critical. Set this on the service instead.
        [check-name] another health check has this name. Rename or remove it first.
        [replicate-later] this service is not replicated. Remove it (its files stay), then add it with --replicate on the node that has the data.
        [volume-elsewhere] the service would start with this folder empty, although { $node } has files in it. Replicate it from { $node }, or move those files away.
        [volume-unknown] this folder is empty, and { $node }, which may have files in it, is away. Wait until it is back, or leave it out of the allowed nodes (--only).
        [volume-left-over] { $node } still has a volume from an earlier cluster. Get its files back first, there: systemctl stop sfha && sfhad hand-back && systemctl start sfha
        [volume-absent] it must be an existing folder on { $node }, from which the files are copied.
        [volume-holder] add the folder on { $node }, which has the service's data.
        [provider-address] a provider routes this VIP. Add a VIP with the new address, then remove this one.
        [route-family] the VIP's routes are of the other address family. Change both in config.yml.
        [unknown-interface] no VIP names this interface (keys interface and track).
        [gateway] not the address of a gateway.
        [shared-address] another VIP has the same address. Remove this VIP, then add it on its new interface.
        [on-off] expected “on” or “off”.
        [event] no event has this name.
        [order-circle] circular ordering: none of these resources could start first.
        [colocation-circle] circular colocation: none of these resources would choose the node.
        [apart-together] these two are to be together and apart.
        [too-few] a group needs at least two resources.
        [range] must be between { $least } and { $most }.
       *[other] { $reason }.
    }
    .bare = Invalid value.
error-not-permitted = { $user ->
        [no-value] Permission denied.
       *[other] Permission denied for user { $user }.
    }
    .next = { $kind ->
        [socket] The group sfha is enough to see the cluster: sudo adduser { $user } sfha, then log in again.
       *[other] Try again as root, for example with sudo.
    }
error-no-daemon = The sfhad daemon is not responding on { $socket }.
    .bare = The sfhad daemon is stopped, or stopping.
    .next = If this node is in a cluster: systemctl start sfha.service. Otherwise: sfha init or sfha join.
error-timed-out = Timed out: { $what ->
        [membership] this node did not become a member of a quorate cluster
        [start] the daemon did not finish starting
        [leave] this node has not left the cluster yet
        [mesh-api] the contacted node did not respond
        [key] the mesh did not switch to the new key
        [greeting] the daemon did not respond
        [subscribe] the daemon stopped responding
        [inspect] the journal, Docker or systemd did not respond
        [simulate] the simulation did not finish
       *[other] “{ $what }” did not complete
    }{ $seconds ->
        [no-value] .
       *[other] {" "}within { $seconds } s.
    }
    .bare = Timed out.
    .next = Check the log with “sfha logs”, then try again.
error-internal = “{ $what }” failed: { $cause }.
    .bare = Internal error in the daemon.
    .next = Check the log: sfha logs
error-not-configured = This node is not in a cluster.
    .next = Create one with “sfha init”, or join one with “sfha join”.
error-removed = This node, { $node }, was removed from cluster { $cluster }.
    .bare = This node was removed from its cluster.
    .next = To rejoin, with a token from “sfha mesh token”: sfha join
error-leaving = This node is leaving its cluster.
    .next = Try again in a few seconds.
error-already-configured = This node is already in cluster { $cluster }, as { $node }.
    .bare = This node is already in a cluster, or joining one.
    .next = A node can only be in one cluster; “sfha status” shows this one.
error-no-quorum = No quorum: { $votes ->
        [0] no votes
        [one] { $votes } vote
       *[other] { $votes } votes
    } present (minimum { $needed }).
    .bare = No quorum.
    .next = { $kind ->
        [join] A new node counts before it runs, and { $nodes } is away. Start it, or remove it first: sfha node remove NODE
        [joining] { $nodes } has not finished joining. Repeat its join, or remove it: sfha node remove NODE
        [own-endpoint] If the others have lost this node, run on each of them: sfha mesh set-endpoint { $endpoint } --node { $name }
        [endpoint] This node has called { $name } at { $endpoint }. Check that address (sfha mesh status), and run the same command on the other nodes.
       *[other] Start the missing nodes (“sfha nodes” lists them). If they are lost for good: sfha backup F, then sfha restore F --alone
    }
error-synchronising = The cluster is synchronising.
    .next = Try again in a few seconds.
error-maintenance = { $name ->
        [no-value] The cluster is in maintenance: failovers are suspended.
       *[other] { $name } is in maintenance.
    }
    .next = { $name ->
        [no-value] To disable it: sfha maintenance off
       *[other] To disable it: sfha maintenance off { $name }
    }
error-config-changed = The configuration has changed in the meantime{ $revision ->
        [no-value] {""}
       *[other] {" "}(revision { $revision })
    }.
    .next = Review it, then try again.
error-already-so = { $what ->
        [in-sync] This copy is already in sync.
        [is-primary] This node is the primary. Move the service first: sfha failover SERVICE
        [stopped] This service was already stopped.
        [started] No operator has stopped this service. After a failure, use: sfha service cleanup
        [not-running] This service is not running. To see why: sfha status
        [maintenance] Maintenance is already in that state.
        [standby] This node is already in that state.
        [failover] { $name ->
            [no-value] These resources are already there.
           *[other] These resources are already on { $name }.
        }
        [nothing-held] { $name ->
            [no-value] No node holds any resources.
           *[other] { $name } does not hold these resources.
        }
        [member] This node is already a cluster member.
        [auto-remove] This removal delay is already set.
        [mtu] The mesh already has this MTU.
        [site] This node already has that site.
        [mesh-up] The mesh is not down on this node.
        [mesh-down] The mesh is already down on this node.
        [expired] This token has already expired.
        [prepared] The new key has already been announced to all nodes.
        [committed] This node already uses its new key.
        [cleaned-up] There is no old key to remove.
        [rotating] A key change is already in progress on this node.
        [no-value] This is already the case.
       *[other] This is already the case: { $what }.
    }
error-not-found = { $kind ->
        [node] There is no node named “{ $name }”.
        [alert] No target of alerts is named “{ $name }”.
        [alerts] Alerts have no target.
        [mesh] This cluster has no mesh.
        [stonith] Fencing is not enabled in this cluster.
        [qdevice] This cluster has no qdevice.
        [vip] There is no VIP named “{ $name }”.
        [peer] There is no peer named “{ $name }”.
        [token] There is no token with id “{ $name }”.
        [service] There is no service named “{ $name }”.
        [interface] There is no interface named “{ $name }”.
       *[other] “{ $name }” was not found.
    }
    .bare = Name not found.
    .next = { $kind ->
        [node] “sfha nodes” lists the nodes.
        [stonith] To set it up: sfha stonith setup
        [qdevice] To set one up: sfha qdevice setup HOST
        [alert] “sfha alert list” lists the targets.
        [vip] “sfha vip list” lists the VIPs.
        [peer] “sfha mesh status” lists the peers.
        [token] “sfha mesh tokens” lists the tokens.
        [interface] “ip link” lists the interfaces of this node.
       *[other] “sfha status” shows the cluster's resources.
    }
error-needs-three-nodes = Replicating { $name } takes three nodes: most disks must record which copies are in sync, and a quorum device stores nothing.
    .bare = A replicated service needs three nodes: most disks must record which copies are in sync, and a quorum device stores nothing.
    .next = Add a third node (sfha mesh token). As a witness, it needs no copy.
error-disk-restored = After the restore of { $nodes }, the missing nodes may have a newer state.
    .bare = After a restore, the missing nodes may have a newer state.
    .next = Start them. If they cannot come back: sfha failover SERVICE --to NODE --accept-loss
error-not-in-sync = { $resource } was not moved: { $what ->
        [replay] the other copy has yet to replay its writes
        [record] too few disks could record the promotion
       *[other] the other copy may lack writes
    }.
    .bare = The service was not moved: the other copy may lack writes.
    .next = Try again once that copy is in sync; one in “replicas.async” never is. To see what it lacks: sfha service list
error-not-replicable = Cannot take over { $name } on this node: { $problem }.
    .bare = Cannot take over the database on this node.
    .next = Nothing was changed. The server must be running on this node.
error-operation-running = Another operation on { $name } has not ended.
    .bare = Another operation on this service has not ended.
    .next = To follow it: sfha status
error-volume-failed = Volume on { $node }{ $path ->
        [no-value] {""}
       *[other] {" "}({ $path })
    }: { $problem }.
    .bare = A node cannot use the volume.
    .next = Correct this on that node, then try again.{ $what ->
        [copy] {" "}A new service can also leave that node out of the allowed nodes (--only).
       *[other] {""}
    }
error-project-name-taken = The project in { $path } is also named “{ $name }”: Compose would replace its containers.
    .bare = Another project has the same name: Compose would replace its containers.
    .next = Set another COMPOSE_PROJECT_NAME in the .env file of the new project. Its volumes will have new names, too.
error-unit-missing = The unit of { $name } is missing or masked on { $node }.
    .bare = The unit of this service is missing or masked on the requested node.
error-already-exists = { $kind ->
        [node] There is already a node named “{ $name }”
        [vip] VIP “{ $name }” already exists
        [peer] There is already a peer named “{ $name }”
        [key] The key for “{ $name }” is already in use
        [address] This address is already in use
        [unit] This unit already belongs to another service
       *[other] “{ $name }” is already in use
    }{ $by ->
        [no-value] {""}
       *[other] {" "}({ $by })
    }.
    .bare = This name or address is already in use.
    .next = Choose another name or address.
error-still-needed = Services go with { $name }: { $by }.
    .bare = Services go with it.
    .next = Remove them first, or their key “with” from config.yml: sfha reload
error-no-candidate = { $resource ->
        [no-value] { $name ->
            [no-value] No other node is available to take over.
           *[other] { $what ->
                [fencing] No other node can fence { $name }.
               *[other] { $name } cannot take over.
            }
        }
       *[other] { $what ->
            [copy] { $name } cannot take over { $resource }, even with a loss: that node or its copy is not available. Nothing was changed.
            [only] { $resource } may not move there: see its setting “only”.
            [lost] { $resource } cannot be moved now: its node is lost, and no other has taken it over yet.
           *[other] { $resource } failed to start on { $name }.
        }
    }
    .bare = No other node is available to take over.
    .next = To see what each node lacks: sfha status
error-stop-failed = { $name } failed to stop on { $node }, so it starts on no other node.
    .bare = A service failed to stop, so it starts on no other node.
    .next = To see what still runs and what to do: sfha status
error-kept-apart = { $name } is kept apart from { $by }, which is on { $node }.
    .bare = It is kept apart from a resource on that node.
    .next = Choose another node, or move the other resource first.
error-not-served = VIP { $name } is not active on any node.
    .bare = This VIP is not active on any node.
    .next = To find out why: sfha vip list, sfha history
error-nodes-away = Missing nodes: { $nodes }. They would not get the new key and would be cut off from the mesh.
    .bare = Some nodes are missing and would not get the new key.
    .next = Wait for them to return, or remove them from the cluster: sfha nodes
error-wrong-step = Step to run first for { $node }: { $wanted }.
    .bare = Another step must run first.
    .next = sfha mesh rotate-keys --{ $wanted }; without an option, all remaining steps.
error-would-lose-quorum = Without { $name }, quorum would be lost: { $votes ->
        [0] no votes left
        [one] { $votes } vote left
       *[other] { $votes } votes left
    } (minimum { $needed }).
    .bare = Quorum would be lost.
    .next = Start the missing nodes first (“sfha nodes” lists them).
error-last-node = { $name } is the only node in its cluster.
    .bare = This is the only node in its cluster.
    .next = To delete the cluster, on that node: sfha leave
error-node-outdated = { $name } runs sfha { $program }, which is too old for this cluster.
    .bare = This version of sfha is too old for this cluster.
    .next = Run “systemctl stop sfha” on that node, upgrade it, and start it again.
error-daemon-missing = Corosync is running on { $name }, but the sfhad daemon is not: this node would carry on alone.
    .bare = Corosync is running on this node, but the sfhad daemon is not: it would carry on alone.
    .next = On that node: “systemctl start sfha” or “systemctl stop corosync”; then try again.
error-not-handed-over = { $name } was not removed: { $reason ->
        [cancelled] its standby was ended, which cancels the removal
        [offline] it went offline before its services had moved
        [maintenance] { $resource } is in maintenance, and cannot move
        [stop-failed] { $resource } has failed to stop
        [stopped] { $resource } is stopped, and this node may have its newest data
        [copies-behind] the other copies of { $resource } lack its last writes
       *[timed-out] { $resource } has not moved within nine minutes
    }.
    .bare = The node was not removed: its services have not moved with all their writes.
    .next = { $reason ->
        [cancelled] To see where its services run: sfha status
        [offline] Bring the node back first: it may have writes that no other node has.
        [maintenance] End the maintenance, then try again.
        [stop-failed] To see what is left of the service: sfha status
        [stopped] Start the service while { $name } is not in standby, then try again: sfha service start { $resource }
        [copies-behind] Try again once a copy has caught up. To see the copies: sfha service list
       *[timed-out] To see what the service waits for: sfha status
    }
error-mesh-down = The mesh was taken down on this node by “sfha mesh down”.
    .next = To restore it: sfha mesh up
error-corosync-missing = Corosync is not installed ({ $program } not found).
    .bare = Corosync is not installed.
    .next = { PACKAGE_MANAGER() } install corosync
error-corosync-failed = Corosync failed to start, or stopped: { $cause }.
    .bare = Corosync failed to start, or stopped.
    .next = Check “journalctl -u corosync”, then try again.
error-foreign-corosync-conf = { $path } already exists and is not managed by sfha.
    .bare = A corosync.conf already exists and is not managed by sfha.
    .next = If it is no longer needed, try again with --force: a copy will be kept.
error-proxmox-host = This machine is a Proxmox VE host: { $path } exists, and its cluster needs Corosync.
    .bare = This machine is a Proxmox VE host, whose cluster needs Corosync.
    .next = Run sfha in virtual machines or containers on it.
error-device-program-missing = corosync-qdevice is not installed on this node ({ $program } not found).
    .bare = corosync-qdevice is not installed on this node.
    .next = On every node: { PACKAGE_MANAGER() } install corosync-qdevice
error-device-certificate = { $reason ->
        [authority] The certificate was not signed by the qdevice whose authority is in the same file.
        [request] The certificate does not match this node's request.
        [no-request] This node has not requested a certificate.
       *[other] The file does not contain the two certificates printed by the script.
    }
    .next = Run the script printed by “sfha qdevice setup” on the qdevice's machine again.
error-foreign-interface = Interface { $interface } already exists and is not managed by sfha.
    .bare = The mesh interface already exists and is not managed by sfha.
    .next = If it is no longer needed: ip link delete { $interface }
error-port-busy = UDP port { $port } is already in use{ $by ->
        [no-value] {""}
       *[other] {" "}by { $by }
    }.
    .bare = The UDP port is already in use.
    .next = Free it, or choose another one with --port.
error-network-overlap = The mesh network { $network } overlaps { $with } on { $interface }.
    .bare = The mesh network overlaps one of this node's networks.
    .next = { $kind ->
        [join] The cluster already uses this network: give that interface another one, or remove the route.
       *[other] Choose another private network with --ip.
    }
error-no-wireguard = Cannot create a WireGuard interface, in the kernel or in userspace: { $cause }.
    .bare = Cannot create a WireGuard interface, in the kernel or in userspace.
    .next = Load the wireguard module, or provide /dev/net/tun with CAP_NET_ADMIN. In a container, this is set on the host.
error-token-damaged = Invalid token: { $reason ->
        [prefix] it does not start with sfha-join://.
        [encoding] it is truncated or corrupted.
        [json] its content is corrupted.
        [checksum] its checksum is wrong.
        [channel] it was altered, or comes from sfha 0.1.0.
        [field] the field { $field } is missing or invalid.
       *[other] it is corrupted.
    }
    .bare = Invalid token.
    .next = { $reason ->
        [channel] If the cluster runs 0.1.0, upgrade it first. Create another token: sfha mesh token
       *[other] Copy all of it, on a single line. To create another one: sfha mesh token
    }
error-secret-damaged = This is not a whole secret for sfha bootstrap.
    .next = Copy it again, or make another one for all hosts: sfha secret new
error-secret-expired = This secret has expired ({ $expired }).
    .bare = This secret has expired.
    .next = Check this host's clock, or make another secret for all hosts: sfha secret new
error-hosts-missing = { $kind ->
        [member] These hosts have not joined: { $names }.
        [unlisted] No message has arrived for this host: it is not listed, or its port is blocked.
        [not-admitted] All hosts have answered, but { $names } has not created the cluster.
       *[other] No answer from: { $names }.
    }{ $other ->
        [no-value] {""}
       *[other] {" "}The secret or the options differ on: { $other }.
    }
    .bare = Not all hosts have answered.
    .next = Run the same command on every host in --hosts, members included, with UDP port { $port } open. If this machine was rebuilt, first remove its old node on a member: sfha node remove NODE
error-secrets-pending = The renewal of the secrets waits for { $nodes }.
    .bare = The renewal of the secrets has not ended yet.
    .next = It goes on by itself. To see why a node is late, run there: sfha logs
error-known-host = The cluster already has a node with this address or name: { $name }.
    .bare = The cluster already has a node with this address or name.
    .next = If this machine was rebuilt, restore its backup, or run on a member: sfha node remove { $name }, then repeat this command there and here. Otherwise choose another --name.
error-token-expired = This token has expired ({ $expired }).
    .bare = This token has expired.
    .next = Check the clocks of both machines, or create another token on a cluster node: sfha mesh token
error-token-used = This token has already been used{ $node ->
        [no-value] {""}
       *[other] {" "}by node { $node }
    }.
    .next = A token is valid for one node. Create another one with “sfha mesh token”.
error-token-unknown = The cluster does not recognise this token: it was revoked, or is too old.
    .next = Create another one with “sfha mesh token” on a cluster node.
error-token-foreign = This token was signed by another cluster.
    .next = Check where it came from, or create another one with “sfha mesh token”.
# Commands that allow sfha's ports in the tunnel. The quick start has the same.
error-unreachable = { $kind ->
        [daemon] sfha does not respond on { $name }.
        [database] The database's port { $port } (TCP) is blocked on the way to { $nodes }. Nothing was changed.
        [in-tunnel] The tunnel to { $name } works, but its port { $port } (TCP) does not respond.
        [other-program] Another program uses port { $port } (TCP) of { $name }.
        [qdevice] { $name } does not respond on port { $port } (TCP). The current qdevice stays.
        [lan] No response from { $endpoint } within { $seconds } s.
       *[other] No response from { $endpoint } through the tunnel within { $seconds } s.
    }
    .bare = No response from the other node.
    .next = { $kind ->
        [daemon] Check that this node is online: sfha nodes
        [database] On { $nodes }, run: sfha firewall open --database-port { $port }
        [in-tunnel] On { $name }, check that sfha is running, and open its ports: sfha firewall open
        [other-program] Stop that program. To find it, on { $name }: sfha doctor
        [qdevice] Check the address, the port, and that corosync-qnetd runs there.
        [lan] Check that the other node is running and that this TCP port is open (firewall).
        [private] Check that the other node is running, that this UDP port is open, and that the token is unused. If that private address is out of this node's reach, make a token for this node's public address: sfha mesh token --endpoint HOST
       *[other] Check that the other node is running and that this UDP port is open (firewall, NAT forwarding). A token that was used or revoked gets no response either.
    }
error-no-address-left = No free addresses in { $network }.
    .bare = No free addresses in the mesh network.
    .next = Revoke an unused token to free its address. To list them: sfha mesh tokens
error-firewall-failed = “{ $program }” failed: { $cause }
    .bare = A command of the firewall failed.
    .next = To see what is still blocked: sfha firewall
error-no-lan-address = This cluster has a Corosync link on the LAN, where this node has no address.
    .next = Specify it with --lan-ip.
error-too-many-nodes = { $open ->
        [no-value] Cluster limit reached: { $limit } nodes.
        [one] Cluster limit reached: { $nodes } of { $limit } nodes, and { $open } open token reserving the last place ({ $invites }).
       *[other] Cluster limit reached: { $nodes } of { $limit } nodes, and { $open } open tokens reserving the remaining places ({ $invites }).
    }
    .bare = The cluster has reached its node limit.
    .next = { $open ->
        [no-value] Remove a node first: sfha node remove NODE
       *[other] Revoke an unused token: sfha mesh revoke ID
    }
error-node-online = { $name } is currently a member of the cluster.
    .bare = This node is currently a member of the cluster.
    .next = To move its resources: “sfha failover” or “sfha standby”.
error-not-fenced = { $name } is missing, and not confirmed to be off.
    .bare = The node is missing, and not confirmed to be off.
    .next = Power it off first: sfha stonith fence { $name }; or, if you have checked that it is off: sfha stonith confirm { $name }
error-fence-unconfirmed = { $name } is not confirmed to be off.
    .bare = The node is not confirmed to be off.
    .next = Check that the configuration points to the right machine. If you powered it off by hand: sfha stonith confirm { $name }
error-fence-unproven = { $reason ->
        [status-url] Without status_url, nothing proves that a node is off. Add it, or “answer_is_proof: true”.
        [no-status] { $driver } cannot report whether a node is off. Choose another agent.
        [answer] The answer to status_url means neither “on” nor “off”. Add status_path or off_values.
        [exit-status] { $driver } does not reach its device, but exits as for a node that is off.
       *[running] { $driver } reports this running node as off.
    }
    .bare = The fencing device cannot prove that a node is off.
    .next = Check the section “stonith” of config.yml: the resources of a lost node would not be taken over.
error-fence-unreachable = { $endpoint } is not responding (fencing by { $driver }): { $cause }.
    .bare = The fencing device is not responding.
    .next = Check the address and the network, then: sfha stonith test
error-fence-denied = Access denied by { $driver } (HTTP { $status }).
    .bare = Access denied by the fencing device.
    .next = Check the token and its privileges (listed in docs/en/fencing.md).
error-fence-certificate = { $reason ->
        [issuer] Certificate of { $endpoint }: unknown authority ({ $driver }). SHA-256 fingerprint: { $fingerprint }.
        [name] Certificate of { $endpoint }: issued for another name ({ $driver }). SHA-256 fingerprint: { $fingerprint }.
        [expired] Certificate of { $endpoint }: expired ({ $driver }). SHA-256 fingerprint: { $fingerprint }.
       *[other] Certificate of { $endpoint }: fingerprint mismatch ({ $driver }). Expected: { $expected }. Received: { $fingerprint }.
    }
    .bare = Unexpected certificate from the fencing device.
    .next = Compare this fingerprint on the machine itself, then add it to config.yml.
error-fence-target = { $driver } has no machine { $value } for { $name }.
    .bare = The fencing device does not know this node.
    .next = Check stonith.nodes in config.yml, and that the token has access to this machine.
error-fence-failed = { $driver } failed: { $cause }.
    .bare = The fencing device failed.
error-agent-missing = { $program } is not installed.
    .bare = This agent is not installed.
    .next = { PACKAGE_MANAGER() } install { $package ->
        [no-value] fence-agents
       *[other] { $package }
    }
error-agent-parameter = { $reason ->
        [missing] { $program } requires the parameter “{ $parameter }”.
        [value] Invalid value for the parameter “{ $parameter }” of { $program }.
        [reserved] The parameter “{ $parameter }” of { $program } is set by sfha.
       *[unknown] { $program } has no parameter “{ $parameter }”.
    }
    .bare = Invalid parameter for the agent.
    .next = To list the parameters: { $manual ->
        [no-value] { $program } -o metadata
       *[other] man { $manual }
    }
error-watchdog-unusable = Cannot use watchdog { $path }: { $cause }.
    .bare = Cannot use the watchdog.
    .next = Only one program can open it: check “wdctl” and RuntimeWatchdogSec in systemd.
reason-not-utf8 = wrong encoding (Latin-1, Windows-1252 or UTF-16?); save the file as UTF-8
reason-too-large = the file is too large
reason-bad-name = the line must start with a name, without spaces or quotes
error-file-invalid = Error in { $path }{ $line ->
        [no-value] {""}
       *[other] {" "}(line { $line }{ $column ->
            [no-value] {""}
           *[other] , column { $column }
        })
    }: { $reason }.
    .bare = An sfha file is invalid.
    .next = Fix the file, then try again; it has not been modified.{ $backup ->
        [no-value] {""}
       *[other] {" "}Last valid version: { $backup }
    }
error-file-mode = { $path } is readable by other users (mode { $mode } instead of { $wanted }).
    .bare = A secret file is readable by other users.
    .next = chmod { $wanted } { $path }
error-file-write = { $node ->
        [no-value] Cannot write { $path }: { $cause }.
       *[other] Node { $node } could not write the cluster state.
    }
    .bare = Cannot write a file.
    .next = Check free space and permissions on this file system.
error-unknown = The daemon refused, with an unknown code: { $code }.
    .next = Upgrade sfha, or check the log: sfha logs

## Help

about = sfha, simple high availability: WireGuard mesh, Corosync quorum, floating addresses.
after-help = Without a command: the dashboard on a terminal, “sfha status” elsewhere.
heading-usage = Usage:
heading-commands = Commands
heading-arguments = Arguments
heading-options = Options
heading-global = Common options
heading-watch = Watch the cluster
heading-form = Form a cluster
heading-protect = Protect an application
heading-operate = Operate
heading-prepare = Prepare for failures
heading-configure = Configure with files
heading-diagnose = Diagnose
heading-other = Other commands
heading-example = Example
heading-examples = Examples
value-command = COMMAND
value-name = NAME
value-names = NAMES
value-node = NODE
value-path = PATH
value-folders = FOLDERS
value-size = SIZE
value-program = PROGRAM
value-snapshot = SNAPSHOT
value-endpoint = HOST[:PORT]
value-duration = DURATION
value-token = TOKEN
value-bytes = BYTES
value-args = ARGS
value-text = TEXT
value-unit = UNIT
value-target = TARGET
value-nodes = NODE[,NODE…]
cmd-status = Show the cluster status as seen from this node
cmd-dashboard = Open the dashboard
cmd-nodes = Show the nodes
cmd-resources = Show the VIPs and services
cmd-health = Show the health checks
cmd-init = Create a cluster with this node
cmd-join = Join a cluster with a token
cmd-mesh = Manage the WireGuard mesh and its tokens
cmd-mesh-status = Show the interface and the peers
cmd-mesh-token = Create a token to add a node
cmd-mesh-tokens = List the tokens
cmd-mesh-rotate-keys = Change WireGuard keys; the cluster keeps running
cmd-mesh-revoke = Revoke a token
cmd-mesh-add-peer = Add a peer that is not a cluster node
cmd-mesh-remove-peer = Remove a peer or a node
cmd-mesh-set-mtu = Change the MTU of the mesh on all nodes
cmd-mesh-auto-remove = Remove offline nodes automatically
cmd-mesh-up = Restore the mesh on this node
cmd-mesh-down = Take down the mesh and Corosync on this node
cmd-node = Manage the cluster nodes
cmd-node-set = Set the site of a node, or make it a witness
cmd-node-remove = Permanently remove a node from the cluster
cmd-leave = Permanently leave the cluster
cmd-secret = Secrets for sfha bootstrap
cmd-secret-new = Print a new secret
cmd-protect = Make the containers of this server highly available
cmd-bootstrap = Form or join a cluster, with the same command on every host
cmd-apply = Make the cluster's configuration that of a file
cmd-rotate-secrets = Renew the cluster's secret and Corosync's key
cmd-mesh-hosts = Keep the names of nodes and VIPs in /etc/hosts
cmd-mesh-peer-config = Print a peer's WireGuard configuration again
cmd-mesh-set-endpoint = Change the address at which the others reach a node
cmd-reload = Apply this node's config.yml to the cluster
cmd-vip = Manage floating addresses (VIPs)
cmd-vip-list = List the VIPs
cmd-vip-add = Add a VIP
cmd-vip-set = Change a VIP's settings or its health check
cmd-vip-remove = Remove a VIP
cmd-vip-announce = Announce VIPs on the network again
cmd-qdevice = Manage the qdevice, a vote from outside the cluster
cmd-qdevice-status = Show whether the qdevice votes
cmd-qdevice-setup = Set up the qdevice, or move it to another machine
cmd-qdevice-remove = Do without a qdevice
arg-qdevice-host = Machine with corosync-qnetd; without it, print the script to run there
arg-qdevice-port = TCP port of corosync-qnetd (default: 5403)
arg-qdevice-user = User for ssh; other than root: with sudo (default: root)
arg-qdevice-ssh = Program to use instead of ssh
arg-qdevice-certificate = Output of the script run there, instead of ssh (- for standard input)
value-host = HOST
qdevice-none = No qdevice.
qdevice-script =
    Run this script as root on the machine with corosync-qnetd.
    Save the two certificates it prints to a file on this node, then run here:
    sfha qdevice setup HOST --certificate FILE
qdevice-not-signed = No certificate from { $host }: ssh or the signing there failed.
qdevice-not-signed-next = Without ssh: “sfha qdevice setup” prints a script to run on that machine.
qdevice-needs-key = The console needs an SSH key and a known host. With a password, run: sfha qdevice setup { $host }
qdevice-silent-next = The setting is saved. To follow up: sfha qdevice status
ask-qdevice-remove = Do without the qdevice? If the link between two nodes fails, both keep the VIPs.
done-qdevice = Qdevice { $host } is voting.
done-qdevice-odd = With an odd number of nodes, it adds nothing.
done-qdevice-profile = Because of its distance, the cluster now uses the profile { $name }.
done-qdevice-removed = Qdevice removed from all nodes.
cmd-service = Manage applications: units, Compose projects, databases
cmd-service-list = List services
cmd-service-add = Add a service to the cluster
cmd-service-set = Change a service's settings or its health check
cmd-service-logs = Show a service's log, from the node that runs it
cmd-service-remove = Remove a service from the cluster
cmd-service-stop = Stop a service until it is started again
cmd-service-start = Start a service that was stopped
cmd-service-restart = Restart a service on its node
cmd-service-rebuild = Replace a node's data by a copy of the primary's
cmd-service-cleanup = Forget a service's failures and start it again
cmd-volume = Replicated files of applications
cmd-volume-list = Show space, copies and snapshots
cmd-volume-grow = Enlarge a volume while it is in use
cmd-volume-restore = Return an application to a snapshot
cmd-volume-run = Run a backup program on one snapshot of the files
cmd-volume-forget = Delete a kept snapshot
cmd-standby = Put a node in standby: its resources move away
cmd-unstandby = Return a node to service
cmd-failover = Move a node's resources to other nodes
cmd-maintenance = Enable or disable maintenance
cmd-history = Show the history
cmd-events = Follow events live
cmd-describe = Turn events (JSON on standard input) into sentences
cmd-logs = Show the daemon log
cmd-run = Run the daemon in the foreground
cmd-completions = Generate a shell completion script
cmd-version = Show the version
cmd-help = Show general help, or help for a command
arg-json = Print the result as JSON
arg-lang = Language [default: SFHA_LANG, then the locale, else fr]
arg-socket = Daemon socket [default: { $path }]
arg-yes = Do not ask for confirmation
arg-verbose = Print technical details on standard error
arg-help = Print this help
arg-version = Print the version
arg-demo = Simulated cluster, no daemon needed; large: sixteen nodes
arg-on-off = on: enable; off: disable
arg-node = Node [default: this one]
arg-announce-names = VIPs to announce [default: all active VIPs]
arg-failover-names = VIPs and services to move, with their dependencies [default: all]
arg-maintenance-until = End automatically at { $time }, or in { $duration }
arg-maintenance-for = End automatically after this time, such as { $example }
arg-maintenance-resource = Only for this VIP or service
arg-from = Node whose resources move [default: the leader]
arg-to = Node that takes over [default: the best candidate]
arg-name = Name of this node [default: the host name]
arg-cluster = Name of the cluster
arg-mesh = Connect the nodes through a WireGuard mesh
arg-init-ip = Address of this node in the mesh, with prefix
arg-port = WireGuard UDP port [default: 51820]
arg-init-endpoint = Endpoint of this node [default: detected]
arg-join-endpoint = Endpoint of this node [default: as seen by the cluster]
arg-mtu = MTU of wg-sfha [default: based on the network, up to 1420]
arg-links = Corosync links; lan: the local network [default: mesh]
arg-init-lan-ip = Address of this node on the LAN link [default: detected]
arg-join-lan-ip = Address of this node on the LAN link [default: detected]
arg-profile = Detection profile [default: lan, or wan by distance]
arg-force = Replace an existing corosync.conf (a copy is kept)
arg-token = Token; “-” or none: read from standard input
arg-token-file = File containing the token
arg-timeout = Overall timeout [default: 60s]
arg-expires = Validity period, or expiry time [default: 1h]
arg-token-ip = Address of the new node [default: the first free one]
arg-token-endpoint = Public address of the new node, which the members then call [default: it calls them]
arg-rotate-prepare = Only create the key and announce it to all nodes
arg-rotate-commit = Only switch to the announced key
arg-rotate-cleanup = Only remove the old key
arg-rotate-all = Change the key of every node, one at a time
arg-token-id = Token id
arg-node-set = Node to change
arg-site = Site of the node, such as its datacenter
arg-witness = The node only votes, and holds no resource
arg-bootstrap-witness = Host that joins as a witness
arg-no-site = Remove the node's site
arg-node-remove = Node to remove
arg-node-remove-force = Do not wait for its services to move; their last writes may be lost
arg-leave-force = Leave without the other nodes' agreement
arg-peer-name = Peer name
arg-peer-ip = Address in the mesh [default: a free one]
arg-peer-key = Public key of the peer [default: create its keys]
arg-peer-endpoint = Peer endpoint [default: it initiates the connection]
arg-set-mtu = New MTU, from 1280 to 9000
arg-auto-remove = Time offline, such as 7d, or off
arg-vip = VIP name
arg-vip-address = Address; with --via dns, a DNS name
arg-vip-interface = Interface [default: based on the address's network]
arg-service = Service name
arg-service-unit = Unit, compose:…, postgresql:…, redis:… or ocf:…
arg-service-standby-unit = Unit for all other nodes, such as a replica
arg-service-prefer = Preferred nodes, in order of preference
arg-only = The only nodes that may have it
arg-service-with = Run it where these are, after them
arg-service-critical = Move it to another node if it fails [if new: yes]
arg-service-restarts = Restarts in place before moving [if new: 2]
arg-rebuild-node = Node whose data is moved aside
arg-all-copies = Restart all copies of a database, one at a time
arg-accept-loss = Promote a copy that is not in sync
arg-service-start-timeout = Start timeout [if new: 30s]
arg-service-stop-timeout = Stop timeout, before SIGKILL [if new: 20s]
arg-service-parameter = Parameter of the agent or driver, not secret
arg-service-cut-off-timeout = Time before SIGKILL on a node cut off [if new: 1500ms]
arg-protect-folders = Folders of the projects that each become a service [default: Docker itself is protected]
arg-protect-each = Make a service of each project that runs here; the default once the cluster has such services
arg-protect-whole = Turn the services of single projects into the service docker
arg-protect-include = Folders that the service docker replicates whatever their size
arg-protect-with = VIP that the containers go with [default: proposed in the plan]
arg-protect-size = Fixed size of each volume [default: it grows with its data]
arg-exclude = Folders that stay on each node, and are not replicated
arg-service-local-data = Compose: each node is meant to have its own data
arg-service-replicate = Replicate these folders; Compose: also all of the project's
arg-service-max-lag = Age up to which a copy takes over (default: 2min)
arg-size = Size of the volume, such as 20G
arg-volume-program = The program and its arguments
arg-snapshot = Snapshot, as sfha volume list names it
arg-service-async = Databases: copies that commits never wait for
arg-check = Health check: a URL, or tcp:HOST:PORT
arg-no-check = Remove its health check
arg-set-address = New address
arg-set-interface = New interface
arg-set-max-lag = Age up to which a copy takes over
arg-set-replicate = More folders for its volume [default: the project's]
arg-log-lines = Number of last lines [default: 200]
arg-log-node = Node [default: the one that runs it, or last did]
arg-wait = Wait at most this long until all is OK
arg-mixed-versions = During an upgrade: nodes may run different versions
arg-apply-file = File with the shared sections; - for standard input
arg-mesh-hosts = On all nodes
arg-peer-config = Name of the peer
arg-set-endpoint = Address or name, and UDP port if it is not that of the mesh
arg-secret-expires = Validity period, or expiry time [default: 24h]
arg-secret-file = File from sfha secret new; - for standard input
arg-hosts = Addresses or names of all hosts, including this one
arg-bootstrap-mesh = Network of the mesh [default: 10.100.0.0/24]
arg-bootstrap-timeout = Time to wait for the other hosts [default: 5m]
arg-exit-code = For monitoring: exit 0 OK, 1 warning, 2 critical, 3 unknown
arg-history-limit = Maximum number of events [default: { $count }]
arg-since = Start: a time or a duration, such as { $example }
arg-history-resource = VIP, service, check or link to show
arg-history-node = Node to show
value-since = TIME
value-not-since = expected a time or a duration, such as { $example }
arg-follow = Follow new lines
arg-run-args = Arguments of sfhad
arg-shell = bash, zsh, fish, elvish or powershell
arg-help-command = Command to explain
value-not-cidr = expected an address with its prefix, like { $example }
value-not-pair = expected a name and a value, like device=/dev/vg/data
value-not-ip = expected an IP address, like { $example }
value-not-port = expected a port from 1 to 65535
value-not-mtu = expected an MTU from 1280 to 9000
value-not-until = expected a duration or a time, like { $duration } or { $time }
value-not-duration = expected a duration of at least one second, like 90s, 1h or 2d
value-not-timeout = expected a duration, like 500ms, 90s or 5min
value-not-size = expected a size with its unit, such as 800M or 20G
value-not-auto-remove = expected a duration of at least one minute, like { $example }, or off
usage-unknown-command = Unknown command: “{ $name }”.
usage-unknown-argument = Unknown argument here: “{ $name }”.
usage-missing = Missing argument: { $names }.
usage-missing-command = Missing command.
usage-no-value = Missing value for { $name }.
usage-bad-value = Invalid value “{ $value }” for { $name }.
usage-invalid = Invalid value “{ $value }” for { $name }: { $reason }.
usage-twice = { $name } is given more than once.
usage-conflict = { $name } and { $other } cannot be used together.
usage-no-equals = { $name } requires “=” before its value.
usage-too-many = Extra value for { $name }: “{ $value }”.
usage-count = { $name } has the wrong number of values.
usage-utf8 = An argument is not UTF-8 text.
usage-other = Invalid command line.
usage-suggestion = Did you mean { $text }?
usage-values = Possible values: { $values }
usage-usage = Usage: { $usage }
demo-refused = This command is not available in the demo: nothing was done.
demo-needs-machine = This needs a real machine, so the demo does not do it.
demo-refused-next = “sfha --demo” opens the console on a simulated cluster, where you can try everything.
usage-help = “sfha help” lists the available commands.

## Dashboard

view-overview = Cluster
view-logs = Log
view-help = Help
stale-stopped = Daemon stopped, data is { $age } old. Press w to start it.
stale = Data is { $age } old. Retrying every two seconds.
head-maintenance = MAINTENANCE
key-concerns = alerts
concerns-title = Alerts
no-concerns = All OK.
link-demo = demo
link-connecting = connecting…
link-up = live
link-none = not connected
link-new = new server
link-read-only = read-only
link-lost = disconnected for { $age }
seen-from = seen from { $node }
head-quorum = quorum
head-votes = { $votes }/{ $expected } (min. { $needed })
head-leader = leader
head-detection-value = detection time { $time } ({ $profile })
outlook-cut-off = This node is cut off: look at the cluster on another node.
outlook-act = You have to act. Out of service: { $names }.
outlook-wait = Recovering automatically: { $names }.
outlook-check = All resources are active, but a health check fails.
outlook-degraded = Running, but not working properly: { $names }.
outlook-single-point = Everything is running, but not every node could be replaced.
outlook-last = Everything is served, but one more failure would stop it all.
outlook-later = Everything is served: the repair can wait.
incident-title = Incident
incident-since = for { $age }
incident-cause = Cause, { $time }: { $text }
incident-target = { $node } is taking over
incident-on = on { $nodes }
incident-more = { $count ->
        [one] + { $count } more alert (key a)
       *[other] + { $count } more alerts (key a)
    }
incident-and = {"; "}
incident-fencing = fencing: { $phase }
incident-well = In service: { $places }
incident-place = { $names } on { $node }
incident-counts = { $vips ->
        [one] { $vips } VIP
       *[other] { $vips } VIPs
    } and { $services ->
        [one] { $services } service
       *[other] { $services } services
    }, on { $nodes ->
        [one] { $nodes } node
       *[other] { $nodes } nodes
    }
section-readiness = Could run on
section-placement = Active resources, by node
more-concerns = { $count ->
        [one] + { $count } more
       *[other] + { $count } more
    }
section-nodes = Nodes { $online }/{ $count }
section-vips = VIPs { $active }/{ $count }
section-services = Services { $count }
section-mesh = Mesh { $connected }/{ $count }
section-logs = Daemon log
col-name = NAME
problem-no-interface = no usable interface
not-ready = { $nodes } cannot take over { $names }: { $why }.
not-ready-data = A takeover of { $names } by { $nodes } would leave behind { $data }.
not-ready-absent = { $names } cannot start in full on { $nodes }: { $why }.
not-ready-remedy = { $reason ->
        [no-docker] Install Docker there, or start it: systemctl restart docker
        [no-project] { $name ->
            [no-value] Install Compose there; sfha notices it within a minute.
           *[other] In that folder, run: docker compose config (Debian 12: docker-compose config)
        }
        [no-image] With --replicate, sfha copies it from the holder. Otherwise copy it there if it is built, or fetch it: docker pull { $name }
        [slow-compose] Check the load of that node, and its disks.
        [other-project] Put the same Compose and .env files on all nodes. If they are new, restart the service.
        [other-image] Put the same image on all nodes. If it is new, restart the service.
        [no-room] Free space on Docker's disk there; see: docker system df
        [no-network] sfha creates it once the project runs. If it stays missing, free its subnet on that node, and stop the containers that use a network of that name.
        [no-volume] Create it there, with the same options: docker volume create { $name }
        [no-path] Copy it to that node.
        [no-data] Mount it there, or copy its files. If it is a folder that may stay empty, create the file { $name }/.sfha-accept there.
        [volume-elsewhere] The project waits for that node. To replicate its data, run “sfha service set { $service } --replicate”. If each node is meant to have its own data, use --local-data instead.
        [old-compose] Install Compose 2 there: the package docker-compose-v2 (Ubuntu) or docker-compose-plugin (Docker's repository).
        [too-few-processors] Lower “cpus” or “cpuset” in the Compose file, and restart the service.
        [no-runtime] Install it there, and add it to /etc/docker/daemon.json.
        [no-gpu] Install a GPU there, with its driver and its container toolkit.
        [no-device] Attach it there, or take it out of the container's settings.
        [no-address] Publish the port on the VIP, or without an address, and create the container again.
        [old-docker] Upgrade Docker there: an older one may not read the data.
        [other-docker-setting] Set it there, in /etc/docker/daemon.json or /etc/containerd/config.toml. Remove the setting if it is null.
        [other-docker-root] Docker has another data-root there, with other files in a volume of that name. Move these files away.
        [name-taken] Set another COMPOSE_PROJECT_NAME in the .env file of one of them.
        [local-data] Replicate that data (--replicate, or “replicas.folders”), or put it on shared storage. If each node is meant to have its own, use --exclude or --local-data with sfha service set.
        [not-in-sync] If it does not catch up, see its log there.
        [replay-late] If this lasts, look for a long query or a paused replay there.
        [other-settings] Use the same on all nodes (PostgreSQL: pg_hba.conf, pg_ident.conf; a volume: the UIDs), then reload.
        [too-few-nodes] It takes three nodes, and more copies in sync than min_copies.
        [check-pending] Details: sfha health
        [no-interface] { $service ->
            [docker] A macvlan or ipvlan network of Docker lies on it. Give that node an interface of that name.
           *[other] Check the interface and its address, or change “interface” in config.yml.
        }
        [no-link] Check the cable and the switch port.
        [no-gateway] Check the network between the node and its gateway.
        [check-failed] Details: sfha health
        [provider] Details: sfha doctor
        [no-unit] Install or unmask it there.
        [standby-unit] Read its log there: journalctl -u { $name }
        [disk] Free some space, or repair the disk.
        [no-guard] Start it there: systemctl restart sfha-guard
        [not-recorded] Repair the disks that sfha status reports.
       *[other] { $name ->
            [no-value] Read the log there: sfha logs
           *[other] Fix the cause, then run: sfha service cleanup { $name }
        }
    }
remedy-symlink = On that node, move away whatever has that name, and run: { $command }
lacks-interface = no interface { $name }
lacks-provider = calls to the provider fail
lacks-unit = { $name } missing or masked
lacks-standby-unit = standby unit { $name } failed
lacks-success = it has failed there
lacks-disk = disk full or faulty
lacks-guard = sfha-guard not running
lacks-record = its return is not recorded
lacks-copy = copy not in sync
lacks-replay = replay is late
lacks-sync = asynchronous copy
lacks-settings = access rules differ from the primary's
lacks-nodes = too few nodes or copies would be left
lacks-permission = not in “only”
lacks-docker = Docker not responding
lacks-project = no valid Compose project in { $name }
lacks-image = image { $name } missing
lacks-slow-compose = Compose takes too long to read { $name }
lacks-other-project = { $name } differs from the project that runs
lacks-other-image = image { $name } differs from the one that runs
lacks-room = no room for image { $name }
lacks-network = Docker network { $name } missing
lacks-volume = Docker volume { $name } missing
lacks-path = { $name } missing
lacks-files = { $name } is empty or not mounted
lacks-own-volume = the data of Docker volume { $name } is on another node
lacks-new-compose = Compose 1 does not work with Docker 26 or later
lacks-processors = a container needs { $name } processors
lacks-runtime = Docker has no runtime { $name }
lacks-gpu = no GPU for container { $name }
lacks-device = device { $name } missing
lacks-address = a port is published on { $name }, which is not its address
lacks-new-docker = Docker is older than version { $name }
lacks-docker-setting = Docker lacks the setting { $name }
lacks-other-docker-root = Docker does not use { $name }
lacks-name = the project in { $name } has the same name
lacks-data = a takeover would leave behind { $name }
lacks-link = no link on { $name }
lacks-gateway = gateway { $name } not responding
lacks-check = check { $name } failing
lacks-result = check { $name } has no result yet
lacks-recovering = link or gateway back, not stable yet
problem-address-refused = address rejected
problem-own-address = already one of the node's own addresses
problem-netlink = netlink error
problem-duplicate-address = address conflict
problem-start-failed = failed to start
problem-start-timed-out = start timed out
problem-no-such-unit = unit not found
problem-unit-masked = unit masked
problem-stop-failed = failed to stop
problem-unit-failed = unit failed
problem-apart = kept apart from { $names }
problem-unhealthy = health check failing
problem-not-recorded = too few nodes can write its start to disk; check their daemons and disks
problem-standby-unit-runs = its standby unit there cannot be stopped
problem-writes-wait = writes wait for a missing copy
problem-disk-failed = the disk with its data has stalled or failed
problem-invalid-setting = a setting in config.yml is missing or invalid
problem-internal = internal error (sfha logs)
problem-fence-unconfirmed = not confirmed to be off
problem-fence-unreachable = the device is not responding
problem-fence-denied = the device denies access
problem-fence-target = the device does not know the machine
problem-fence-failed = the device reports an error
problem-agent-missing = the agent is not installed
col-holds = RESOURCES
col-problem = PROBLEM
col-rx-rate = RX/S
col-tx-rate = TX/S
col-traffic = TRAFFIC
graph-rx = Received, { $whose }
graph-tx = Sent, { $whose }
graph-rx-short = Received
graph-tx-short = Sent
graph-all = whole mesh
graph-past = -{ $minutes } min
graph-now = now
waiting = Waiting for the cluster state…
retrying = Retrying every two seconds; q to quit.
no-logs = No lines.
logs-following = following
details-node = Node { $name }
details-vip = VIP { $name }
details-service = Service { $name }
details-peer = Peer { $name }
details-gone = This item no longer exists.
yes = yes
no = no
ago = { $age } ago
traffic = { $total }, { $rate }
pair-state = State
pair-site = Site
pair-role = Role
pair-id = Corosync id
pair-address = Address
pair-member = Member
pair-daemon = Daemon
pair-standby = Standby
pair-holds = Resources
pair-interface = Interface
pair-holder = Node
pair-problem = Problem
pair-waits = Waiting
pair-unit = Unit
pair-standby-unit = Standby unit
pair-health = Health
pair-failures = Failures
pair-handshake = Handshake
pair-endpoint = Endpoint
pair-path = Path
pair-rtt = Latency
pair-loss = Loss
pair-mesh-address = Address
pair-keepalive = Keepalive
pair-rx = Received
pair-tx = Sent
pair-key = Key
notice-no-link = Not connected to the daemon.
notice-already-standby = { $node } is already in standby.
notice-not-standby = { $node } is not in standby.
notice-rotate-away = Keys can only change with all nodes. Missing: { $nodes }.
help-keys = KEYS
help-marks = SYMBOLS
help-good = normal
help-warn = intended, or sfha is handling it
help-bad = failure; in red: you have to act
key-up = up
key-down = down
key-open = details
key-standby = standby
key-standby-node = node to standby
key-unstandby = return to service
key-maintenance = maintenance
key-page-up = ten lines up
key-page-down = ten lines down
key-first = first
key-last = last
key-next-view = next view
key-overview = cluster
key-logs = log
key-help = help
key-back = back
key-redraw = redraw
key-suspend = suspend
key-quit = quit
key-confirm = confirm
key-cancel = cancel
key-close = close
key-name-up = Up
key-name-down = Down
key-name-enter = Enter
key-name-esc = Esc
key-name-page-up = PgUp
key-name-page-down = PgDn
key-name-home = Home
key-name-end = End

## The configuration file

config-valid = { $path } is valid{ $warnings ->
        [0] .
        [one] , with { $warnings } warning.
       *[other] , with { $warnings } warnings.
    }
config-invalid = { $path }: { $count ->
        [one] { $count } error.
       *[other] { $count } errors.
    }
finding-head-error = error: { $message }
finding-head-warning = warning: { $message }
reload-nothing = Nothing to change: the cluster already matches this file.
reload-local = This node has also read its hooks again.
reload-would = Dry run: { $count ->
        [one] { $count } entry would change.
       *[other] { $count } entries would change.
    }
reload-done = { $count ->
        [one] { $count } entry changed in the cluster.
       *[other] { $count } entries changed in the cluster.
    }
change-kind = { $kind ->
        [vip] VIP
        [service] service
        [health-check] health check
        [constraint] constraint
        [failback] failback
        [qdevice] qdevice
        [priority] priority of
       *[other] { $kind }
    }
change-added = Addition: { $what }
change-removed = Removal: { $what }
change-value = { $key }: { $from } → { $to }
change-new-value = { $key }: { $to }
change-secret = A secret value changes.
change-of-check = health check, { $what }
change-none = (none)
change-imports = { $name } restarts. On the other nodes, the new folders are moved aside.
change-restarts = { $name } restarts, with the resources that depend on it.
change-moves = { $name } may move to another node.
set-help = Other settings stay as they are. An empty value clears a list: --prefer=
set-no-option = No setting was given.
set-no-option-next = To list the options: sfha { $command } --help
set-nothing = Nothing to change: { $name } already has these settings.
set-would = Dry run: { $name } would change.
set-done = { $name }: settings changed.
set-check-untried = The check was not tried: { $name } is not running.
set-check-unknown = The check could not be tried. { $why }
ask-set-failing = Use this check anyway?
ask-set = Change { $name }?
service-logs-empty = The log of { $name } on { $node } is empty.
export-masked = Masked, as they may be secret: { $names }
    On this cluster, “sfha apply” keeps these values. They are in { $path }.
apply-removes = These are not in the file, and will be stopped and removed:
ask-apply = Apply this file?
config-is-shared = It has no section “node”: it is a file for “sfha apply”, not a config.yml.
propagate-in-step = All nodes present have the same state.
propagate-behind = The nodes present have different states, or are synchronising.
config-file-in-step = This node's config.yml matches the cluster state.
config-file-edited = This node's config.yml has been edited. To see what would change: sfha reload --dry-run
config-file-invalid = This node's config.yml has errors. To show them: sfha config-check
concern-config = config.yml on { $node } has errors and is no longer updated: sfha config-check, then sfha reload.
col-version = VERSION
col-hash = HASH
col-program = SFHA
cmd-config-check = Check a config.yml or a file for apply, even without a daemon
cmd-config-example = Print a complete config.yml with comments
cmd-config-export = Print the cluster's configuration, as apply takes it
cmd-propagate = Compare the cluster state between nodes
arg-config-file = File [default: /etc/sfha/config.yml]
arg-reload-dry-run = Show the changes without applying them
finding-syntax = Invalid YAML: { $cause }.
    .next = Check the indentation, quotes and brackets, here or just above.
finding-tab = This line is indented with a tab.
    .next = Use spaces instead.
finding-stray-character = This line has { $kind ->
        [space] a no-break or other special space
        [quote] a curly quote
       *[other] an invisible character
    } ({ $value }).
    .next = It often comes from pasted text: type this part again.
finding-needs-quotes = This value needs quotes.
    .next = For example: "[fd00::1]:22", or "@admins".
finding-alias = Anchors (&) and aliases (*) are not supported.
    .next = Repeat the value. Text that starts with & or * must be quoted.
finding-tag = YAML tags (“!”) are not supported.
    .next = Remove it. Text that starts with “!” must be quoted.
finding-second-document = A second YAML document starts here.
    .next = Only one is allowed: remove the line “---”.
finding-too-deep = Nested too deeply: the limit is { $limit } levels.
finding-too-large = The file exceeds { $limit } bytes.
finding-unknown-key = Unknown key here: “{ $name }”.
    .next = { $suggestion ->
        [no-value] Possible keys: { $allowed }
       *[other] Did you mean “{ $suggestion }”?
    }
finding-duplicate-key = Duplicate key: “{ $name }”, already on line { $first }.
    .next = Keep one of the two.
finding-missing-key = Missing key: “{ $name }”.
    .next = Add it, with its value.
finding-conflicting-keys = “{ $name }” and “{ $other }” define the same setting.
    .next = Keep one of the two.
finding-not-for-type = The key “{ $name }” cannot be used with type “{ $kind }”.
    .next = Remove it, or change the type.
finding-wrong-type = Expected { $wanted ->
        [map] keys and their values
        [list] a list
        [number] a number
        [bool] true or false
       *[other] text
    }.
    .next = Found { $found ->
        [map] keys and their values
        [list] a list
        [number] a number
        [bool] true or false
       *[other] text
    }.
finding-not-allowed = Value not allowed here: “{ $value }”.
    .next = { $suggestion ->
        [no-value] Possible values: { $allowed }
       *[other] Did you mean “{ $suggestion }”?
    }
finding-out-of-range = “{ $value }” is not a whole number from { $least } to { $most }.
finding-bad-duration = “{ $value }” is not a duration.
    .next = For example: 500ms, 20s, 5m, 1h 30m.
finding-duration-range = “{ $value }” is not between { $least } and { $most }.
finding-bad-name = Invalid name: “{ $value }”.
    .next = Use up to 63 unaccented letters, digits, “-”, “_” and “.”, starting with a letter or digit.
finding-bad-address = “{ $value }” is not an IP address.
    .next = For example: 192.168.1.100, or 192.168.1.100/24.
finding-not-a-host = { $value } cannot be a machine's address.
    .next = Choose a free address in the network, not the first or last one.
finding-bad-interface = “{ $value }” is not an interface name.
    .next = To list the interfaces: ip link
finding-bad-gateway = “{ $value }” is not the address of a gateway.
    .next = For example: 192.168.1.1, or auto for that of the default route.
finding-bad-route = “{ $value }” is not a route for this VIP.
    .next = Write it as for “ip route”, for example: default via 192.168.1.1
finding-bad-unit = “{ $value }” is not a systemd unit that the cluster can start.
    .next = For example: nginx.service.
finding-bad-alert = This is no URL for alerts.
    .next = Give the name as the key and the URL as its value, and percent-encode the special characters of a password. To see the forms of URLs: sfha alert add --help
finding-bad-url = Invalid URL: “{ $value }”.
    .next = Use http or https, a port up to 65535, no password and no spaces: http://127.0.0.1:8080/health
finding-needs-https = Fencing does not work with this URL: the token is only sent over HTTPS.
    .next = Start the URL with https://.
finding-two-prefixes = Two prefixes: /{ $other } in “ip”, /{ $value } in “cidr”. /{ $value } is used.
    .next = Keep one of the two.
finding-wide-prefix = With this prefix, the node treats all of { $network } as local.
    .next = Did you mean /{ $suggestion }?
finding-bad-target = “{ $value }” does not have the form HOST:PORT.
    .next = For example: 127.0.0.1:22, or "[fd00::1]:22".
finding-bad-host = “{ $value }” is not an address or a host name.
    .next = For example: 192.168.1.9, or qnetd.example.com.
finding-bad-path = “{ $value }” is not an absolute path.
    .next = An absolute path starts with “/”.
finding-bad-listen = “{ $value }” is not ADDRESS:PORT or an absolute path.
    .next = For example: 127.0.0.1:9777, or /run/sfha/metrics.sock.
finding-bad-placeholder = Unknown placeholder: “{ $name }”.
    .next = Choose from: { $allowed }.
finding-bad-json = This text is not valid JSON (error at { $cause }).
    .next = Put every value between double quotes, placeholders included.
finding-empty-command = Missing program.
    .next = For example: [/usr/local/bin/test, argument].
finding-bad-fingerprint = “{ $value }” is not a SHA-256 fingerprint.
    .next = 64 hexadecimal digits, with or without colons, as shown by “pvenode cert info”.
finding-bad-agent = “{ $value }” is not the name of a fence agent.
    .next = For example: fence_ipmilan. To list the installed agents: ls /usr/sbin/fence_*
finding-bad-driver = “{ $value }” is not a driver.
    .next = Write postgresql, redis, volume, or the absolute path of a program.
finding-bad-size = “{ $value }” is not a size.
    .next = Write it with its unit, such as 800M or 20G.
finding-bad-replicas = { $parameter }: “{ $value }” does not fit this replicated service.
    .next = { $parameter ->
        [unit] Use postgresql@15-main (version 15 or later), redis-server, or a .service unit with your own driver. Remove standby_unit.
        [options] PostgreSQL has the options synchronous (true or false) and port; Redis has none.
        [max_lag] Use 0, or 1s to 10min.
        [folders] List 1 to 64 absolute paths of the application's own folders, none inside another.
        [size] Use 512M to 16T.
        [driver] folders, size and the intervals are for the driver volume.
       *[min_copies] A value above 1 needs synchronous replication, and a max_lag above 0.
    }
finding-bad-resource-agent = “{ $value }” is not the name of an OCF agent.
    .next = For example: heartbeat:Filesystem. To list the installed agents: ls /usr/lib/ocf/resource.d/*
finding-shared-secret = { $name }: a secret cannot be in the configuration shared by all nodes.
    .next = Put it in the agent's options_file.
finding-masked = “sfha config-export” has masked this value.
    .next = Write the real value, from the config.yml of the exported cluster. A mask only works for an entry that this cluster has.
finding-unknown-placeholder = { $nodes ->
        [no-value] No node has a value for “{ $name }”.
       *[other] “{ $name }” has no value for { $nodes }.
    }
    .next = Add “{ $name }” to the node's options (stonith.nodes.NODE.options).
finding-duplicate-name = Duplicate name: “{ $name }”, already on line { $first }.
    .next = A VIP and a service cannot have the same name: choose another one.
finding-duplicate-address = Address { $value } already belongs to another VIP, on line { $first }.
finding-duplicate-unit = Unit { $value } already belongs to another service, on line { $first }.
finding-duplicate-constraint = Duplicate constraint, already on line { $first }.
finding-unknown-resource = There is no VIP or service named “{ $name }”.
    .next = Did you mean “{ $suggestion }”?
finding-unknown-service = There is no service named “{ $name }”.
    .next = Did you mean “{ $suggestion }”?
finding-unknown-node = The cluster has no node “{ $name }”.
    .next = Did you mean “{ $suggestion }”?
finding-tied-to-itself = “{ $name }” is tied to itself.
finding-cycle = Circular constraints: { $names }.
    .next = Remove one of them.
finding-apart-together = “{ $name }” and “{ $other }” are to be together and apart.
    .next = Remove one of the rules.
finding-too-few = Expected the names of at least two VIPs or services.
finding-too-many = Too many entries in { $what }: the limit is { $limit }.
finding-other-cluster = This file is for cluster “{ $value }”, but this node is in “{ $wanted }”.
    .next = A cluster cannot be renamed: restore “{ $wanted }”.
finding-local-section = “{ $name }” belongs to one node, and this file is for all of them.
    .next = Move this section to the node's /etc/sfha/config.yml.
finding-no-section = This file is empty.
    .next = To remove all resources, give “vips” an empty list.
finding-other-node = This file is for node “{ $value }”, but this node is “{ $wanted }”.
    .next = A node cannot be renamed: restore “{ $wanted }”.
finding-ignored = “{ $name }” no longer has any effect.
    .next = { $name ->
        [port] Remove this key. The port of the mesh is in /etc/sfha/mesh.yml.
       *[other] You can remove this key.
    }
finding-quorum-always = This key has no effect: without quorum, no resource is active and no node is fenced.
    .next = You can remove it.
finding-unverified = The server's certificate is not verified: another machine could respond in its place.
    .next = Specify its certificate authority instead (ca_file).
finding-nothing-proves-off = This webhook cannot prove that a node is off: its resources would never be taken over.
    .next = Add status_url. If the success of fence_url is enough, add “answer_is_proof: true” under “webhook” instead.
finding-no-remedy = { $name } is neither restarted nor moved after a failure.
    .next = Add “critical: true” and “restarts: 2”, or “critical: false” if that is intended.
finding-asks-vip = This check asks the VIP { $value }: it fails on all nodes at once and moves nothing.
    .next = Ask the service on the node itself, for example at 127.0.0.1.
finding-asks-node = This check names a node's address, { $value }: all nodes test that one, and nothing moves.
    .next = Ask the service on the node itself, for example at 127.0.0.1.
finding-watchdog-short = Watchdog timeout too short ({ $seconds } s): a mere daemon crash would reboot the machine.
    .next = Set at least { $least } s: systemd restarts the daemon within 5 s.
finding-watchdog-before-stop = The watchdog reboots the machine after { $seconds } s, but { $name } may take { $stop } s to stop.
    .next = Set at least { $least } s, or a shorter stop_timeout. After a daemon crash or loss of quorum, the watchdog is not fed while services are stopping.
finding-secret-in-file = { $name } contains a secret, in a file that other users can read.
    .next = Put it in a separate file, or protect this one: chmod 600.
finding-write-is-root = Write access amounts to root on every node: { $names }.
    .next = Only list administrators of the whole cluster. To view it, “read” is enough.
finding-unknown = Error unknown to this version: { $code }.
## Dashboard: views

view-mesh = Mesh
view-resources = Resources
view-nodes = Nodes
view-fencing = Fencing
view-events = Events
head-busy = { $title }: in progress
search = Search:
search-found = { $shown }/{ $total }
list-filter = filter “{ $filter }”: { $shown }/{ $total }
list-sorted = sorted by { $by }
list-sorted-reverse = sorted by { $by }, reversed
sort-name = name
sort-state = state
sort-node = node
sort-id = id
sort-holds = load
sort-handshake = handshake
sort-received = received
sort-sent = sent
sort-rtt = latency
sort-loss = loss
no-match = No results.
no-mesh = This cluster has no mesh.
more-well = { $count ->
        [one] { $count } more in normal state ({ $view })
       *[other] { $count } more in normal state ({ $view })
    }
many-well = All normal ({ $view }).
holds-many = { $vips ->
        [one] { $vips } VIP
       *[other] { $vips } VIPs
    }, { $services ->
        [one] { $services } service
       *[other] { $services } services
    }
col-health = HEALTH
col-fencing = FENCING
section-checks = Health checks { $good }/{ $count }
section-constraints = Constraints { $count }
col-constraint = RULE
col-state-version = CONFIGURATION
details-constraint = Constraint
pair-bound = Resource
pair-rule = Rule
pair-prefers = Preferences
pair-only = Only on
pair-load = Daemon load
constraint-with = on the same node as { $name }
constraint-after = after { $name }
constraint-group = group: { $names }
group-well = Group { $name }: { $count } services active on { $node } ({ $names })
same-for-others = { $text } (likewise for { $count } other services)
group-state = Group { $name }: { $count } services, each { $state } ({ $names })
group-checks = { $count } health checks of grouped services pass.
group-kept = Old data is kept for { $count } of them. To see it: sfha service list
constraint-apart = not on the node of { $names }
constraint-kept = satisfied
constraint-broken = waiting
constraint-idle = not applicable
state-short = { $epoch }.{ $version } { $hash }
load-cpu = { $share } of a core
load-since = started { $age } ago
why-preferred = { $node } is its preferred node.
why-prefers = Preferred nodes, in order: { $nodes }.
why-with = Always on the same node as { $name }.
why-after = Starts after { $name }.
why-kept-apart = Never on the same node as { $names }.
why-apart = No node left: { $why }.
why-followed = { $name } always moves with it.
section-here = This node in the mesh
section-matrix = Node to node
matrix-known = { $known } of { $pairs } paths known
matrix-legend = latency in ms from row to column; * relayed, { $bad } no reply, { $unknown } unknown
section-fencing = Fencing
section-fencing-history = Lost nodes and fencing
fencing-pending = pending
fencing-none = no action
fencing-off-means = A lost node is not powered off; its VIPs are taken over after { $delay }.
fencing-off-next = Quorum and address lifetimes prevent duplicates.
section-events = Events
section-chain = Chain of events
events-some = { $shown } of { $total }
events-warn = warnings and errors
events-bad = errors
key-only = type
key-worse = severity
events-following = following
events-count = { $count ->
        [one] { $count } event
       *[other] { $count } events
    }
no-events = No events.
section-targets = Modules
logs-looking = scrolling; Esc to follow
logs-marked = “{ $filter }” highlighted
view-service = Service
pair-check = Check
pair-volume = Volume
pair-wear = Wear
pair-folders = Folders
key-service-log = log
key-sideways = rest of the lines
key-zoom = enlarge
key-log-node = other node
screen-back = Esc back
screen-not-permitted = Logs and containers are for operators (access.operate) and above.
screen-node-away = { $node } does not answer, so its log cannot be read.
screen-volume = { $free } free of { $size }
screen-containers = Containers { $count }
screen-container-cpu = CPU { $time }
screen-container-done = finished
screen-container-exit = exited ({ $code })
screen-container-state = { $state ->
        [running] running
        [starting] starting
        [unhealthy] unhealthy
        [restarting] restarting
        [paused] paused
        [exited] exited
       *[other] { $state }
    }
screen-copies = Copies
screen-placement = Placement
screen-lag = lag over { $time }: up to { $most }
screen-failure = Last failure
screen-failure-at = { $time } on { $node }
screen-log = { $node ->
        [no-value] Log of { $name }
       *[other] Log of { $name } on { $node }
    }
screen-log-moved = continued on { $node }
screen-log-skipped = too many lines: some are left out
screen-log-filter = only “{ $filter }”
screen-log-column = from column { $column }
screen-log-chosen = chosen node
screen-log-waiting = Reading the log.
screen-log-empty = No lines on this node.
log-unread = Cannot read the output of { $sources }. Check Docker and its logging driver on { $node }.
section-site = Site { $site } { $online }/{ $count }
section-no-site = No site { $online }/{ $count }
section-site-lines = Lines between the sites
site-line-up = up
site-line-lossy = losing packets
site-line-partly = partly broken
site-line-relayed = relayed
site-line-broken = broken
site-line-silent = no answer
site-line-rtt = round trip { $time }
site-line-loss = loss { $share }
details-check = Check { $name }
pair-version = Version
pair-state-version = Configuration
state-version = { $epoch }.{ $version } ({ $hash })
pair-kind = Type
pair-service = Service
pair-vip = VIP
pair-on-nodes = Per node
on-node = { $node }: { $state }
pair-error = Error
pair-backend = WireGuard
mesh-here-up = up
mesh-here-down = down
graph-rtt = Latency
graph-loss = Loss
format-short-seconds = { $n }s

## Dashboard: events

kind-cluster = cluster
kind-node = node
kind-vip = VIP
kind-service = service
kind-check = check
kind-mesh = mesh
kind-fencing = fencing
event-link-lost = Connection to the daemon lost.
event-link-back = Connection to the daemon restored.
event-node-added = { $node } joined the cluster.
event-node-removed = { $node } was removed from the cluster.
event-node-lost = { $how ->
        [stopped] { $node } went offline after its daemon was stopped.
        [unnoticed] { $node } was cut off for a while.
       *[other] { $node } is not responding.
    }
event-node-online = { $node } is online.
event-node-back = { $node } is back.
event-node-stepped-out = { $node } left the ring: its path to { $names } loses or delays packets.
event-node-cloned = Two machines are running as { $node }.
event-node-paused = { $node } stood still for at least { $time }: a snapshot, a migration or overload.
event-node-outdated = The state of { $node } predates other nodes, which have quorum.
event-disk-failed = { $node } cannot write the cluster state.
event-disk-stalled = The disk of { $node } is not responding.
event-disk-recovered = { $node } can write the cluster state again.
event-copy-stale = The copy of { $name } on { $node } is out of sync.
event-copy-late = The copy of { $name } on { $node } is late with its replay.
event-copy-in-sync = The copy of { $name } on { $node } is in sync.
event-operation-begun = { $snapshot ->
        [no-value] { $title } has begun.
       *[other] { $title } to the snapshot { $snapshot } has begun.
    }
event-operation-done = { $title } has succeeded.
event-snapshots-deleted = { $reason ->
        [forgotten] An operator deleted the snapshot { $snapshot } of { $name } on { $node }
        [no-room] { $node } deleted snapshots of { $name }, from { $snapshot } on, because the volume is almost full
        [replaced] A full copy of { $name } replaced the snapshots on { $node }, from { $snapshot } on
       *[other] { $node } deleted snapshots of { $name }
    }
event-copy-kept = Earlier data of { $name } is kept on { $node }, in { $path }.
event-only-relay = If { $node } fails, other nodes lose their only relay.
event-single-point-over = The cluster would survive the failure of { $node } again.
event-daemon-lost = { $how ->
        [stopped] The daemon on { $node } was stopped.
       *[other] The daemon on { $node } is not responding.
    }
event-daemon-back = The daemon on { $node } is back.
event-standby = { $node } was put in standby.
event-unstandby = { $node } was returned to service.
event-quorum = Quorum reached.
event-device-lost = The qdevice is not voting: { $why }.
event-device-back = The qdevice is voting again.
event-no-quorum = Quorum lost.
event-leader = { $node } is the new leader.
event-no-leader = The cluster has no leader.
event-maintenance-on = Maintenance enabled.
event-maintenance-off = Maintenance disabled.
event-fencing = Fencing of { $node } requested.
event-fencing-begun = Powering off { $node } with { $level }.
event-fencing-try-failed = Failed to power off { $node } with { $level }: { $why }.
event-fencing-failed = Fencing of { $node } failed at every level: { $why }.
event-fencing-held = Fencing of { $node } suspended: { $why ->
        [too-soon] this node has just been powered off
        [maintenance] maintenance
        [no-driver] no device can power it off
       *[other] unknown reason
    }.
event-fencing-storm = Too many fencings in five minutes: fencing of { $node } is suspended.
event-fencing-confirmed = { $node } confirmed to be off by { $by }.
event-fencing-handed-over = { $to } is continuing the fencing of { $node }.
event-fencing-over = Fencing of { $node } completed.
event-fencing-needless = { $node } no longer needs to be fenced.
event-unfence-begun = { $by } asked to power on { $node }.
event-unfence-done = { $node } was powered on.
event-unfence-failed = Failed to power on { $node }: { $why }.
event-fencing-test-failed = Fencing test: { $level } cannot power off { $node }: { $why }.
event-fencing-test-good = Fencing test: { $level } can power off { $node } again.
event-role = { $role ->
        [primary] { $node } is active for { $name }.
        [backup] { $node } is on standby for { $name }.
       *[stopped] { $node } can no longer run { $name }.
    }
event-vip-added = VIP { $name } added.
event-vip-removed = VIP { $name } removed.
event-vip-problem = VIP { $name }: { $why }.
event-vip-degraded = VIP { $name }: { $why } ({ $node }).
event-vip-recovered = VIP { $name }: link and gateway OK again on { $node }.
event-vip-active = VIP { $name } active on { $node }.
event-check-bad = Check { $name } is failing.
event-check-good = Check { $name } is OK again.
event-project-problem = Service { $name } on { $node }: “{ $reason }”.
event-service-added = Service { $name } added.
event-service-removed = Service { $name } removed.
event-peer-stale = { $node } is not responding on the mesh.
event-peer-answers = { $node } is responding on the mesh.
event-peer-connected = { $node } is responding on the mesh again.
event-peer-path = Path to { $node }: { $path }.
event-peer-key = { $node } has a new key.
event-daemon-started = The daemon on { $node } has started.
event-corosync-lost = { $node } has lost access to Corosync.
event-corosync-back = { $node } has access to Corosync again.
event-config-changed = The cluster configuration has changed (version { $version }).
event-config-differences = Configuration changed: { $differences }.
event-difference-of = { $kind ->
        [cluster] the cluster
        [node] { $name }
        [peer] peer { $name }
        [token] token { $name }
        [vip] VIP { $name }
        [service] service { $name }
        [health-check] health check { $name }
        [constraint] constraint { $name }
        [alerts] the alerts
        [providers] the providers
        [qdevice] the qdevice
        [stonith] fencing
       *[other] { $kind } { $name }
    }
setting-name = { $field ->
        [address] address
        [ip] address
        [cidr] prefix length
        [interface] interface
        [prefer] preferred nodes
        [only] allowed nodes
        [with] companions
        [track] tracked interfaces
        [gateway] gateway
        [routes] routes
        [label] label
        [unit] unit
        [standby_unit] standby unit
        [exclude] excluded folders
        [local_data] local data
        [critical] failover on failure
        [restarts] restarts
        [failure_expiry] failure expiry
        [start_timeout] start timeout
        [stop_timeout] stop timeout
        [cut_off_timeout] cut-off timeout
        [async] asynchronous copies
        [min_copies] minimum of copies
        [max_lag] lag limit
        [folders] replicated folders
        [size] volume size
        [in_sync] copies in sync
        [rebuild] copies to rebuild
        [restart] copies to restart
        [type] type
        [target] target
        [url] URL
        [interval] interval
        [timeout] timeout
        [fall] failure threshold
        [rise] recovery threshold
        [start_grace] grace period
        [service] service
        [vip] VIP
        [public_key] key
        [endpoint] endpoint
        [standby] standby
        [priority] priority
        [site] site
        [maintenance] maintenance
        [maintenance_until] end of maintenance
        [profile] profile
        [failback] failback
        [auto_remove_after] removal delay
        [mtu] MTU
        [hosts] host names
        [secret] secret
        [certificate] certificate
        [enabled] activation
        [dry_run] dry run
        [levels] levels
       *[other] setting “{ $key }”
    }
event-difference-rule = { $rule ->
        [colocation] colocation { $names }
        [order] order { $names }
        [apart] apart { $names }
        [group] group { $names }
       *[other] { $rule } { $names }
    }
event-difference-stopped = { $stopped ->
        [true] { $what } stopped
       *[other] { $what } started
    }
event-difference-added = { $what } added
event-difference-removed = { $what } removed
event-difference-from-to = { $field } of { $what } changed from { $from } to { $to }
event-difference-set = { $field } of { $what } set to { $to }
event-difference-unset = { $field } of { $what } cleared (was { $from })
event-difference-hidden = { $field } of { $what } changed
event-difference-more = { $count ->
        [one] { $count } more change
       *[other] { $count } more changes
    }
event-failover-requested = Failover of { $name } to { $node } requested.
event-cleanup-requested = Failures of service { $name } cleared.
event-restart-requested = Restart of { $name } requested.
event-mesh-down-requested = Shutdown of the mesh on { $node } requested.
event-by = By { $user } on { $node }.
event-by-login = By { $login } (as { $user }) on { $node }.
event-seen-by = Seen by { $node }.
event-vip-lost = { $node ->
        [no-value] VIP { $name } lost.
       *[other] VIP { $name } lost by { $node }.
    }
event-vip-moved = VIP { $name } moved from { $from } to { $to }.
event-vip-conflict = VIP { $name }: { $by } is using the same address.
event-vip-conflict-over = VIP { $name }: address conflict resolved.
event-service-started = Service { $name } started on { $node }.
event-service-moved = Service { $name } moved from { $from } to { $to }.
event-service-stopped = { $node ->
        [no-value] Service { $name } stopped.
       *[other] Service { $name } stopped on { $node }.
    }
event-service-lost = Service { $name } was lost with { $node }.
event-unseen = State of { $name } unknown: no quorum.
event-service-failed-why = { $node ->
        [no-value] Service { $name } failed: { $why }.
       *[other] Service { $name } failed on { $node }: { $why }.
    }
event-service-failed = { $node ->
        [no-value] Service { $name } failed.
       *[other] Service { $name } failed on { $node }.
    }
event-link-down = Link { $link } can no longer reach { $node }.
event-link-up = Link { $link } can reach { $node } again.
event-other = Event unknown to this version.
happened-unserved = unavailable for { $time }
happened-stopped = stopped for { $time }
happened-after = after { $time }
no-history = No events.
history-dropped = { $count ->
        [one] { $count } change was too fast to be recorded.
       *[other] { $count } changes were too fast to be recorded.
    }
events-lost = Connection to the daemon lost, retrying.
check-cluster = cluster { $cluster }: { $text }

## Dashboard: why

why = Why
why-holder = Active on { $node }; no reason to move it.
why-runs = Active on { $node }; no reason to move it.
why-node = { $node } ({ $why })
why-not = Cannot take over: { $nodes }.
why-maintenance = Maintenance: failovers are suspended.
why-vip-unhealthy = No node passes its health check.
why-problem = Last attempt: { $why }.
why-lacking = { $node }: { $why }. No other node is better.
why-waits = Its node is lost. Takeover waits until the address has certainly been released.
why-waits-fencing = Its node is lost. Takeover waits until fencing has powered it off.
why-no-quorum = Without quorum, this node starts nothing and knows nothing of the others.
why-nobody = No node can activate it.
why-releasing = Its holder is releasing it, before the takeover.
why-acquiring = The new node is activating it.
why-failed = The chosen node failed to activate it.
why-conflict = Another machine on the network is already using this address.
why-conflict-by = Another machine on the network, { $by }, is already using this address.
why-unhealthy = Its health check is failing.
why-elsewhere = The unit is also running on { $nodes }, outside sfha's control.
why-failures = { $count ->
        [one] { $count } failure recorded.
       *[other] { $count } failures recorded.
    }
why-fencing = Its fencing is not complete.
why-offline = Corosync no longer detects it.
why-no-daemon = Its sfhad daemon is not responding, but Corosync is running.
why-standby = Put in standby by an operator: it receives no resources.
why-event = { $time } { $text }

## Dashboard: wizards

menu-title = Actions
menu-running = in progress
menu-failed = failed
menu-begun = started
menu-done = finished
menu-nothing = No such action is possible now.
menu-services = Services
menu-vips = VIPs
menu-data = Data
menu-nodes = Nodes
menu-mesh = Mesh
menu-failures = Failures
menu-cluster = Cluster
key-protect = protect
key-submit = review
key-edit = edit
key-restart = (re)start
key-next-group = next group
stage-form = Input
stage-review = Review
stage-running = Progress
stage-done = Result
wizard-plan = What will happen
wizard-running = In progress for { $age }. You can leave this screen: the operation continues.
confirm-type = To confirm, type { $name }, then { $key }:
stopped-wizard = start the daemon
unconfigured-wizards = create or join a cluster, step by step
welcome = Welcome to sfha
welcome-about = This server is not in a cluster yet.
welcome-demo = To try it on a simulated cluster first: sfha --demo
wizard-start = Start the daemon
wizard-init = Create a cluster
wizard-join = Join a cluster
wizard-token = Invite a node
wizard-peer-add = Add a non-cluster peer
wizard-remove = Remove a node or peer
wizard-rotate = Change the WireGuard keys
wizard-failover = Move resources
wizard-standby = Put a node in standby
wizard-unstandby = Return a node to service
wizard-maintenance-on = Enable maintenance
wizard-maintenance-off = Disable maintenance
wizard-vip-add = Add a VIP
wizard-service-remove = Remove a service
wizard-service-cleanup = Clean up a failed service
wizard-service-stop = Stop a service
wizard-service-start = Start a service
wizard-service-restart = Restart a service
wizard-maintained = Maintenance of a resource
wizard-vip-remove = Remove a VIP
wizard-protect = Protect a service
about-protect = The cluster keeps it running: if its node fails, another one takes over.
wizard-service-set = Change a service
about-service-set = Its health check, its nodes, its restarts and its timeouts.
wizard-vip-set = Change a VIP
about-vip-set = Its address, its health check and its nodes.
wizard-announce = Announce the VIPs again
about-announce = For a router that still sends to the previous node (ARP).
wizard-reload = Apply this node's config.yml
about-reload = Reloads what you have edited in the file, after showing it.
wizard-check-add = Add a health check
about-check-add = Detects a service that runs but no longer answers.
wizard-check-set = Change a health check
about-check-set = Its target, its interval, and how many failures count.
wizard-check-remove = Remove a health check
about-check-remove = Its service or VIP stays in the cluster.
wizard-restart-copies = Restart all copies of a database
about-restart-copies = After a change of settings or a minor upgrade.
wizard-rebuild = Rebuild a copy
about-rebuild = A node gets a new copy of the primary's database or volume.
wizard-accept-loss = Start on an outdated copy (accept a loss)
about-accept-loss = The last resort, if no copy in sync will return.
wizard-volume-grow = Grow a volume
about-volume-grow = More room for replicated files, while the service runs.
wizard-volume-restore = Restore a snapshot of a volume
about-volume-restore = Returns the files to an earlier time. The present ones are kept.
wizard-volume-forget = Delete a kept snapshot
about-volume-forget = Frees the room of files that a volume kept after a failure or a restore.
wizard-revoke = Revoke a token
about-revoke = Lists the invitations that are still open, and cancels one.
wizard-witness = Choose a witness
about-witness = A witness only votes. It needs neither Docker nor room for data.
field-role = Role
wizard-site = Set the site of a node
about-site = With sites, sfha shows whether the cluster survives the loss of one.
wizard-profile = Change the detection profile
about-profile = How soon a node that does not answer counts as lost.
wizard-secrets = Renew the cluster's secrets
about-secrets = After a node or a backup may have been compromised.
wizard-leave = Leave the cluster
about-leave = This node hands over its resources and is removed permanently.
wizard-hosts = Publish names in /etc/hosts
about-hosts = Gives nodes, VIPs and peers a name on every node.
wizard-endpoint = Change this node's endpoint
about-endpoint = After its public address or its port forwarding has changed.
wizard-mtu = Change the MTU
about-mtu = Lower it if a path loses large packets.
wizard-auto-remove = Remove offline nodes automatically
about-auto-remove = For machines that are replaced rather than repaired.
wizard-qdevice = Set up a quorum device
about-qdevice = A qdevice is an outside vote that decides between two equal halves.
wizard-qdevice-remove = Remove the quorum device
about-qdevice-remove = Without the qdevice, only the nodes vote.
wizard-doctor = Diagnose this node
about-doctor = Runs sfha doctor: network, clock, files and programs.
wizard-firewall = Check and open the firewall
about-firewall = Shows which of sfha's ports this node blocks, before any change.
wizard-backup = Back up this node
about-backup = A backup of sfha's configuration and keys, not of your services' data.
wizard-report = Create a diagnostic archive
about-report = A report with logs and settings, without secrets.
wizard-finishing = Waiting for the operation in progress. Ctrl-C interrupts it halfway.
about-start = This node belongs to a cluster, but cannot take part in it without its daemon.
about-init = This node becomes the first of a new cluster. Others join it with a token.
about-join = This node joins an existing cluster, with a token created on one of its members.
about-token = A token allows one node to join the cluster, before it expires.
about-peer-add = A machine outside the cluster (administration, monitoring) joins the WireGuard mesh.
about-remove = The node or peer is permanently removed from the cluster and the mesh.
about-rotate = Each node gets a new WireGuard key, without interruption. An interrupted operation can be resumed.
about-failover = The leader's resources, or those that you choose, move to another node.
about-standby = The node's resources move away; it receives none until it returns to service. It keeps its vote.
about-unstandby = The node can receive VIPs and services again.
about-maintenance-on = Failovers, starts and stops are suspended on the whole cluster.
about-maintenance-off = sfha manages the cluster's resources again.
about-vip-add = The cluster keeps this address active on one node at a time.
about-service-cleanup = The cluster forgets the service's failures, so any node may try again.
about-service-stop = It stays stopped on all nodes until you start it.
about-service-start = Starts a service that an operator has stopped.
about-service-restart = It stops and starts again on the same node.
about-maintained = sfha leaves one VIP or service alone. The others still fail over.
about-service-remove = The unit is stopped and no longer managed by the cluster.
about-vip-remove = The address is removed from the cluster.
plan-start = The daemon starts (sfha.service) and the node rejoins its cluster.
plan-init = Cluster { $cluster } is created with this node only, and Corosync starts.
plan-init-mesh = The WireGuard mesh is created; this node's address is { $ip }.
plan-init-lan = No mesh: the nodes communicate over the local network.
plan-enable = sfha will start at boot.
plan-join = Tunnel connection, admission, Corosync start, state transfer.
plan-token = A token is created; it expires in { $time }.
plan-token-secret = This token gives access to the cluster: send it over a secure channel.
plan-peer-add = All nodes accept { $name } ({ $ip }); it has no vote and no resources.
plan-vip-add = { $address } is activated on one node, once all nodes have recorded the request.
plan-service-add = { $unit } starts on one node and stops on the others.
plan-service-with = { $unit } starts after { $name }, on the same node, and stops on the others.
plan-service-unit = { $unit } must be installed on every node. It will no longer start at boot.
plan-examining = Checking…
plan-no-change = No setting changes.
plan-protect-vip = The new VIP { $vip } ({ $address }) follows { $name }.
plan-protect-here = It prefers { $node }, where it runs now.
plan-protect-project = Each node needs the project's folder and its images.
plan-protect-left = Another node would start without this data: { $names }
plan-protect-unseen = sfha has not looked for the data of { $unit }. If it keeps files, another node would start without them.
plan-protect-bound = { $name } does not listen on all addresses, so the VIP will not reach it. Change its settings first.
plan-database-remove = { $name } is no longer replicated. Its primary restarts as a plain server; the replicas stop and keep their data.
plan-volume-remove = Its files become plain folders again. { $node ->
        [no-value] The last primary has the newest.
       *[other] The newest are on { $node }.
    }
plan-vip-stays = The VIP { $name } stays in the cluster.
plan-check-remove = The failures that { $name } detects will go unnoticed.
plan-restart-copies = The replicas of { $name } restart one by one, then the primary, by a planned move if possible. Clients have to reconnect.
plan-loss-needless = A copy in sync is back: cancel with Esc.
plan-grow = The volume of { $name } takes { $size } on each of its nodes. It cannot shrink again.
plan-revoke = No node can join with the token { $id } any more.
plan-secrets = The cluster's secret and Corosync's key are replaced, and open tokens are cancelled. Take a new backup afterwards.
plan-endpoint = The other nodes will use { $endpoint }. A wrong one can cut this node off.
plan-mtu = All nodes set the MTU of the mesh to { $mtu }.
plan-qdevice-ssh = Over SSH, { $host } signs the cluster's certificate.
plan-qdevice = All nodes connect to { $host }, which gets one vote.
plan-firewall-open = What is blocked below is opened in ufw or firewalld, on this node only.
plan-firewall-close = sfha's rules are removed. That can cut this node off from the cluster.
plan-file = { $path } is written on this node.
plan-service-cleanup = { $name } is started again, unless an operator stopped it.
plan-service-stop = { $name } will stop, after the services that need it.
plan-service-start = { $name } will start.
plan-service-restart = { $name } will restart, along with the services that need it.
plan-maintained-on = If its node fails, { $name } will not be taken over.
plan-maintained-off = sfha will manage { $name } again.
choice-maintained-on = { $name }: enable
choice-maintained-off = { $name }: disable
plan-project-remove = { $name } restarts on { $node } without sfha, and no longer fails over.
plan-service-remove = { $name } is stopped and will not start on any node.
plan-vip-remove = { $address } stops responding, on all nodes.
need-unit = { $unit } is not installed on this node.
need-unmasked = { $unit } is masked on this node.
need-free-address = { $address } is already an address of this node: choose another one.
need-interface = This node has no interface { $name }.
need-network = { $address } is in no network of this node: name the interface.
plan-remove-node = { $node } loses its keys and configuration. To return, it will need a new token.
plan-remove-peer = { $name } loses access to the mesh.
plan-remove-away = { $node } is unreachable and may still hold addresses: power it off first.
plan-leave-replicated = With fewer than three nodes, replicated services no longer fail over: { $names }.
plan-leave-two = Two nodes remain, without a qdevice to break a tie.
plan-leave-moves = What runs on this node stops first, and moves if another node can take it.
plan-remove-votes = { $count ->
        [one] { $count } vote left
       *[other] { $count } votes left
    } (minimum { $needed }).
plan-rotate-one = { $node } changes its key.
plan-rotate-all = All nodes change their keys, one at a time. None may be missing.
plan-rotate-steps = For each: announce the new key, switch to it, remove the old one.
plan-rotate-resumes = The key change in progress on { $node } will be completed.
plan-asked = Calculating failovers…
plan-unknown = Failovers unknown. { $why }
plan-no-answer = The simulator is not responding.
plan-refused = This request will be refused. { $why }
plan-nothing = No resources will move.
plan-nothing-else = No other resources will move.
plan-and-more = { $names } and { $more } more
plan-moves = { $count ->
        [one] { $count } resource moves from { $from } to { $to }
       *[other] { $count } resources move from { $from } to { $to }
    } within { $time }: { $names }.
plan-moves-many = { $count ->
        [one] { $count } resource moves
       *[other] { $count } resources move
    } within { $time }, to { $nodes }.
plan-more = { $count ->
        [one] { $count } other resource is affected.
       *[other] { $count } other resources are affected.
    }
plan-placed = { $count ->
        [one] { $count } resource will be activated on { $to }
       *[other] { $count } resources will be activated on { $to }
    } within { $time }: { $names }.
plan-interrupted = { $count ->
        [one] { $count } resource is interrupted, then resumes on { $node }
       *[other] { $count } resources are interrupted, then resume on { $node }
    } within { $time }: { $names }.
plan-homeless = No node can take over { $names }: { $why }
plan-leader = { $node } becomes the leader.
plan-no-quorum = Quorum will be lost.
plan-standby = { $node } remains a member, but no longer receives resources.
plan-unstandby = { $node } can receive resources again.
plan-maintenance-on = If a node fails, its resources will not be taken over.
plan-maintenance-end = Ends automatically: { $at }.
field-cluster = Cluster name
field-node-name = Name of this node
field-mesh-cidr = Mesh address
field-endpoint = Endpoint
field-until = End
field-profile = Profile
field-token = Token
field-expires = Valid for
field-mesh-ip = Address
field-name = Name
field-key = Public key
field-vip-cidr = Address
field-interface = Interface
field-unit = Unit
field-with = Goes with
field-critical = If it fails
field-service = Service
hint-protect = Found on this node. Choose with ↑ ↓, then Enter. For a service of another node, open the console there.
hint-list = Choose with ↑ ↓, then Enter.
hint-protect-vip = The floating address for clients; choose with ← →. For a provider's address, first add a public VIP in the menu.
hint-protect-lan = No machine answered for the proposed address. Make sure that it is neither reserved nor in a DHCP range.
hint-protect-mesh = Only the nodes and the peers of the mesh can reach it.
field-data = Data
hint-protect-data = Choose with ← →. Replicated files follow the service; a failure loses their last seconds.
hint-protect-few-nodes = Choose with ← →. Replicating files takes three nodes.
field-folders = Folders
field-exclude = Excluded folders
hint-exclude = Each node keeps its own files in these folders. Separate them with commas.
field-include = Included folders
hint-include = These folders are replicated whatever their size. Separate them with commas.
field-more-folders = More folders
hint-folders = The folders to replicate, separated by commas.
field-size = Size
hint-protect-size = Room on each node, such as 20G. Empty: it grows with the data.
hint-grow = Now { $size }, of which { $free } free. Type the new size, such as 20G.
field-snapshot = Snapshot
field-check = Health check
field-check-target = Target
hint-check = For example http://127.0.0.1:8080/ or tcp:127.0.0.1:25.
hint-check-optional = For example http://127.0.0.1:8080/ or tcp:127.0.0.1:25. Empty: none.
field-checked = For
hint-checked = Choose with ← →. If the check fails, that service restarts, or that VIP moves.
choice-each-node = each node
check-moves-all = the node's resources move
check-only-warns = only an alert
field-interval = Interval
hint-interval = Time between two attempts.
field-timeout = Timeout
hint-timeout = Longest wait for an answer.
field-fall = Failures
hint-fall = Failed attempts in a row before the cluster reacts.
field-grace = Grace at start
hint-grace = Failures do not count for this long after the service starts.
field-only = Allowed nodes
hint-only = Separated by commas. Empty: all nodes.
field-prefer = Preferred nodes
hint-prefer = Separated by commas, the best first.
field-restarts = Restarts
hint-restarts = Attempts on the same node before it moves.
field-start-timeout = Start timeout
hint-start-timeout = After this time, the start has failed.
field-stop-timeout = Stop timeout
hint-stop-timeout = After this time, its processes are killed.
field-cut-off = Cut-off timeout
hint-cut-off = How long it may run on a node that is cut off. A takeover waits for that.
field-standby-unit = Standby unit
hint-standby-unit = Runs on all other nodes. Empty: none.
field-async = Asynchronous copies
hint-async = Distant nodes that writes never wait for, separated by commas.
field-max-lag = Maximum lag
hint-max-lag = A copy that is further behind does not take over.
field-site = Site
hint-site = A short name, for example paris. Empty: none.
field-hosts = Publish
hint-new-endpoint = A name or an address, with or without a port.
field-mtu = MTU
hint-mtu = In bytes. The proposal fits all measured paths.
field-auto-remove = Offline for
hint-auto-remove = For example 7d. Empty: never.
field-host = Host
hint-qdevice-host = A machine outside the cluster, with the package corosync-qnetd.
field-port = Port
hint-qdevice-port = Empty: 5403.
field-user = SSH user
hint-qdevice-user = With a key. Any other than root needs sudo without a password.
field-certificates = Certificates
hint-certificates = Empty: get them over SSH. Otherwise the file with the output of the script from “sfha qdevice setup”.
field-ports = sfha's ports
hint-firewall = Choose with ← →. The next screen shows the present state.
firewall-open = open
firewall-close = close again
field-database-port = Database port
hint-database-port = Only for a database that is not in the cluster yet, such as 5432.
field-file = File
hint-file = A full path on this node.
wrong-check = Expected a URL with http:// or https://, or tcp:HOST:PORT.
wrong-masked = A part of this URL is hidden. Clear the field with Ctrl-U, and type all of it.
wrong-number = Expected a whole number.
wrong-path = A full path starts with /.
wrong-names = Choose from these, with commas: { $names }
critical-yes = moves to another node
critical-no = stays on its node
field-vip = VIP
field-to = To
field-resources = Resources
field-node-or-peer = Node or peer
field-node = Node
hint-cluster = The same for all nodes, for example prod.
hint-node-name = Empty: the host name.
hint-mesh-cidr = With the prefix of the mesh's private network. Empty: no mesh.
hint-init-endpoint = HOST or HOST:PORT where this node can be reached. Empty: detected.
hint-join-endpoint = HOST or HOST:PORT. Empty: the address seen by the cluster.
hint-peer-endpoint = HOST or HOST:PORT of the peer. Empty: it initiates the connection.
hint-profile = Use ← → to choose fast or tolerant detection.
hint-token = Starts with sfha-join://; it is not displayed.
hint-expires = Like 15min, 1h or 2d.
hint-token-ip = Address of the new node in the mesh. Empty: the first free one.
hint-peer-name = A name that is still free.
hint-peer-ip = Its address in the mesh network.
hint-key = Its WireGuard public key. Empty: sfha creates its keys, with a QR code.
hint-until = A duration ({ $duration }) or a time of day ({ $time }). Empty: until it is disabled.
hint-vip-name = A short name, for example web.
hint-vip-cidr = For example 192.0.2.80, with or without a prefix.
hint-service-name = A short name, for example web.
hint-unit = For example nginx.service, compose:/srv/wiki or postgresql:15/main.
hint-with = On the same node: started after it, stopped before it.
hint-critical = Use ← → to choose. The unit is first restarted in place.
hint-interface = Empty: the one whose network contains the address.
hint-choice = Use ← → to choose.
profile-auto = automatic, by distance
profile-lan = lan, local network
profile-fast = fast, fast detection
profile-metal = metal, physical machines only
profile-wan = wan, slow or remote network
choice-all-nodes = all nodes
choice-best = best candidate
choice-of-leader = all of the leader
choice-of-node = all of { $node }
wrong-empty = This field is required.
wrong-name = Unaccented letters, digits, dot, hyphen; 63 at most, no hyphen first.
wrong-taken = Already in use.
wrong-network = Address outside the network { $network }.
wrong-unit = A unit name cannot contain spaces or slashes.
wrong-key = A WireGuard key has 44 base64 characters.
wrong-endpoint = Expected a name or an address, with or without a port.
wrong-token = A token starts with sfha-join://.
done-init-next = Next: invite another node (w, “Invite a node”).
token-on-new-node = On the new node, as root: sfha join, then paste this token:
token-copied = Copied to the clipboard if the terminal allows it (OSC 52).
token-too-long = Enlarge the terminal to see the token.
remedy-wizard = { $remedy } (or w, “{ $title }”)
token-line = Token { $id }, { $ip ->
        [no-value] { "" }
       *[other] address { $ip }, { "" }
    }expires { $expires }
token-used-by = Used by { $node }.
token-not-yet = not a member yet
token-joiner = { $node }: { $state }
token-path = Path in the mesh: { $state }
token-has-expired = Expired without being used.
token-deleted = No longer valid. Create another one.
token-waiting = Waiting for the new node… You can leave this screen.
phase-prepare = announced
phase-commit = in use
phase-cleanup = old one removed
notice-not-now = Nothing to do for now.
notice-read-only = Read-only: to change the cluster, run sfha as root.
notice-operate-only = Not possible now, or not with your permissions.
notice-no-undo = Nothing to undo.
notice-arrived = { $node } joined the cluster with its token.
notice-copied = Sent to the terminal’s clipboard.
notice-failed-aside = { $title }: failed (press w for details).
notice-done-aside = { $title }: finished (press w for details).
notice-no-tokens = No token is open.
done-settings = Settings saved in the cluster.
done-requested = The cluster has accepted the request.
done-check-removed = Health check { $name } removed.
watch-ok = All OK.
watch-waiting = Not everything is OK yet. The cluster goes on if you close this window.
watch-act = You have to act:
watch-check = Health check { $name }: { $state }
protect-other = Something else: type its unit or folder
protect-not-running = (not running)
protect-on-lan = a new one on the local network
protect-in-mesh = a new one in the mesh
protect-no-address = none
protect-replicated = replicated to the other nodes
protect-no-data = none, or on shared storage
protect-local = each node has its own
protect-all-docker = Docker and all its containers ({ $count })
protect-all = Each Compose project as a service ({ $count })
protect-any-vip = proposed in the plan
field-projects = Projects
hint-projects = Leave it empty for all projects that run here, or list their folders.
protect-looking = Reading the containers and measuring their folders…
protect-nothing = { $node } runs no project that sfha could add.
protect-plan = These services of { $node } will move together with the { $kind ->
        [new] new VIP
       *[old] VIP
    } { $vip } ({ $address }):
protect-plan-project = { $name }: { $folders } ({ $size }){ $names ->
        [no-value] {""}
       *[other] ; needs { $names }
    }
protect-plan-carried = { $name }: all its files are in { $names }
protect-plan-shared = { $name }: { $folders } ({ $size }), shared by { $names }
protect-plan-volumes = Their volumes take { $size } on each of { $nodes }. The projects run during the copy, and then restart one at a time. A failure can lose the last seconds of writes.
protect-plan-critical = If { $names } keeps failing, all projects move. Any other project that fails stays where it is.
protect-plan-slow = The pause of { $names } lasts as long as a whole copy, because the file system does not show each change.
protect-docker = Docker and all its containers will move from { $node } with the { $kind ->
        [new] new VIP
       *[old] VIP
    } { $vip } ({ $address }).
protect-docker-folders = These folders are replicated ({ $size }): { $folders }.
protect-docker-volume = Their volume takes { $size } on each of { $nodes }. The containers run during the copy, and then Docker restarts once. From then on, it only runs on one node. A failure can lose the last seconds of writes.
protect-docker-more = These folders are added to the service docker ({ $size }): { $folders }. sfha copies them in the background, and then restarts Docker once.
protect-docker-nothing = Docker is protected, and there is no folder to add.
protect-docker-replaces = The service docker replaces these services, with their health checks and their snapshots: { $names }. No other node can take over until it has the new copy.
protect-docker-lacks = On { $node }: { $why }. { $remedy }
protect-docker-lacks-files = { $node } lacks the files of: { $names }. Their containers wait there until you mount or copy them.
protect-docker-lacks-devices = { $node } lacks these devices: { $names }. Their containers stay down there until you attach them.
protect-verdict = { $verdict ->
        [whole] Verdict: the whole of Docker is protected.
       *[partly] Verdict: Docker is protected in part.
    }
protect-step = { $number }. On { $node }: { $command }
done-protect-docker = The cluster now runs Docker.
protect-skipped = { $path } is not protected. { $why }
protect-left = { $kind ->
        [data] sfha cannot replicate a whole disk or a folder of the system: { $names }. Provide it on the other servers, where its containers wait for it, and use --exclude.
        [excluded] Each node keeps its own files in: { $names }. A container waits where its folder is empty.
        [read-only] These paths are only read, and are not replicated. Copy them to the other servers: { $names }.
        [device] The other servers need these devices, too: { $names }.
        [library] Shares, disks and large folders are not replicated: { $names }. To replicate a large folder, use --include.
        [project-folder] The containers of these projects move, but their Compose files stay behind: { $names }.
        [temporary] These one-off containers end when Docker restarts, and are not started again: { $names }.
        [docker-socket] What a container creates through Docker's socket stays behind: { $names }.
        [project] These projects stay behind: { $names }.
        [container] These containers are in no project, and stay behind: { $names }.
        [cron-job] These cron jobs stay behind: { $names }.
        [timer] These timers stay behind, unless you add them as services: { $names }.
       *[unit] These programs stay behind, unless you add them as services: { $names }.
    }
ask-protect = Protect these projects?
ask-protect-docker = Protect this server?
protect-progress = { $count }/{ $all } ready.
protect-incomplete = sfha does not run these services: { $names }.
protect-incomplete-next = The status gives the reasons. Then run sfha protect again to add what is missing.
done-protect = { $count ->
        [one] The cluster now runs the project.
       *[other] The cluster now runs the { $count } projects.
    }
protect-clients = Point your clients or your DNS at { $address }.
protect-undone = Nothing was added. Press Enter to change your answers.

## Dashboard: keys

key-menu = actions
key-search = search
key-undo = undo
key-next-match = next match
key-previous-match = previous match
key-init = create
key-join = join
key-go-to = go there
key-qr-code = QR code or text
key-sort = sort
key-reverse = reverse order
key-pane = matrix
key-token = invite
key-remove = remove
key-vip-add = add
key-failover = fail over
key-target = choose a module
key-level-less = less
key-level-more = more
key-focus = this module
key-targets = modules
key-off-targets = hide inactive modules
key-follow = follow
key-previous-view = previous view
key-mesh = mesh
key-resources = resources
key-nodes = nodes
key-fencing = fencing
key-events = events
key-theme = colours
key-begin = start
key-keep = keep
key-next = continue
key-field-before = previous field
key-field-after = next field
key-leave = leave
key-copy = copy
key-close-or-mend = edit
key-name-space = Space
key-name-left = Left
key-name-right = Right
key-name-back-tab = Shift-Tab
arg-theme = Colours: { $names } [default: SFHA_THEME, then based on the terminal]
value-theme = THEME

## sfha doctor

cmd-doctor = Diagnose this node, even without a daemon
cmd-firewall = Show which of sfha's ports the firewall blocks, or open them
arg-firewall = Open the blocked ports with ufw or firewalld, or remove these rules again
arg-database-port = Port of a database that you are about to add
arg-open-firewall = First open sfha's ports with ufw or firewalld
ask-open-firewall = { $tool } blocks { $ports }. Open sfha's ports?
firewall-tunnel = { $port } on wg-sfha
firewall-relay = relaying for other nodes
firewall-passes = { $what }: allowed
firewall-blocks = { $what }: blocked
firewall-unknown = { $what }: unknown, nft cannot read the rules
firewall-changed = The rules of { $tool } were updated.
firewall-unchanged = No rule was changed.
firewall-still-blocked = The firewall blocks { $ports }.
firewall-run-open = “sfha firewall open” would run:
firewall-add-rules = Run these commands:
firewall-keep-rules = If /etc/nftables.conf is loaded at boot, add these lines at its end:
firewall-no-command = Before this node has a cluster, use --open-firewall with init or join. Otherwise, look for a rule that denies them.
doctor-head = { $node ->
        [no-value] This node has no cluster
       *[other] { $node }
    }; sfha { $version }
doctor-well = All OK.
doctor-sum = { $errors ->
        [0] No errors
        [one] { $errors } error
       *[other] { $errors } errors
    }, { $warnings ->
        [0] no warnings
        [one] { $warnings } warning
       *[other] { $warnings } warnings
    }.
doctor-strange = Cannot parse the output of sfhad doctor.
doctor-strange-next = sfha and sfhad come from the same package: reinstall it.
doctor-fence-tested = { $count ->
        [one] { $count } fencing device is responding.
       *[other] { $count } fencing devices are responding.
    }
doctor-fence-nobody = No device can power off { $node }.
    .why = If it is lost, its resources will not move until “sfha stonith confirm”.
    .next = Add a level for it in config.yml: stonith.levels, or stonith.nodes.{ $node }
doctor-fence-gap = One failure can leave the resources of these nodes stopped: { $node }.
    .why = No other level helps if their host, or their fencing device, fails. Each case: “sfha stonith status”.
    .next = Add a level that does not depend on the first one: sfha stonith setup --add
doctor-fence-fails = { $level } cannot power off { $node } from this node: { $error }
    .why = If { $node } is lost, its fencing will fail in the same way.
    .next = Fix this, then: sfha stonith test { $node }
doctor-fence-ha-managed = Proxmox HA manages { $node }.
    .why = Powering it off takes up to 20 s longer, and after a crash, Proxmox restarts it while sfha is powering it off.
    .next = On a Proxmox host: ha-manager set { $name } --state ignored
doctor-fence-certificate = The certificate of { $endpoint } is valid for { $days ->
        [one] { $days } more day.
       *[other] { $days } more days.
    }
doctor-fence-certificate-ends = { $days ->
        [0] The certificate of { $endpoint } expires today, or has expired.
        [one] The certificate of { $endpoint } expires in { $days } day.
       *[other] The certificate of { $endpoint } expires in { $days } days.
    }
    .why = Its fingerprint changes when it is renewed. If config.yml contains the old one, fencing will fail.
    .next = Renew it, then put its new fingerprint in config.yml. With ca_file, this is not needed.
doctor-fence-watchdog = Watchdog { $path }, timeout { $seconds } s.
doctor-fence-watchdog-missing = Watchdog { $path } not found.
    .why = The other nodes do not rely on it: if this node is lost, another level or a manual confirmation will be needed.
    .next = Load its driver (softdog, i6300esb…), or specify another device: stonith.watchdog.device
doctor-fence-watchdog-fails = Watchdog { $path } is not working: { $error }
    .why = The other nodes do not rely on it: if this node is lost, another level or a manual confirmation will be needed.
    .next = Find out which program is using it: wdctl
doctor-fence-watchdog-short = The watchdog reboots this machine after { $seconds } s, below the minimum of { $least } s.
    .why = A mere daemon crash would reboot the machine: systemd restarts the daemon within 5 s.
    .next = stonith.watchdog.timeout: { $least } s or more
doctor-unknown = Finding unknown to this version of sfha.
doctor-not-root = Without root privileges, the keys, state and firewall are not checked.
    .next = sudo sfha doctor
doctor-corosync = Corosync { $version }.
doctor-corosync-missing = Corosync is not installed ({ $program }).
    .why = Corosync detects which nodes are present and calculates quorum.
    .next = { PACKAGE_MANAGER() } install corosync
doctor-corosync-old = Corosync { $version } is older than { $wanted }, the version tested with sfha.
    .why = Bugs in knet links and in removing nodes at run time have been fixed since.
    .next = Update the system.
doctor-kernel = Kernel { $version }, with tags for sfha's addresses.
doctor-kernel-untagged = Kernel { $version }, without address tags: sfha keeps a list in /run/sfha.
doctor-wireguard-kernel = WireGuard runs in the kernel.
doctor-wireguard-userspace = Kernel without WireGuard: sfha-wg replaces it, more slowly.
doctor-wireguard-too-slow = The profile metal is used with sfha-wg, the userspace WireGuard.
    .why = On a busy machine, sfha-wg can be delayed long enough to lose quorum.
    .next = Use the kernel's WireGuard, or change the profile: sfha profile fast
doctor-wireguard-none = No WireGuard in the kernel, and no /dev/net/tun for sfha-wg.
    .why = Without one of them, this node cannot have a mesh.
    .next = Install a kernel with WireGuard, or provide /dev/net/tun (in a container: from the host).
doctor-files = { $count ->
        [one] { $count } file present, with the right permissions.
       *[other] { $count } files present, with the right permissions.
    }
doctor-file-open = Permissions too open on { $path }: { $mode }.
    .why = Users other than root can read a secret in it, or modify it. The daemon refuses a key file that others can read.
    .next = chmod { $wanted } { $path }
doctor-file-owner = { $path } belongs to user { $user }, not root.
    .why = This user can change how the node behaves.
    .next = chown root:root { $path }
doctor-file-missing = Missing file: { $path }.
    .why = Without this file, this node will not rejoin its cluster at the next start.
    .next = Restore a backup with sfha restore. Otherwise: sfha leave --force, then sfha join.
doctor-config = { $path } is valid.
doctor-config-faulty = { $path } has { $count ->
        [one] { $count } error.
       *[other] { $count } errors.
    }
    .why = Its changes are not applied, and it is no longer updated.
    .next = To show them: sfha config-check
doctor-foreign-corosync-conf = { $path } is not managed by sfha.
    .why = Another Corosync cluster is configured here; sfha does not replace it without --force.
    .next = Check that it is no longer needed before sfha init --force or sfha join --force.
doctor-disk = { $path }: { $mebibytes } MiB free.
doctor-disk-tight = { $path }: only { $mebibytes } MiB left.
    .why = A node that can no longer write its state refuses changes.
    .next = Free some space, for example: journalctl --vacuum-size=200M
doctor-disk-full = { $path }: only { $mebibytes } MiB left.
    .why = This node can no longer write its state: it no longer follows cluster changes.
    .next = Free some space immediately, for example: journalctl --vacuum-size=200M
doctor-disk-read-only = { $path } is read-only.
    .why = This node can no longer write its state. A disk that turns read-only is often about to fail.
    .next = Look for the cause with dmesg, then: mount -o remount,rw, or replace the disk.
doctor-units = systemd units: normal.
doctor-no-systemd = systemd is not responding: { $cause }.
    .next = systemctl status dbus
doctor-unit-failed = { $unit } has failed.
    .why = systemd has given up restarting it.
    .next = Look for the cause with journalctl -u { $unit } -n 50, then: systemctl restart { $unit }
doctor-corosync-silent = Corosync runs on this node, but does not answer.
    .why = This node is not taking part in the cluster. sfha restarts Corosync after 30 s.
    .next = journalctl -u corosync
doctor-unit-stopped = { $unit } is stopped.
    .why = This node is not taking part in the cluster and has no resources.
    .next = systemctl start sfha (the daemon also starts Corosync), then sfha logs
doctor-unit-masked = { $unit } is masked.
    .why = systemd refuses to start it, and sfha needs it.
    .next = systemctl unmask { $unit }
doctor-not-at-boot = sfha.service is not enabled at boot.
    .why = After a reboot, this node would not rejoin its cluster.
    .next = systemctl enable sfha
doctor-corosync-at-boot = corosync.service is enabled at boot.
    .why = It would fail: its address only exists once the mesh is up. The sfhad daemon starts it then.
    .next = systemctl disable corosync
doctor-service-units = Service units: { $count } present, none starts at boot.
doctor-service-unit-missing = { $unit } does not exist on this node.
    .why = Service { $name } cannot run here.
    .next = Install it, or remove the service: sfha service remove { $name }
doctor-service-unit-masked = { $unit } is masked on this node.
    .why = Service { $name } cannot run here.
    .next = systemctl unmask { $unit }
doctor-service-unit-at-boot = { $unit } is enabled at boot.
    .why = After a reboot, service { $name } would briefly run on two nodes.
    .next = systemctl disable { $unit }
doctor-service-unit-generated = { $unit } is started at boot by a generator.
    .why = After a reboot, service { $name } would briefly run on two nodes.
    .next = Add “noauto” in /etc/fstab, or remove [Install] from its Quadlet file.
doctor-program-open = Users other than root can change { $path }.
    .why = sfha runs a program or a Compose project from there as root, so they can become root.
    .next = chown root:root { $path } && chmod go-w { $path }
doctor-service-guard = Services that sfha-guard can end if this node is cut off: { $count }.
doctor-service-guard-stopped = sfha-guard is not running.
    .why = After a power cut, services only move once their stop timeout has passed.
    .next = Look for the cause with journalctl -u sfha-guard -n 20, then: systemctl restart sfha-guard
doctor-volume-guest-agent = A backup of this virtual machine may hang it.
    .why = The disk of the volumes has a bind mount that is newer than one of them. qemu-guest-agent 7.2 then freezes them in the wrong order; 11.1 does not.
    .next = Upgrade the agent, or turn off the freeze for this machine. In Proxmox: freeze-fs-on-backup=0
doctor-volume-indexed = updatedb indexes every snapshot of the volumes.
    .why = Each night, it reads all their folders many times over.
    .next = Add /var/lib/sfha-volumes to PRUNEPATHS in /etc/updatedb.conf
doctor-service-unguarded = sfha-guard cannot end { $name }: { $why ->
        [oneshot] { $unit } has Type=oneshot.
        [container] { $unit } runs a container outside its control group.
        [escaped] processes of { $unit } leave its control group (PAMName=, su -).
        [kernel] the kernel cannot kill the control group of { $unit } (Linux 5.14, cgroup v2).
       *[other] { $unit } has no processes that can be killed.
    }
    .why = After a power cut, it only moves once its stop timeout has passed.
doctor-foreign-manager = { $unit } is also running.
    .why = Two cluster or address managers can conflict with each other.
    .next = If it manages the same addresses or services: systemctl disable --now { $unit } (see also sfha import).
doctor-networkd-keeps = systemd-networkd keeps addresses added by other programs ({ $path }).
doctor-networkd-drops = systemd-networkd removes addresses added by other programs.
    .why = Each time it restarts, this node's VIPs are briefly interrupted.
    .next = In the interface's .network file, section [Network]: KeepConfiguration=static
doctor-unconfigured = No cluster: create one with sfha init, or join one with sfha join.
doctor-daemon = The daemon is responding, version { $version }.
doctor-daemon-silent = The daemon is not responding on { $socket }.
    .why = Without it, this node has no VIPs or services.
    .next = systemctl start sfha, then sfha logs
doctor-daemon-old = The running daemon is version { $running }, the installed programs are { $version }.
    .why = An upgrade does not restart the daemon.
    .next = At a convenient time: systemctl try-restart sfha
doctor-quorum = Quorum reached: { $votes ->
        [one] { $votes } vote
       *[other] { $votes } votes
    } (minimum { $needed }).
doctor-no-quorum = No quorum: { $votes ->
        [one] { $votes } vote
       *[other] { $votes } votes
    } (minimum { $needed }).
    .why = Without quorum, this node starts nothing and refuses changes.
    .next = Start the missing nodes, or restore the network between them: sfha nodes, sfha mesh status
doctor-qdevice = Qdevice { $host } is voting.
doctor-qdevice-silent = Qdevice { $host } is not voting for { $nodes }: { $problem }.
    .why = Losing one more node can stop all resources.
    .next = On those nodes: sfha qdevice status
doctor-two-votes = Two nodes, without fencing or a third vote.
    .why = If the link between them fails, both keep the VIPs.
    .next = sfha qdevice setup HOST, or sfha stonith setup
doctor-even-votes = { $count } nodes, without a qdevice.
    .why = If the network splits them into two halves, both halves stop.
    .next = sfha qdevice setup HOST
doctor-port-ours = Port { $port } ({ $protocol }) is open, by sfha.
doctor-port-closed = No program is listening on port { $port } ({ $protocol }).
    .why = The other nodes reach this one on this port.
    .next = systemctl restart sfha, then sfha logs
doctor-port-taken = Port { $port } ({ $protocol }) is already in use{ $program ->
        [no-value] .
       *[other] {" "}by { $program }.
    }
    .why = sfha needs it to talk to the other nodes.
    .next = Stop that program (ss -lnup or ss -lntp shows it): sfha then opens the port by itself. To use another mesh port: sfha init --port
doctor-firewall-open = No nftables firewall is blocking incoming connections.
doctor-firewall-mentions = The firewall ({ $chain }) allows port { $port } ({ $protocol }) and sfha's other ports.
doctor-firewall-drops = The firewall ({ $chain }) blocks port { $port } ({ $protocol }).
    .why = The other nodes cannot reach this one.
    .next = { $tool ->
        [nftables] To see the rules to add: sfha firewall
       *[other] Run: sfha firewall open
    }
doctor-firewall-drops-tunnel = The firewall ({ $chain }) blocks these ports on wg-sfha: { $ports }.
    .why = The nodes need them in the tunnel. Without TCP 7777, no node can join this one.
    .next = { $tool ->
        [nftables] To see the rules to add: sfha firewall
       *[other] Run: sfha firewall open
    }
doctor-firewall-drops-relay = The firewall ({ $chain }) blocks the packets that this node would relay.
    .why = Other nodes have no direct path to each other.
    .next = To see the rule to add: sfha firewall
doctor-ports-answer = Packets reach all ports of { $count ->
        [one] { $count } other node.
       *[other] { $count } other nodes.
    }
doctor-port-silent = { $node } is running, but does not answer on port { $port } ({ $protocol }).
    .why = A firewall may drop these packets, there or on the way, or the program on that port may hang.
    .next = On { $node }: sfha doctor
doctor-address-gone = This node no longer has the address { $value }.
    .why = The other nodes only reach it there.
    .next = Restore the address, or remove the node from the cluster and join again.
doctor-mesh-isolated = Mesh addresses can only be reached through the mesh.
doctor-mesh-exposed = Machines on the LAN can reach this node's mesh addresses.
    .why = Linux accepts packets for any of its addresses on any interface.
    .next = Under “mesh” in config.yml, set “isolated: true” (or “false” if you need this), then: sfha reload
doctor-mesh-isolation-fails = The mesh should be isolated, but its rules are missing.
    .why = Machines on the LAN can reach this node's mesh addresses.
    .next = Install the package nftables. If it is there: sfha logs
doctor-names-outdated = The cluster's names in { $path } are missing or outdated.
    .why = Programs on this node may not find a VIP by its name, or may get an old address.
    .next = Make the file writable. To see the error: journalctl -u sfha-hosts
doctor-firewall-unread = The firewall is not checked: nft is missing or fails.
    .next = { PACKAGE_MANAGER() } install nftables
doctor-mtu = Mesh packets ({ $mtu } bytes) pass without fragmentation (lowest path MTU: { $least }).
doctor-mtu-tight = Path MTU to { $node }: { $path_mtu } bytes, too low for a mesh MTU of { $mtu }.
    .why = Large packets are fragmented or lost: Corosync has trouble synchronising, transfers hang.
    .next = Run: sfha mesh set-mtu { $fitting }
doctor-mtu-loses = Packets of { $mtu } bytes to { $node } are lost in the mesh; { $fitting } bytes pass.
    .why = The cluster works, but large transfers through the mesh hang.
    .next = Repair the path, or lower the MTU (to 1280 at the least): sfha mesh set-mtu { $fitting }
doctor-survives = All resources would survive { $count ->
        [one] { $count } node failure.
       *[other] { $count } node failures.
    }
doctor-only-node = If { $node } fails, no other node can run { $names }.
    .next = Prepare a second node. This shows what each one lacks: sfha resources
doctor-only-relay = If { $node } fails, { $names } lose their only relay.
    .why = Too few nodes would reach each other to keep quorum.
    .next = Forward the mesh's UDP port to one of them, so that they connect directly.
doctor-not-ready = { $node } cannot take over { $names }: { $obstacle }.
    .next = { $remedy }
doctor-drill-failed = { $name } has failed a drill on { $node }, and has not run well there since.
    .next = Fix the cause, then run: sfha drill { $name }
doctor-container-uncovered = The container { $name } on { $node } answers at a VIP (ports: { $ports }), but no service moves it.
    .why = After a failover, its clients would get no answer.
    .next = Give it a Compose file, and run “sfha protect”. If it is meant to stay, give it the label sfha.stays=true.
doctor-endpoint-own = Endpoint of this node: { $endpoint }, one of its own addresses.
doctor-endpoint-nat = Endpoint of this node: { $endpoint }, a router's address (NAT). It must forward UDP port { $port } to this node.
doctor-endpoint-none = This node has no endpoint: it initiates its connections itself.
doctor-nat-none = { $count ->
        [one] No NAT: { $count } other node sees this one at one of its own addresses.
       *[other] No NAT: { $count } other nodes see this one at one of its own addresses.
    }
doctor-nat-same = NAT with a constant port: { $count } nodes see this one at { $endpoint }.
    .why = Other nodes can reach it there, even from behind the same type of NAT.
doctor-nat-differs = NAT with a varying port: { $node } sees this one at { $endpoint }, { $other } at { $other_endpoint }.
    .why = Its endpoint is unpredictable: with a node behind another NAT, traffic goes through a relay.
    .next = Forward UDP port { $port } on the router to this node, and announce that endpoint with sfha join --endpoint. Or configure the NAT to preserve the port.
doctor-nat-unclear = Unknown type of NAT between this node and { $node }, which sees it at { $endpoint }.
    .why = Identifying it takes two directly connected nodes, at two different addresses.
    .next = If some paths are relayed, forward the mesh's UDP port to this node.
doctor-paths-direct = { $count ->
        [one] { $count } node connected directly.
       *[other] { $count } nodes connected directly.
    }
doctor-path-relayed = { $node } can only be reached through a relay, { $via }.
    .why = No direct path is responding: firewall, NAT on both sides, or wrong address.
    .next = Open or forward the UDP port on one of the two nodes. Details: sfha mesh status
doctor-path-lost = { $node } is unreachable.
    .why = It is off, cut off from the network, or not responding at any known address.
    .next = sfha mesh status; on { $node }: sfha doctor
doctor-latency = Latency is fine: { $milliseconds } ms at most, for a detection timeout of { $token } ms.
doctor-latency-high = High latency to { $node }: { $milliseconds } ms, for a detection timeout of { $token } ms ({ $profile } profile).
    .why = A network slowdown could cause a node to be declared lost.
    .next = { $profile ->
        [wan] No profile is slower. Use a faster line, or a nearer node.
       *[other] Change the profile; no resource stops: sfha profile wan
    }
doctor-loss = { $percent }% of packets to { $node } are lost.
    .why = Corosync resends them, but will eventually declare the node lost.
    .next = Look for the cause below the tunnel: saturated link, MTU, cable, overloaded host.
doctor-clock = The clock is synchronised.
doctor-clock-alone = The clock is not synchronised.
    .why = WireGuard rejects a node whose clock goes backwards. Tokens, maintenance and logs also depend on the time.
    .next = { PACKAGE_MANAGER() } install chrony, or timedatectl set-ntp true
doctor-clocks-agree = { $count ->
        [one] { $count } other node has the same time.
       *[other] { $count } other nodes have the same time.
    }
doctor-clock-skew = Clock difference with { $node }: { $seconds } s.
    .why = Tokens expire at the wrong time, and logs are hard to compare.
    .next = On both nodes: timedatectl

## Fencing

fencing-suspected = lost
fencing-delayed = off soon
fencing-fencing = powering off
fencing-verifying = verifying
fencing-fenced = fenced
fencing-failed = failed
fencing-unknown = unknown
held-storm = suspended: too many fencings in five minutes
held-too-soon = suspended: this node has just been powered off
held-maintenance = suspended: maintenance enabled
held-no-driver = suspended: no device can power it off
held-unknown = suspended
power-on = on
power-off = off
power-unknown = unknown state
cause-lost = not responding
cause-unseen = not seen since quorum was reached
cause-requested = requested
cause-stop-failed = a resource does not stop
cause-unknown = unknown reason
proof-off = verified off by { $level }
proof-answer = reported off by { $level }
proof-confirmed = confirmed by an operator
proof-watchdog = rebooted by its watchdog
proof-unknown = unknown proof
fencing-try = by { $level }, attempt { $attempt }
fencing-by-whom = by { $by }
fencing-attempt = attempt { $attempt }
fencing-why = “{ $why }”
fencing-next = next step in { $time }
fencing-watchdog = rebooted by its watchdog within { $time }
fencing-switching-on = powering on
fencing-excused = shut down normally
happened-suspected = fencing requested
happened-held = suspended
happened-begun = powering off
happened-try-failed = attempt failed
happened-failed = failed at every level
happened-handed-over = continued by { $actor }
happened-fenced = fenced
happened-returned = member again
happened-switch-on = power-on requested
happened-switched-on = powered on
happened-switch-on-failed = power-on failed
storm = { $begun } of { $limit } in five minutes
watchdog-runs = { $device }, timeout { $time }
watchdog-resets = { $device } is no longer fed: this node will reboot in { $time }
watchdog-rests = { $device } inactive
fencing-alert = Tested by { $by }: { $level } cannot power off { $node }: { $why }
stonith-on = Fencing is enabled.
stonith-off = Fencing is disabled.
stonith-off-next = To set it up: sfha stonith setup
stonith-dry-run = Fencing dry run: decisions are made, but no node is powered off.
stonith-test-failed = { $count ->
    [one] { $count } test failed.
   *[other] { $count } tests failed.
}
setup-failed-next = Nothing was written. Fix this and try again, or force writing: --force
stonith-test-failed-next = Fix this, then: sfha stonith test
stonith-ha-managed = Proxmox HA manages { $node }, which delays its fencing by up to 20 s.
stonith-ha-managed-next = On a Proxmox host: ha-manager set { $name } --state ignored
stonith-nothing-to-test = No fencing device to test.
no-stonith-history = No fencings.
fact-levels = Levels
fact-storm = Limit
fact-watchdog = Watchdog
col-levels = LEVELS
col-level = LEVEL
col-detail = DETAIL
col-when = WHEN
col-what = WHAT
plan = { $node } would be powered off by { $actor }, with { $levels }, after { $delay }.
plan-nobody = No device can power off { $node }.
plan-held = { $why }.
done-fence = { $node } is fenced ({ $how }).
done-unfence-begun = Powering on { $node }; follow it in the Fencing view.
done-unfence = Powering on { $node }; follow it with “sfha stonith status”.
done-stonith-confirm = { $node } confirmed to be off; its resources can be taken over.
ask-fence = Force { $node } off? Work in progress there will be lost.
ask-unfence = Power on { $node }?
ask-stonith-confirm =
    You confirm that { $node } is off. If it is still running, a VIP may be active
    on two machines, and data may be corrupted. Check it yourself first.
ask-again = Invalid answer.
ask-typed = To confirm, type the node's name ({ $name }):
cmd-stonith = Manage fencing
cmd-stonith-status = Show the fencing status
cmd-stonith-fence = Power off a node and verify that it is off
cmd-stonith-unfence = Power on a node
cmd-stonith-confirm = Confirm that a node is off, after checking it yourself
cmd-stonith-history = Show the fencing history
cmd-stonith-test = Test fencing, without powering anything off
cmd-stonith-setup = Set up fencing, with a test that powers nothing off
arg-stonith-node = Node name
arg-stonith-reason = Reason, kept in the history
arg-stonith-dry-run = Show the actions without running them
arg-stonith-limit = Maximum number of lines, the most recent ones
arg-setup-provider = proxmox, webhook, watchdog or an agent (fence_ipmilan…)
arg-setup-url = URL of the Proxmox API (repeatable) or power-off webhook
arg-setup-unfence-url = URL of the power-on webhook
arg-setup-status-url = URL of the status webhook (on or off)
arg-setup-token-id = Proxmox token, such as { $example }
arg-setup-secret-file = File containing the secret; “-”: standard input
arg-setup-fingerprint = SHA-256 fingerprint; several: separated by commas
arg-setup-ca-file = File with the trusted authorities
arg-setup-option = Agent parameter, not secret
arg-setup-node = The node's machine (qemu/101, lxc/101), outlet or parameters
arg-setup-add = Add a level instead of replacing the current ones
arg-setup-watchdog = Also use the nodes' watchdog as the last level
arg-setup-answer-is-proof = Success of the power-off URL proves that it worked
arg-setup-force = Write even if the test fails
arg-setup-dry-run = Test without writing anything
setup-missing = Missing option: { $option }.
setup-next = On a terminal, “sfha stonith setup” asks the questions. All options: sfha stonith setup --help
setup-providers = proxmox: a Proxmox VE cluster. webhook: a URL. fence_…: an agent. watchdog: the node reboots itself.
setup-provider = Fencing device:
setup-proxmox-url = Proxmox API URL (https://HOST:8006):
setup-token-id = Token ({ $example }):
setup-fingerprint = SHA-256 fingerprint of the certificate (empty: shown, to compare):
setup-fence-url = Power-off URL ({ $node } stands for the node's name):
setup-status-url = Status URL, on or off (empty: none):
setup-options = Agent parameters, NAME=VALUE, separated by spaces:
setup-guest = Machine of { $node } (qemu/ID or lxc/ID; empty: none):
setup-plug = Outlet or parameters of { $node } (empty: none):
setup-secret = Secret (empty: already in its file):
setup-certificate =
    Certificate of { $endpoint }: authority unknown to this system.
    Its SHA-256 fingerprint:
      { $fingerprint }
    Compare it with “pvenode cert info” (pve-ssl.pem) on that host. Are they the same?
setup-plan = Settings to write:
setup-plan-level = Nodes are powered off by: { $levels }
setup-plan-node = { $node }: { $how }
setup-plan-trust = Certificate: { $trust ->
        [fingerprint] verified by this fingerprint
        [authority] signed by the given authority
       *[system] signed by an authority of this system
    }
setup-plan-secret = Secret: { $path } (mode 600), on this node
setup-write = Write these settings for the whole cluster?
setup-tested = Test completed, nothing was written.
setup-done = Fencing is set up on all nodes.
setup-unproven =
    Without a status URL, nothing proves that a node is off: its resources remain
    stopped until “sfha stonith confirm”.
setup-unproven-next = If a success of the power-off URL is enough: sfha stonith setup --answer-is-proof
setup-answer-is-proof = Does a success of the power-off URL prove that the node is off?
setup-gap-proxmox =
    Proxmox alone cannot power off a machine during its backup, nor confirm that it
    is off if its host is down: the resources then remain stopped until you confirm.
setup-gap-host =
    { $level } cannot answer if the node's host has no power: the resources then
    remain stopped until you confirm.
setup-gap-device =
    If { $level } does not respond, the resources of a lost node remain stopped until
    you confirm.
setup-gap-next-watchdog =
    Add a second level, the hardware watchdog:
      sfha stonith setup --provider watchdog --add
setup-gap-next-device =
    Add a second device, such as a management card:
      sfha stonith setup --provider fence_ipmilan --add
setup-second = Second level (an agent such as fence_ipmilan; empty: none):
setup-second-watchdog = Second level (watchdog, found here, or fence_…; empty: none):
setup-other-nodes = The secret is only on this node. Copy { $path } (mode 600) to the others. Then, on each: sfha stonith test
outlook-title = If something else fails as well
outlook = { $what }: { $then } ({ $nodes })
outlook-host = Host without power
outlook-device = Device not responding
outlook-lock = Machine locked
outlook-other = Other failure
outlook-freed = takeover by { $level }
outlook-freed-after = takeover by { $level } after { $time }
outlook-stopped = stopped until you confirm
concern-fencing-failed = Fencing failed: { $names }. Power off by hand, then: sfha stonith confirm NODE
concern-fencing-storm = Too many fencings in five minutes: the next ones are suspended.
concern-fencing-alert = Fencing test failing for { $names }: “sfha stonith status”.
concern-fencing-dry-run = Fencing dry run: no node would be powered off.
concern-watchdog = This node will be rebooted by its watchdog in { $time }.
wizard-setup = Set up fencing
about-setup = Fencing powers off a lost node. The device is tested, without powering anything off, before writing.
provider-proxmox = Proxmox VE
provider-webhook = Webhook (a URL)
provider-agent = Agent fence_…
provider-watchdog = Watchdog only
field-provider = Device
field-api-url = API URL
field-token-id = Token
field-secret = Secret
field-fingerprint = Fingerprint
field-fence-url = Power-off URL
field-status-url = Status URL
field-unfence-url = Power-on URL
field-program = Agent
field-options = Parameters
hint-api-url = https://HOST:8006; not a VIP of this cluster.
hint-token-id = USER@REALM!NAME, like { $example }.
hint-secret = Token secret. Empty: already in its file.
hint-secret-headers = A secret header: name, colon, value. Empty: none.
hint-secret-options = Secret parameters, “name=value”. Empty: none.
hint-fingerprint = SHA-256 of the certificate. Empty: shown, to compare.
hint-fingerprint-found = Certificate of { $endpoint }: unknown authority. Compare it with “pvenode cert info” on that host, then continue: { $fingerprint }
hint-fence-url = { $node } stands for the node's name.
hint-status-url = Returns “on” or “off”. Without it, power-off is not verified.
field-answer-is-proof = Success is proof
hint-answer-is-proof = Without status URL or proof, resources remain stopped.
field-second = Watchdog too
hint-second = Frees the resources if the device fails.
hint-unfence-url = Optional.
hint-program = An agent from fence-agents, like fence_ipmilan.
hint-options = NAME=VALUE, separated by spaces, no secrets.
hint-guest = This node's machine: qemu/101 or lxc/101.
hint-plug = This node's outlet, or NAME=VALUE.
wrong-https = The API URL starts with https://.
wrong-url = A URL starts with https:// or http://.
wrong-token-id = A token looks like { $example }.
wrong-fingerprint = A SHA-256 fingerprint has 64 hexadecimal digits.
wrong-program = An agent name starts with fence_.
wrong-guest = qemu/ or lxc/, then the machine number.
plan-setup-test = { $level } responds for { $node }: { $power }.
plan-setup = From then on, a lost node is powered off before its resources are taken over.
setup-failed = { $node } with { $level }: { $why }
setup-mend = Nothing was written. Enter: back to the answers. To write anyway: sfha stonith setup --force
key-setup = set up
wizard-fence = Power off a node
wizard-unfence = Power on a node
wizard-confirm = Confirm that a node is off
about-fence = Fencing cuts the node's power, then verifies that it is off.
about-unfence = Powers on a node that is off.
about-confirm = Use this if fencing failed and you powered off the node by hand.
plan-fence = { $node } will be forced off ({ $levels }). Work in progress there will be lost.
plan-unfence = { $node } will be powered on.
plan-confirm-seen = First check for yourself that { $node } is off.
plan-confirm-twice = If it is still running, a VIP will be active on two machines.
plan-confirm = The resources of { $node } can then be taken over.
done-fence-begun = Powering off { $node }; follow it in the Fencing view.
key-fence = power off
key-cleanup = clean up
key-confirm-off = confirm off
key-unfence = power on
fencing-node = { $node }: { $why }

## sfha report, backup, restore, import

cmd-report = Create a diagnostic archive, without secrets
cmd-backup = Back up this node and its cluster, including keys
cmd-restore = Restore this node from a backup
cmd-import = Convert another program's configuration
arg-report-file = File to write [default: sfha-report-DATE.tar.gz]
arg-backup-file = File to create
arg-restore-file = Backup to restore
arg-restore-alone = Continue alone: the other nodes are lost
arg-import-program = Source program
arg-import-config-id = Name for “@” lines [default: host name]
arg-import-file = Its file, such as /etc/keepalived/keepalived.conf
done-report = Archive created: { $path }. Review it before sending: it contains your machines' addresses and names.
done-backup = { $node }, in cluster { $cluster }, is backed up to { $path }.
done-backup-left-out = Files outside /etc/sfha, not backed up: { $paths }. Copy them yourself.
done-backup-secret = This file contains the node's secret keys and gives access to the cluster. Keep it encrypted, somewhere other than this node.
ask-restore = Restore { $path }? This node's current configuration will be replaced.
ask-restore-alone = Create a single-node cluster from { $path }? If another node is still running, the VIPs will be active twice.
done-restored = { $node } is restored to cluster { $cluster }, and the daemon has started.
done-restored-next = It is waiting for the other nodes; follow quorum with sfha status.
done-restored-alone = It is alone. On each machine that returns, delete the old cluster (sfha leave --force), then: sfha join, with a token from sfha mesh token
done-imported = { $vips ->
        [one] { $vips } VIP
       *[other] { $vips } VIPs
    } and { $checks ->
        [one] { $checks } check
       *[other] { $checks } checks
    } converted. Copy these sections to /etc/sfha/config.yml, then: sfha config-check and sfha reload.
done-imported-nothing = Nothing converted: no usable address or check in this file.
done-imported-unread = Not understood, so the result may be incomplete:
done-imported-traffic = Traffic that sfha will not handle:
done-imported-failover = Failures that will no longer move a VIP:
done-imported-behaviour = Differences to review:
done-imported-endless = Look for a file that includes itself, a variable that contains itself, or a huge ~SEQ.
done-imported-more = and { $count } more (--json lists them all)
done-imported-rest = Not needed with sfha: { $names }.
import-missing-brace = A closing brace is missing in this block. Add it, then import again.
import-extra-brace = This brace closes no block: check the blocks above it.
import-include = File not found or unreadable. Import on the server that has it, as root.
import-unknown-host = No “@” line names this server. Choose one with --config-id.
import-variable = Variable without a value. Define it, or import the file that the template produces.
import-invalid = Invalid value, left out.
import-unknown = Directive unknown in this block.
import-unknown-instance = Instance not defined in this file.
import-too-many = Limit exceeded: 256 VIPs, 256 checks, 16 routes and 16 tracked interfaces per VIP.
import-static = Removed when keepalived stops. Add it to this server's network configuration.
import-load-balancing = sfha does not balance load. Keep IPVS or HAProxy, as a cluster service.
import-namespace = sfha only adds VIPs in the main network namespace.
import-second-address = Only the first address of a line is read, as in keepalived. Write one per line.
import-routes = Does not fit a VIP's “routes”. Set it up in a service that runs with the VIP.
import-script-path = Program not found: the check is left out. Install it, or give its absolute path.
import-sudo = Checks cannot use sudo: this one is left out. Replace sudo with “user”.
import-unknown-script = Script or process not defined in this file.
import-tracking = sfha cannot track this. Write a program for it, as the VIP's “check”.
import-server-address = All nodes share this check, so all would test that one server. Use 127.0.0.1 instead.
import-script-missing = Converted, but the program is not on this machine. Install it on all nodes.
import-shell = Converted, but it runs without a shell. For pipes and redirections, use /bin/sh -c.
import-hook = No longer run. Use a service that runs with the VIP, or a hook on “role-changed”.
import-monitoring = No e-mail, SNMP or D-Bus by default. Set up “hooks” or “metrics” on each node.
import-virtual-mac = No virtual interface: the VIP uses its node's MAC address. Check your firewall rules.
import-other-node = For another server, so left out. With sfha, all nodes have the same VIP settings.
import-priority = For the VIP to return to its main node, name that node in its “prefer”.
import-preferred = With “state MASTER”, the VIP returns to this node. Remove “prefer” to prevent it.
import-weight = Checks have no weight: a failure moves the VIP.
import-stays-up = If this fails on all nodes, the VIP stays up. To remove it: “when_unhealthy: nowhere”.
import-untracked = No VIP uses this script. sfha runs it and only shows the result: remove it if unwanted.
import-route-source = Converted, with the VIP as source address.
import-netmask = Converted with this netmask. keepalived ignores it and uses /32.
import-grouped = Kept together with the group. keepalived only does so for names inside “group”.
import-duplicate = Duplicate address or name: the first one is used.
import-unsupported = sfha has no such option; the rest is converted.
import-failback = A VIP without “prefer” stays where it is when another node returns.
import-not-needed = Not needed: sfha does this automatically, or in another way.

## sfha simulate

cmd-simulate = Simulate events, without changing anything
value-event = EVENT
arg-events = Events to simulate, one after another
simulate-events =
    Events:
      node-lost:NODE        the node powers off or stops responding
      site-lost:SITE        all nodes of the site are lost at once
      node-back:NODE        it returns, with its daemon
      daemon-dead:NODE      its daemon stops and is not restarted
      quorum-lost           all nodes lose quorum
      standby:NODE, unstandby:NODE
      failover[:NODE]       the leader's resources move
      failover:from=NODE,to=NODE,name=NAME
      maintenance:on|off[:NAME]
      service-stop:NAME, service-start:NAME
      service-failed:NAME   the service's unit fails
      check-failed:NAME     the check fails; without a service, on the leader
      link-lost:NODE[:IFACE]  its VIPs lose this link; by default, all links
      gateway-lost:NODE     it no longer reaches the gateways of VIPs
      partition:A,B/C       A and B on one side, C on the other
      vip-add:NAME=IP/PREFIX, vip-remove:NAME
      service-add:NAME=UNIT[,with=NAME], service-remove:NAME
      node-remove:NODE      it is permanently removed
      fence:NODE            it is powered off, if fencing is set up
      unfence:NODE          it is powered on again
      confirm:NODE          an operator confirms that it is off
    Each event starts once the previous one has completed.
simulate-seen = Simulation as seen from { $node }: nothing is changed. Times are maximums.
simulate-standing = Leader { $leader }; quorum on { $nodes }.
simulate-no-quorum = No node has quorum.
simulate-nothing = No resources would move.
simulate-refused = Refused: { $why }
simulate-unsettled = The cluster is still not stable after half an hour.
simulate-col-from = FROM
simulate-col-to = TO
simulate-col-within = MAX. TIME
simulate-because = { $name }: { $why }
simulate-two-holders = { $name }: active on two nodes at once, for lack of fencing.
simulate-why-removed = removed.
simulate-why-no-quorum = no quorum.
simulate-why-maintenance = failovers suspended by maintenance.
simulate-why-stopped = stopped by an operator.
simulate-why-no-candidate = no node available.
simulate-why-stuck = its node cannot stop it.
simulate-why-not-harmless = its node is lost, but not fenced.
simulate-why-apart = no node without { $names }.
simulate-why-waits = waiting for { $first }.
simulate-wait-detection = detection { $time }
simulate-wait-takeover = wait for the lost node { $time }
simulate-wait-fencing = fencing { $time }
simulate-wait-stop = stop { $time }
simulate-wait-start = start { $time }
simulate-wait-order = start order { $time }
simulate-wait-agreement = synchronisation { $time }

## Providers, DNS and BGP

cmd-vip-test = Test the provider of a VIP without moving anything
cmd-profile = Change how fast a failure is detected
arg-new-profile = New profile; wan for several datacenters
done-profile = The cluster switches to the profile { $name }.
arg-vip-via = Routing: hetzner-cloud, ovh, aws, dns, bgp… [default: lan]
arg-vip-secret-file = File with the credentials; - for standard input
arg-vip-server = Id of a node at the provider; repeatable
arg-vip-option = Setting of the provider; repeatable
arg-vip-force = Add the VIP without testing the provider
value-node-id = NODE=ID
value-key-value = KEY=VALUE
value-not-site = expected a name without spaces or accents, like paris-1
value-not-via = expected one of { $names }
vip-bad-address = Invalid address “{ $value }”: { $why }.
vip-unconfirmed = unconfirmed
col-server = SERVER
pair-carrier = Routing
problem-carrier-failed = not routed by the provider
ask-carrier-secret = { $driver }, { $part } (Enter: use this node’s file):
carrier-waiting = Waiting for { $driver } to route the address…
carrier-copy = Copy /etc/sfha/{ $via }.token (mode 600) to the other nodes. Then run: sfha vip test { $name }
carrier-none = VIP { $name } needs no provider ({ $driver }): there is nothing to test.
carrier-untested = { $node } gave no result: it is offline, or busy with a move. Try again later.
carrier-no-result = no result
carrier-works = access works
carrier-works-here = access works; the address is routed here
carrier-state = VIP { $name }: { $state ->
        [here] { $driver } routes it to { $node }.
        [moving] { $driver } is moving it to { $node }.
        [elsewhere] { $driver } does not route it to { $node }.
       *[unknown] { $driver } has not confirmed that it reaches { $node }.
    }
carrier-error = { $kind ->
        [setting] missing or unusable setting
        [credentials] missing or unusable credentials
        [denied] access denied
        [no-such-address] unknown address
        [no-such-server] unknown server
        [refused] move refused
        [locked] another operation is running
        [rate-limited] too many requests
        [not-done] move accepted but not carried out
       *[unreachable] no usable answer
    }
carrier-remedy = { $kind ->
        [setting] Correct it under “providers” in config.yml.
        [credentials] Each node needs this file, with mode 600.
        [denied] Check the credentials and their rights.
        [no-such-address] Check that the address belongs to this account and region.
        [no-such-server] Check the node’s id under “servers”.
        [rate-limited] Increase “recheck”, or give sfha its own credentials.
        [unreachable] Check this node’s network and the provider’s status.
       *[other] Check the address in the provider’s console.
    }
event-carrier-moved = VIP { $name } moved to { $node } by { $driver } in { $time }.
event-carrier-diverted = VIP { $name }: { $driver } routed it to { $to ->
        [no-value] no server
       *[other] { $to }
    } instead of { $node }.
event-carrier-failed = VIP { $name } cannot be routed from { $node }: { $why }.
event-carrier-recovered = VIP { $name }: { $node } can use { $driver } again.
error-carrier-failed = { $node } cannot use { $driver }: { $carrier_error }.
    .bare = A node cannot use the provider.
    .next = { $remedy }
error-needs-all-nodes = This change needs all nodes. Missing: { $nodes }.
    .bare = This change needs all nodes.
    .next = Wait for them to return, or remove them from the cluster: sfha nodes
doctor-carrier = VIP { $name }: all members can use { $driver }.
doctor-carrier-failed = VIP { $name }: { $node } cannot use { $driver }: { $carrier_error }.
    .why = After a failure, this node could not take the VIP over.
    .next = { $remedy } Then run: sfha vip test { $name }
finding-provider-needs = { $kind } needs the setting “{ $name }”.
    .next = Add it under “providers”, or give it to “sfha vip add” with --option or --server.
finding-needs-group = { $kind } moves { $names } together: on different nodes, they take the traffic from each other.
    .next = Put them in a “group” constraint, with “ordered: false”.
finding-needs-apart = { $kind } routes only one of { $names } to a server.
    .next = Put them in an “apart” constraint.
finding-duplicate-server = Two nodes have the id “{ $value }”.
    .next = Give each node the id of its own server.
wizard-vip-add-via = Add a public VIP
about-vip-add-via = A hosting provider, DNS or BGP sends clients to the node that holds the VIP.
plan-vip-add-via = { $driver } will send the traffic for { $address } to a node of this cluster.
field-record = DNS name
hint-record = For example www.example.org
hint-public-ip = For example 203.0.113.7
hint-carrier-secret = Empty: use the file on this node
hint-carrier-option = See “Providers” in the documentation
hint-carrier-server = { $via ->
        [ovh] Service name of this server
       *[other] Public IP address of this server
    }
wrong-record = This is not a DNS name.

## Replicated services

copy-line = { $name } on { $node }: { $state }.
copy-state = { $state ->
        [primary] primary
        [following] replica
        [waiting] replica without a primary
        [starting] starting
        [stopped] stopped
        [outdated] to be rebuilt
        [rebuilding] being rebuilt
        [foreign] other data
        [failed] failed
       *[unknown] no news
    }
copy-in-sync = in sync
copy-first = waiting for its first complete copy
copy-async = asynchronous
copy-behind = would take over without the last writes
copy-stale = { $since ->
        [none] not in sync
       *[other] not in sync since { $since }
    }
copy-lag = { $time } behind
copy-replay-late = has all writes but cannot take over at once
copy-replay-lag = replay { $time } behind
copy-pending = { $task ->
        [rebuild] rebuild requested
       *[restart] restart requested
    }
copy-warning = { $name } on { $nodes }: { $code ->
        [restart-pending] restart pending for { $names }. Run: sfha service restart { $name } --all-copies
        [lowering-pending] restart pending to lower { $names }. Run: sfha service restart { $name } --all-copies
        [old-program] restart pending, { $names } was updated. Run: sfha service restart { $name } --all-copies
        [other-settings] settings differ from the primary's: { $names }. Make the same change on all nodes, or put a setting of one node in conf.d/node.conf.
        [bad-lines] the server would not start or replicate. Correct { $names }.
        [disabled-lines] sfha has commented out lines that blocked its own settings. Correct or delete { $names }.
        [missing-files] files are missing: { $names }. Install them there.
        [unsafe-commits] a failover can lose the commits of { $names }. Reset their synchronous_commit.
        [tablespaces] tablespaces prevent any rebuild: { $names }. Move their data, then drop them.
        [slots] a failover loses these replication slots: { $names }. Create them again afterwards.
        [other-collation] the indexes of { $names } were built with another version of glibc or ICU, and may give wrong results. Run the same system on all nodes, then REINDEX and ALTER DATABASE NAME REFRESH COLLATION VERSION.
        [old-dump] Redis has resumed from its dump of { $names }, and any later writes are lost. Set appendonly yes to keep them next time.
        [slow-save] a stop may leave too little time to save the data. Set stop_timeout to { $names }.
        [low-space] the disk of { $names } is full or almost full. Free some space.
        [other-port] port { $names } is not the one that the copies connect to. Change it back, or remove the service and add it again.
        [archive-fails] archiving is stuck at { $names }, and the disk will fill up. Check archive_command.
        [volume-filling] the volume is at least { $names }% full. Enlarge it: sfha volume grow { $name } SIZE
        [volume-fails] { $names }.
        [open-parents] every user can reach the files below { $names }. Give these folders the owner and mode that they have on the primary.
        [old-files] these containers or programs still see old files, and not those of the volume. Restart them: { $names }
        [subvolumes] the subvolumes in { $names } are not replicated. Replace them by plain folders.
        [other-owners] the service could not use its files there. Give these users the primary's UID: { $names }
        [differs] snapshot { $names } does not match the primary's. A full copy replaces it.
       *[other] { $code } { $names }
    }
operation = { $kind ->
        [add] Adding { $name }
        [remove] Removing { $name }
        [restore] Restoring { $name }
        [drill] The drill
        [grow] Growing the volume of { $name }
        [restart-copies] Restarting the copies of { $name }
       *[other] Operation “{ $kind }” on { $name }
    }
operation-step = { $step ->
        [move] a group moves to { $nodes }
        [observe] the group has to keep working on { $nodes }
        [return] the group returns to { $nodes }
        [queued] waiting for its turn
        [address] finishing, once its VIP is active if it has one
        [precopy] copying the files on { $nodes } while the application runs
        [import] the application is stopped while { $nodes } copies the rest and waits for open files
        [replicate] sending the data to the other nodes
        [hand-back] its data is not handed back yet on { $nodes }
        [resume] { $nodes } starts the project without sfha, once it has the files back
        [grow] waiting for { $nodes }
        [stop] stopping the service on { $nodes }
        [restore] returning to the snapshot on { $nodes }
        [start] starting the service on { $nodes }
        [settings] waiting for the settings to reach the replicas
        [restart-replica] the replica on { $nodes } restarts
        [move-primary] the primary moves, so that { $nodes } can restart
        [restart-primary] the primary on { $nodes } restarts
        [catch-up] waiting until all copies are in sync
       *[other] { $step }
    }
operation-progress = { $percent ->
        [no-value] { $title }: { $step }.
       *[other] { $title }: { $step } ({ $percent }%).
    }
operation-failed = { $title } has failed. { $problem ->
        [refused] A step was refused.
        [cancelled] An operator's command has cancelled it.
        [trial-failed] A takeover by { $nodes } is not proven.
        [not-returned] The group does not work again on { $nodes }. To see where it is: sfha status
        [no-dependency] A service that it needs does not run. The application goes on without sfha.
        [not-imported] The files were not imported on { $nodes }. The service is removed, and the application goes on without sfha.
        [not-resumed] The service is removed, but { $nodes } was lost before it had started the project. Start it there with Compose.
        [not-converted] The services of the projects are removed, but the service docker could not be added, so they run on { $nodes } without sfha. Once all nodes are online, run there: sfha protect
        [no-address] No node could serve the VIP.
        [not-stopped] The service has not stopped on { $nodes }. Its files are unchanged.
        [primary-lost] The copy on { $nodes } was lost or replaced first. The files are unchanged; choose a snapshot again.
        [unconfirmed] It was interrupted on { $nodes }. The service has either all the restored files or none: check which.
        [bad-settings] The copy on { $nodes } would not work after a restart. Correct the settings that sfha status names first.
        [settings-missing] { $nodes } has not confirmed the primary's settings. Look for a long query or a paused replay there.
        [copy-down] The copy on { $nodes } is not back in sync. No further copy was restarted.
       *[other] { $problem }
    }
operation-goes-on = The cluster carries this out, even if you disconnect.
operation-unknown = This node cannot tell how the operation on { $name } has ended.
operation-unknown-next = On another node, run sfha status and sfha history.
copy-progress = Copying to { $node }: { $percent }%.
copy-again = The copy to { $node } begins again. If this repeats, the primary may delete its log too soon: raise wal_keep_size.
copy-accept-loss = If no copy in sync can come back, give up its last writes: sfha failover { $name } --to NODE --accept-loss
copy-replace = To move the data of { $node } aside and copy the primary's: sfha service rebuild { $name } { $node }
copy-damaged = If the data on { $node } is damaged: sfha service rebuild { $name } { $node }
copy-kept = Earlier data of { $name } is kept on { $node }: { $paths }
copy-kept-next = It may have writes that the primary lacks. To read it: /usr/share/doc/sfha/docs/en/databases.md, “Kept data”
copies-missing = { $name } is configured, but not all its copies are ready.
copies-missing-next = The cluster keeps trying. To follow it: sfha service list
driver-problem = { $problem ->
        [not-installed] the server is not installed, or has no such instance; install it, or leave this node out of “only”
        [not-running] the server is not running
        [timed-out] no answer in time
        [killed] the driver was killed
        [stop-failed] the server cannot be stopped
        [bad-position] the driver must print IDENTITY NUMBER
        [hung] the server runs, but does not answer
        [recovering] replaying its log
        [damaged-log] its promotion could not replay all the WAL that it had received; check its disk
        [replay-paused] its replay is paused; run SELECT pg_wal_replay_resume() there
        [no-locale] a database needs the locale { $names }; install it on this node with dpkg-reconfigure locales
        [old-kernel] volumes need Linux 6.1 or later
        [no-btrfs] the kernel has no btrfs, as on Red Hat and in many containers
        [no-btrfs-progs] install btrfs-progs
        [no-loop-devices] this host has no loop devices, as in LXC; use a virtual or physical machine
        [bad-folder] a folder is a mount point, contains one, or has a symbolic link in its path; use a plain subfolder
        [disk-full] the disk is too small; free some space or choose a smaller size
        [expired] this snapshot has expired; choose another one from sfha volume list
        [new-folder] the service restarts, to finish the copy of a new folder into its volume
        [lacks-folder] waiting for the new folder { $names }, without which the service does not start there
        [no-folder] the files of { $names } are not on this node; put them back, or create the folder if it is meant to be empty. A service does not start again from empty folders alone
        [no-image] /var/lib/sfha-volumes/{ $names }.img is missing; mount its disk, or if it is lost for good, delete /var/lib/sfha/volumes/{ $names }.json to get a new copy
        [no-disk] { $names } is not mounted, and would later hide the files; mount it, or create { $names }/.sfha-accept if that disk is gone for good
        [folder-in-use] { $names } could go on writing to the old files; stop these programs, or leave the folder, while sfha replaces it
        [folder-changed] another program wrote to { $names } during the import; stop that program, because the application will no longer use this folder
        [open-parent] a parent folder lets in users whom the original keeps out, so the files are not shown on this node; give it the original's owner, mode and ACL: { $names }
        [no-room] the disk lacks room for the files as plain folders; free space for { $names }
        [disk-stalled] the disk that has its data does not answer; run dmesg there. The copy recovers when the disk does
        [disk-error] the disk of /var/lib/sfha-volumes is full or has failed a write; run df and dmesg there. sfha mounts the volume again once no program uses it
        [primary-unreadable] the primary cannot read its volume: { $names }. The copies are intact; run dmesg on the primary, and delete or replace a damaged file
        [no-room-for-copy] a new copy does not fit beside the old one; enlarge the volume with sfha volume grow, or drop the old copy with sfha service rebuild
        [volume-full] the volume is full; enlarge it with sfha volume grow
        [no-project] Docker does not answer, lacks an image, or cannot read the project
        [upgrading] its package is being upgraded; if this lasts, finish the upgrade
        [not-connected] not connected to the primary
        [receiving] still receiving the data
        [incomplete] the data is incomplete
        [saving] saving its data before the rebuild; if this lasts, check the disk space
        [no-space] not enough disk space; a new copy needs as much as the database takes, plus 256 MB. Free some, or move this copy's data directory to another disk
        [other-data] this is not the data of the service
        [is-replica] it is a replica of another server; promote it first
        [layout] tablespaces are not supported, nor is a link or mount point as data directory or pg_wal; postgres must own the parent directory
        [overridden] keep include_dir = 'conf.d' and the default hba_file, and remove your own replication settings (synchronous_standby_names, primary_*, recovery_min_apply_delay)
        [unsafe-settings] writes could be lost; turn on fsync, full_page_writes and synchronous_commit, with max_wal_senders at 4 or more
        [primary-refuses-login] it refuses sfha's login, so a lost replica cannot be dropped; check locks on its catalog, its connection limit, and “local all postgres peer” in pg_hba.conf or requirepass in redis.conf
        [replica-refuses-login] it refuses sfha's login, so it cannot be promoted; check its connection limit, and “local all postgres peer” in pg_hba.conf or requirepass in redis.conf
        [local-only] Redis only accepts local clients; on each node, add “bind * -::*” and “requirepass PASSWORD” to /etc/redis/redis.conf, then restart it
       *[other] { $problem }
    }
plan-database = { $unit } on { $node } becomes the primary. It restarts once; from then on, only sfha makes it writable.
plan-postgresql = It will listen on all addresses, and get the role sfha_replication, lines in pg_hba.conf and the file conf.d/zz-sfha.conf. The other nodes get its configuration.
plan-redis = Its replication is asynchronous: a failure can lose the last writes.
plan-copies = On { $nodes }, { $unit } is stopped and replaced by a copy. The data there is moved aside (*.sfha-old-DATE), now and whenever a new copy is needed.
plan-unlogged = These unlogged tables will be emptied, now and at each restart or move: { $names }
    To keep one, first run: ALTER TABLE … SET LOGGED
plan-lenders = { $name } uses folders that are replicated with { $names }. It only runs while these services run, and on their node.
plan-not-replicable = { $name } writes to { $names }, which sfha cannot replicate: a disk of its own, or a folder of the system. If the project may run without these files on another node, use --exclude.
plan-local-data = This data stays on one node, so the project would wait for that node after a failure: { $names }
    Use --replicate, or shared storage. If that is meant, use --local-data, or “local_data: true” in config.yml.
plan-local-data-meant = Each node has its own: { $names }
plan-exposed = A container can change the project's files through { $path }, and so become root. sfha only runs such changes after “service restart” or “service start”: read the files first, or mount them read-only.
plan-writable = Users other than root can change { $path }. They can become root through this project.
plan-last-holder = { $name } last ran on { $node }, whose data may be newer. To keep that data, add the service on { $node }.
plan-check-passes = The health check passes on { $node }.
plan-check-fails = The health check fails on { $node } now: { $why }. If it keeps failing, the cluster treats that as an outage.
ask-database = Replicate this database?
ask-rebuild = Replace the data of { $name } on { $node } by a copy of the primary's? It will be moved aside, not deleted. A volume in sync is compared first, and stays if it is equal.
loss-of-folder = { $node } has not received { $path }. Its own folder of that name will take its place, and must exist.
ask-accept-loss = { $since ->
        [async] The asynchronous copy of { $node } becomes the primary of { $name }. Writes that it has not received are lost.
        [none] The data of { $node } becomes that of { $name }. It may lack any write, or be another database.
       *[other] The copy of { $node } becomes the primary of { $name }. Writes since { $since } may be lost.
    } Other copies that differ will be moved aside.
done-released = The last primary runs as a plain server. The replicas are stopped and keep their data.
concern-releasing = { $name } was removed, but its data is not handed back yet on { $nodes }.
releasing-failed = On { $node }: { $problem }. The cluster keeps trying.
done-resumed = The project now runs on { $node } without sfha, with its own restart policies.
released-anonymous = The files of an anonymous volume are in the Docker volume { $name } ({ $folder }). The Compose file does not name it, so a new container would start without them. Before “docker compose down”, or a start on another node, declare it in that file with “name: { $name }”, and mount it in place of the anonymous volume.
released-docker = Docker runs its containers without sfha again, on { $node ->
        [no-value] its last primary
       *[other] { $node }
    }. No other node runs them.
released-start = The application is stopped. To start it without sfha, type on { $node ->
        [no-value] its last primary
       *[other] { $node }
    }: { $command }
left-volumes = The replicated folders of this node will be empty after its next boot. To get their files back: systemctl stop sfha && sfhad hand-back
releasing-next = The cluster keeps trying. To see why, run there: sfha logs
plan-volume = { $name } can keep running on { $node } while these folders are copied into a volume:
plan-volume-copies = It takes { $size } in /var/lib/sfha-volumes on { $nodes }.
    What each node has in these folders is kept in /var/lib/sfha-originals.
    A failure loses the last seconds of writes; during a large upload, up to { $time }.
plan-folder-containers = Other containers use { $path } on { $node }: { $names }. sfha restarts them. They can only use the folder while the service runs on { $node }.
plan-folder-programs = Other programs use { $path } on { $node }: { $names }. They will see the old files, read-only, until they are restarted or leave the folder.
ask-volume = Replicate these files?
plan-backups = The folders become mounts: a backup with tar --one-file-system or rsync -x skips them. Name each one in it, or use: sfha volume run
plan-moments = These services share a network: { $names }. After a failure, their volumes can return to different moments, and one may have records of files that another lacks. To avoid that, merge such projects into one.
volume-editable = The files of { $name } can be edited on { $node }.
volume-cd = A shell that is in one of these folders still sees the old one. Type there: cd .
ask-volume-restore = Stop { $name } and return its files to { $snapshot }? The present ones will be kept.
    A Compose project also gets back the Compose files that it was running with.
ask-volume-forget = Delete { $snapshot } for good? It may have the only copy of some writes.
done-volume-grown = The volume of { $name } now has { $size }.
done-volume-restored = { $name } is back at { $snapshot }. To undo this, restore the newest kept- snapshot of: sfha volume list
done-volume-forgotten = { $snapshot } deleted.
done-volume-released = Its files are plain folders again; the last primary has the newest. When you no longer need the snapshots, delete /var/lib/sfha-volumes/{ $name }.img.sfha-old-* on each node.
volume-resumed = { $name } resumed on { $node } with its files as of { $time }. Later writes, if there were any, stayed on the former primary.
snapshot-before-crash = { $snapshot } (the last one before a failure)
plan-volume-grows = The volume grows by itself while all these nodes have room.
volume-wear = Each node writes up to { $bytes } a day to its disk.{ $interval ->
        [no-value] {""}
       *[other] {" "}To spare an SSD, set replicas.interval to { $interval } in config.yml; a failure then loses that much.
    }
volume-outdated-layout = On { $nodes }, the volume has an older layout, which writes more and slows databases down.
conversion-next = { $role ->
        [primary] To convert it, move the service first, and then run:
       *[replica] To convert a copy:
    } sfha service rebuild { $name } { $node }
conversion-has-kept = A rebuild does not convert the copy on { $node } while it has kept snapshots. Save what you need from them, then run: sfha volume forget { $name } SNAPSHOT
conversion-lacks-room = A rebuild does not convert the copy on { $node }, because a second image does not fit. First free up to { $size } more in /var/lib/sfha-volumes on that node.
conversion-again = The copy on { $node } is in sync, but still has the older layout. To convert it, run again: sfha service rebuild { $name } { $node }
ask-conversion = The copy on { $node } has the older layout, so it starts again in a new image, even if it is in sync. { $node } cannot take over until that copy is complete.
    You can then no longer restore its earlier snapshots. They stay in /var/lib/sfha-volumes/{ $name }.img.sfha-old-DATE.
    Convert this copy?
ask-verification = Without a conversion, the rebuild only compares this copy with the primary's, and replaces it if it differs. Go on?
done-conversion = The copy on { $node } now has the new layout. When you no longer need its earlier snapshots, delete /var/lib/sfha-volumes/{ $name }.img.sfha-old-* on that node.
plan-volume-time = At { $rate }, that takes about { $copy }. The application then restarts, with a pause of about { $stop }; large files that keep changing make it longer.
transfer = { $bytes } of { $total }, { $rate }, about { $time } left.
volume-run-other = { $path } is not in this snapshot, so its files may be old or changing. To back it up, name the volume { $name }.
volume-run-stale = { $node } has no copy of { $name } that is known to be up to date, so the program was not run.
volume-run-stale-next = Run it on a node that has quorum and is in sync: sfha volume list
volume-run-failed = The program was not run, because no snapshot could be taken: { $problem }.
loss-of-volume = { $node } has no copy. The service will start with what it has in { $paths }: restore your backup there first.
volume-from-backup = No node has its files. Restore { $paths } from your backup, then run: sfha failover { $name } --to NODE --accept-loss
folder-goes-on = The folder is being copied while the application runs. No node can take over before it has received it. To follow this: sfha status
volume-snapshots = Snapshots on { $node } (UTC):
volume-kept-next = Copy what you need from there, then free its space: sfha volume forget { $name } SNAPSHOT
no-volumes = No volumes. To create one: sfha service add NAME compose:FOLDER --replicate
col-size = SIZE
col-free = FREE
col-changed = CHANGED
col-verified = VERIFIED

## Alerts

cmd-alert = Be told when an incident begins and when it is over
cmd-alert-add = Add a target for the alerts of the whole cluster
cmd-alert-list = List the targets of alerts
cmd-alert-test = Have each node send a test message
cmd-alert-remove = Remove a target
arg-alert = Name of the target
arg-alert-url = https://…, smtp://…, or https://… after ntfy+, slack+, telegram+ or heartbeat+. Default: read from standard input
ask-alert-url = URL (not shown):
done-alert-added = The cluster now reports to { $name }. To try it: sfha alert test { $name }
done-alert-removed = { $name } gets no more alerts.
no-alerts = Alerts have no target. To add one: sfha alert add NAME
wizard-alert-add = Send alerts
wizard-alert-test = Test the alerts
wizard-alert-remove = Remove a target of alerts
about-alert-add = You get one message when an incident begins, and one when it is over.
about-alert-test = Each node sends a test message.
about-alert-remove = This target gets no more messages, not even those that are waiting.
plan-alert-add = The cluster will report to { $name }, in place of any target of that name. Each node sends it a test message.
field-alert-kind = Send by
alert-kind = { $kind ->
        [ntfy] ntfy
        [mail] e-mail
        [slack] Slack, Mattermost, Discord
        [telegram] Telegram
        [heartbeat] heartbeat
       *[webhook] JSON webhook
    }
hint-alert-url = { $kind ->
        [ntfy] https://ntfy.sh/TOPIC
        [mail] smtp://USER:PASSWORD@HOST?to=ADDRESS
        [slack] The URL of an incoming webhook. For Discord, append /slack.
        [telegram] https://api.telegram.org/botTOKEN/sendMessage?chat_id=ID
        [heartbeat] The URL of an outside monitor. The cluster calls it each minute.
       *[webhook] The URL that gets each message by POST.
    }
alert-target = { $name } ({ $kind }), messages waiting: { $count }
alert-failing = Alerts do not reach { $name }: { $why }. Messages waiting: { $count }. To try again: sfha alert test { $name }
alert-smtp = { $code ->
        [smtp-unsupported] the mail server offers no STARTTLS, or no login by password
        [smtp-535] the mail server refuses the user or the password
        [smtp-530] the mail server requires TLS and a login
        [smtp-550] the mail server refuses the sender or a recipient
       *[other] the mail server answers { $number }
    }
alert-unknown-to-monitor = the monitor has no check with this URL
alert-chat-moved = The Telegram group of { $name } has a new id. Give the URL again, with chat_id={ $chat }: sfha alert add { $name }, then sfha alert test { $name }
alert-sent = { $node } has sent a message to { $name }.
alert-not-sent = { $node } cannot send to { $name }: { $why }.
alert-untested = { $node } does not answer, and has not tested { $name }.
alert-test-failed = Some test messages were not sent.
alert-test-next = If the target has answered with a status, check the token and the topic, channel or chat in its URL. Otherwise check its port, whether it uses TLS, and the DNS and the firewall of these nodes.
alert-name-missing = The name of the target comes before its URL.
alert-name-missing-next = For example: sfha alert add phone
alert-test-title = Test message from { $node }
alert-test-text = { $node } can send you the alerts of this cluster.
alert-begin-title = Incident: { $what }
alert-end-title = Resolved: { $what }
alert-trouble = { $kind ->
        [quorum] loss of quorum
        [node] loss of { $names }
        [resource] failure of { $names }
        [check] failure of the health check { $names }
        [drill] failed drill
        [disk] disk fault on { $names }
        [space] little room left for { $names }
        [copy] late or faulty copy of { $names }
        [unprotected] no safe takeover for { $names }
        [device] no vote from the quorum device
       *[fencing] failed test of fencing
    }
alert-down = Not working now: { $names }.
alert-all-up = All resources work now.
alert-cut-off = { $node } has no quorum, and cannot tell what works.
alert-do-kept = To see which old data is kept, and how to read it: sfha service list
alert-began = Start of the incident: { $time }.
alert-lasted = The incident has lasted { $lasted } (start: { $time }).
alert-moved = The cluster has moved { $names } from { $from } to { $to }.{ $time ->
        [no-value] {""}
       *[other] {" "}Their longest interruption was { $time }.
    }
alert-outage-title = Resolved: outage of the whole cluster
alert-outage = All nodes were down, and have booted again. The outage has lasted up to { $lasted } (last sign of life: { $time }).
alert-do-outage = Check the power supply of the nodes.
alert-do-quorum = Check whether the other nodes run, and the network between them.
alert-do-node = Check the power and the network of { $node }, and that sfha runs there. It rejoins by itself.
alert-do-returned = { $node } is back already. Look for the cause in its journal.
alert-do-service = To read the log: sfha service logs { $name }
alert-do-drill = Fix the cause, and then try again: sfha drill
alert-now = The status on { $node } now begins with:
alert-now-well = { $node } now reports that all is OK.

## Drills

cmd-drill = Prove by real moves that all works on the other nodes
arg-drill-names = Only these resources, with their groups
wizard-drill = Run a drill
about-drill = Each group moves to each of its other nodes and back, to prove that it works there.
drill-all = all resources
ask-drill = Begin the drill?
drill-plan = The drill tries { $names } on { $nodes }. Expect { $count } interruptions{ $time ->
        [no-value] , each as long as a restart.
       *[other] . The last move took { $time }.
    }
drill-plan-failure = A group that fails stays down until sfha notices that. It then returns, and the drill ends.
drill-worked = The drill has succeeded.
drill-outcome = { $names } on { $node }: { $outcome ->
        [worked] worked
        [not-tried] not tried
        [not-running] not tried, because { $name } does not work now
        [not-ready] not tried, because that node cannot take { $name }
        [refused] the cluster has refused the move
        [failed] { $name } has failed
        [check-failed] a health check of { $name } has failed
        [timed-out] { $name } did not work in time
        [interrupted] that node was lost, or the group was moved away
       *[other] { $outcome }
    }{ $why ->
        [no-value] .
       *[other] {" "}({ $why }).
    }{ $time ->
        [no-value] {""}
       *[other] {" "}Down for { $time } in all.
    }
drill-log = To read the log of a service: sfha service logs { $name } --node { $node }
drill-unchecked = No health check of sfha has asked these services for an answer: { $names }.
pair-drill = Drill
proven = Proven on { $node } ({ $time }): { $names }.
unproven = Not yet proven on { $node }: { $names }. To try: sfha drill

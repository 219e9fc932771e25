# When each alert fires, and that it does not fire too early: promtool test rules sfha.rules.test.yml
#
# A value every ten seconds: 1x5 0x30 is 1 for a minute, then 0 for five.
rule_files: [../../assets/prometheus/sfha.rules.yml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - {series: 'up{job="sfha",instance="a"}', values: "1x5 0x30"}
    alert_rule_test:
      - {alertname: SfhaDown, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: sfha, instance: a}
            exp_annotations: {summary: "sfhad on a does not respond"}
  - interval: 10s
    input_series:
      - {series: 'sfha_info{cluster="prod",node="a"}', values: "1x5 _x60"}
      - {series: 'sfha_info{cluster="prod",node="b"}', values: "1x10 _x60"}
      - {series: 'sfha_info{cluster="lab",node="a"}', values: "1x5 _x60"}
      - {series: 'sfha_info{cluster="lab",node="b"}', values: "1x70"}
    alert_rule_test:
      - {alertname: SfhaClusterDown, eval_time: 90s, exp_alerts: []}
      - alertname: SfhaClusterDown
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations: {summary: "No node of cluster prod responds"}
  - interval: 10s
    input_series:
      - {series: 'sfha_single_point{cluster="prod",instance="b",node="a",cause="relay"}', values: "_x5 1x60"}
    alert_rule_test:
      - {alertname: SfhaSinglePoint, eval_time: 5m, exp_alerts: []}
      - alertname: SfhaSinglePoint
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, node: a, cause: relay}
            exp_annotations: {summary: "Cluster prod would not survive the failure of a"}
  - interval: 10s
    input_series:
      - {series: 'sfha_copy_in_sync{cluster="prod",instance="b",service="db",node="a"}', values: "1x5 0x60"}
      - {series: 'sfha_copy_in_sync{cluster="prod",instance="b",service="db",node="far"}', values: "0x65"}
      - {series: 'sfha_copy_async{cluster="prod",instance="b",service="db",node="far"}', values: "1x65"}
      - {series: 'sfha_copy_lag_seconds{cluster="prod",instance="b",service="db",node="far"}', values: "8x65"}
      - {series: 'sfha_writes_wait{cluster="prod",instance="b",service="db"}', values: "0x5 1x60"}
      - {series: 'sfha_copy_warning{cluster="prod",instance="b",service="db",node="a",code="slots"}', values: "1x65"}
      - {series: 'sfha_copy_warning{cluster="prod",instance="b",service="db",node="a",code="low-space"}', values: "1x65"}
    alert_rule_test:
      - {alertname: SfhaCopyStale, eval_time: 5m, exp_alerts: []}
      - alertname: SfhaCopyStale
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, service: db, node: a}
            exp_annotations: {summary: "The copy of db on a is out of sync"}
      - {alertname: SfhaCopyWarning, eval_time: 4m, exp_alerts: []}
      - alertname: SfhaCopyWarning
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, service: db, node: a, code: low-space}
            exp_annotations: {summary: "The copy of db on a needs attention: low-space"}
      - {alertname: SfhaWritesWait, eval_time: 1m, exp_alerts: []}
      - alertname: SfhaWritesWait
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, service: db}
            exp_annotations: {summary: "Writes to db wait for a missing copy"}
  - interval: 10s
    input_series:
      - {series: 'sfha_quorate{cluster="prod",instance="a"}', values: "1x5 0x30"}
    alert_rule_test:
      - {alertname: SfhaNoQuorum, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaNoQuorum
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: a}
            exp_annotations: {summary: "a has no quorum and runs no resources"}
  - interval: 10s
    input_series:
      - {series: 'sfha_operational{cluster="prod",instance="a"}', values: "1x5 0x30"}
    alert_rule_test:
      - {alertname: SfhaNotOperational, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaNotOperational
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: a}
            exp_annotations: {summary: "a is not synchronised with a quorate group"}
  - interval: 10s
    input_series:
      - {series: 'sfha_votes_expected{cluster="prod",instance="a"}', values: "3x60"}
      - {series: 'sfha_votes_expected{cluster="prod",instance="b"}', values: "3x60"}
      - {series: 'sfha_votes{cluster="prod",instance="a"}', values: "3x5 2x60"}
      - {series: 'sfha_votes{cluster="prod",instance="b"}', values: "3x5 2x60"}
      - {series: 'sfha_votes_needed{cluster="prod",instance="a"}', values: "2x60"}
      - {series: 'sfha_votes_needed{cluster="prod",instance="b"}', values: "2x60"}
    alert_rule_test:
      - {alertname: SfhaOneVoteFromTheEdge, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaOneVoteFromTheEdge
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations: {summary: "Cluster prod loses quorum if one more node fails"}
  - interval: 10s
    input_series:
      - {series: 'sfha_node_online{cluster="prod",instance="a",node="n3"}', values: "1x5 0x30"}
      - {series: 'sfha_node_online{cluster="prod",instance="b",node="n3"}', values: "1x5 0x30"}
      - {series: 'sfha_node_online{cluster="prod",instance="c",node="n1"}', values: "0x36"}
      - {series: 'sfha_node_online{cluster="prod",instance="a",node="n1"}', values: "1x36"}
    alert_rule_test:
      - {alertname: SfhaNodeOffline, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaNodeOffline
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, node: n3}
            exp_annotations: {summary: "n3 is offline"}
  - interval: 10s
    input_series:
      - {series: 'sfha_node_online{cluster="prod",instance="a",node="n3"}', values: "1x36"}
      - {series: 'sfha_node_daemon{cluster="prod",instance="a",node="n3"}', values: "1x5 0x30"}
    alert_rule_test:
      - {alertname: SfhaDaemonMissing, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaDaemonMissing
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, node: n3}
            exp_annotations: {summary: "sfhad is not running on n3, but Corosync is"}
  - interval: 10s
    input_series:
      - {series: 'sfha_vip_served{cluster="prod",instance="a",vip="web"}', values: "1x5 0x30"}
      - {series: 'sfha_vip_served{cluster="prod",instance="b",vip="web"}', values: "0x36"}
      - {series: 'sfha_vip_served{cluster="lab",instance="c",vip="web"}', values: "1x36"}
      - {series: 'sfha_vip_served{cluster="prod",instance="a",vip="db"}', values: "1x5 0x30"}
      - {series: 'sfha_vip_served{cluster="prod",instance="b",vip="db"}', values: "0x5 1x30"}
    alert_rule_test:
      - {alertname: SfhaVipNotServed, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaVipNotServed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, vip: web}
            exp_annotations: {summary: "VIP web is not active on any node"}
  - interval: 10s
    input_series:
      - {series: 'sfha_vip_conflict{cluster="prod",instance="a",vip="web"}', values: "0x5 1x30"}
      - {series: 'sfha_vip_conflict{cluster="prod",instance="b",vip="web"}', values: "0x36"}
    alert_rule_test:
      - {alertname: SfhaVipConflict, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaVipConflict
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, vip: web}
            exp_annotations: {summary: "Another machine on the network uses the address of VIP web"}
  - interval: 1m
    input_series:
      - {series: 'sfha_vip_served{cluster="prod",instance="a",vip="web"}', values: "1x20"}
      - {series: 'sfha_vip_routed{cluster="prod",instance="a",vip="web"}', values: "1 0x20"}
      - {series: 'sfha_vip_provider_ok{cluster="prod",instance="a",vip="web",node="a"}', values: "1 0x20"}
      - {series: 'sfha_vip_provider_ok{cluster="prod",instance="a",vip="web",node="b"}', values: "1x20"}
    alert_rule_test:
      - {alertname: SfhaVipNotRouted, eval_time: 5m, exp_alerts: []}
      - {alertname: SfhaProviderUnusable, eval_time: 5m, exp_alerts: []}
      - alertname: SfhaVipNotRouted
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, vip: web}
            exp_annotations: {summary: "The provider does not confirm that VIP web reaches its node"}
      - alertname: SfhaProviderUnusable
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, vip: web}
            exp_annotations: {summary: "A node cannot use the provider of VIP web"}
  - interval: 10s
    input_series:
      - {series: 'sfha_service_active{cluster="prod",instance="a",service="app"}', values: "1x5 0x30"}
      - {series: 'sfha_service_active{cluster="prod",instance="b",service="app"}', values: "0x36"}
    alert_rule_test:
      - {alertname: SfhaServiceNotRunning, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaServiceNotRunning
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, service: app}
            exp_annotations: {summary: "Service app is not running on any node"}
  - interval: 10s
    input_series:
      - {series: 'sfha_check_healthy{cluster="prod",instance="a",check="ssh"}', values: "1x36"}
      - {series: 'sfha_check_healthy{cluster="prod",instance="b",check="ssh"}', values: "1x5 0x30"}
    alert_rule_test:
      - {alertname: SfhaCheckFails, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaCheckFails
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, check: ssh}
            exp_annotations: {summary: "Health check ssh fails"}
  - interval: 10s
    input_series:
      - {series: 'sfha_events_total{cluster="prod",instance="a",kind="vip-moved"}', values: "0x5 0+1x10 10x60"}
      - {series: 'sfha_events_total{cluster="prod",instance="b",kind="vip-moved"}', values: "0x5 0+1x10 10x60"}
    alert_rule_test:
      - {alertname: SfhaMovesTooOften, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaMovesTooOften
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations: {summary: "VIPs moved more than 5 times in 30 minutes in cluster prod"}
  - interval: 10s
    input_series:
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="a",reason="loss",le="5"}', values: "0x60"}
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="b",reason="loss",le="5"}', values: "0x60"}
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="a",reason="loss",le="10"}', values: "0x5 1x60"}
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="b",reason="loss",le="10"}', values: "0x5 1x60"}
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="a",reason="loss",le="+Inf"}', values: "0x5 1x60"}
      - {series: 'sfha_failover_duration_seconds_bucket{cluster="prod",instance="b",reason="loss",le="+Inf"}', values: "0x5 1x60"}
    alert_rule_test:
      - {alertname: SfhaSlowFailover, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaSlowFailover
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations: {summary: "A VIP was unavailable for more than 5 s after a failure"}
  - interval: 10s
    input_series:
      - {series: 'sfha_fencing_pending{cluster="prod",instance="a"}', values: "0x5 1x40"}
      - {series: 'sfha_fencing_pending{cluster="prod",instance="b"}', values: "0x5 1x40"}
    alert_rule_test:
      - {alertname: SfhaFencingPending, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaFencingPending
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations: {summary: "Fencing has not finished after 2 minutes in cluster prod; resources of the lost node are not taken over"}
  - interval: 10s
    input_series:
      - {series: 'sfha_maintenance{cluster="prod",instance="a",job="sfha"}', values: "1x2000"}
      - {series: 'sfha_maintenance{cluster="prod",instance="b",job="sfha"}', values: "1x2000"}
    alert_rule_test:
      - {alertname: SfhaMaintenanceForgotten, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaMaintenanceForgotten
        eval_time: 5h
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations: {summary: "Maintenance has been on for 4 hours; resources are not moved or restarted"}
  - interval: 10s
    input_series:
      - {series: 'sfha_mesh_peer_connected{cluster="prod",instance="a",peer="n2"}', values: "1x5 0x60"}
    alert_rule_test:
      - {alertname: SfhaMeshPeerLost, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaMeshPeerLost
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: a, peer: n2}
            exp_annotations: {summary: "n2 does not answer a through the mesh"}
  - interval: 10s
    input_series:
      - {series: 'sfha_state_version{cluster="lab",instance="c"}', values: "900x60"}
      - {series: 'sfha_state_version{cluster="prod",instance="a"}', values: "7x60"}
      - {series: 'sfha_state_version{cluster="prod",instance="b"}', values: "7x5 6x60"}
    alert_rule_test:
      - {alertname: SfhaStateDiffers, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaStateDiffers
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations: {summary: "The nodes have different versions of the replicated state"}
  - interval: 10s
    input_series:
      - {series: 'sfha_config_in_step{cluster="prod",instance="a"}', values: "1x5 0x600"}
    alert_rule_test:
      - {alertname: SfhaConfigNotReloaded, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaConfigNotReloaded
        eval_time: 80m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: a}
            exp_annotations: {summary: "config.yml on a differs from the cluster's configuration: reload it or fix its errors"}
  - interval: 10s
    input_series:
      - {series: 'sfha_hook_calls_total{cluster="prod",instance="a",hook="sms",outcome="failed"}', values: "0x5 1x60"}
      - {series: 'sfha_hook_calls_total{cluster="prod",instance="a",hook="boot",outcome="failed"}', values: "_x8 1x60"}
      - {series: 'sfha_hook_calls_total{cluster="prod",instance="a",hook="chat",outcome="done"}', values: "0+1x66"}
    alert_rule_test:
      - {alertname: SfhaHookFails, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaHookFails
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, instance: a, hook: sms, outcome: failed}
            exp_annotations: {summary: "Hook sms fails on a"}
          - exp_labels: {severity: warning, cluster: prod, instance: a, hook: boot, outcome: failed}
            exp_annotations: {summary: "Hook boot fails on a"}
  - interval: 10s
    input_series:
      - {series: 'sfha_fencing_storm{cluster="prod",instance="a"}', values: "0x5 1x60"}
      - {series: 'sfha_fencing_storm{cluster="prod",instance="b"}', values: "0x5 1x60"}
    alert_rule_test:
      - {alertname: SfhaFencingStorm, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaFencingStorm
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: "Too many fencings in 5 minutes in cluster prod; the next ones are delayed"
  - interval: 10s
    input_series:
      - {series: 'sfha_fencing_test_failures{cluster="prod",instance="a"}', values: "0x5 1x600"}
    alert_rule_test:
      - {alertname: SfhaFencingWouldFail, eval_time: 50s, exp_alerts: []}
      - alertname: SfhaFencingWouldFail
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, instance: a}
            exp_annotations: {summary: "Fencing test failed on a; for details run: sfha stonith status"}

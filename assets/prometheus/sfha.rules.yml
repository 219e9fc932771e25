# Alert rules for sfha. In prometheus.yml:
#
#     rule_files: [/etc/prometheus/sfha.rules.yml]
#     scrape_configs:
#       - job_name: sfha
#         static_configs: [{targets: ["10.100.0.1:9777", "10.100.0.2:9777"]}]
#
# Checked with: promtool check rules sfha.rules.yml
groups:
  - name: sfha
    rules:
      - alert: SfhaDown
        expr: up{job="sfha"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "sfhad on {{ $labels.instance }} does not respond"
      # A node that does not respond has no metrics. This one still fires a day later.
      - alert: SfhaClusterDown
        expr: group by (cluster) (last_over_time(sfha_info[1d])) unless group by (cluster) (sfha_info)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} responds"
      - alert: SfhaNoQuorum
        expr: sfha_quorate == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no quorum and runs no resources"
      - alert: SfhaNotOperational
        expr: sfha_operational == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not synchronised with a quorate group"
      - alert: SfhaOneVoteFromTheEdge
        expr: group by (cluster) (sfha_votes_expected > 2 and sfha_votes == sfha_votes_needed)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} loses quorum if one more node fails"
      - alert: SfhaSinglePoint
        expr: group by (cluster, node, cause) (sfha_single_point)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} would not survive the failure of {{ $labels.node }}"
      - alert: SfhaCopyStale
        expr: min by (cluster, service, node) (sfha_copy_in_sync unless (sfha_copy_async == 1 and sfha_copy_lag_seconds < 60)) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.service }} on {{ $labels.node }} is out of sync"
      - alert: SfhaCopyWarning
        expr: group by (cluster, service, node, code) (sfha_copy_warning{code!="slots"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The copy of {{ $labels.service }} on {{ $labels.node }} needs attention: {{ $labels.code }}"
      - alert: SfhaWritesWait
        expr: max by (cluster, service) (sfha_writes_wait) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Writes to {{ $labels.service }} wait for a missing copy"
      - alert: SfhaNodeOffline
        expr: max by (cluster, node) (sfha_node_online) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is offline"
      - alert: SfhaDaemonMissing
        expr: max by (cluster, node) (sfha_node_online) == 1 and max by (cluster, node) (sfha_node_daemon) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "sfhad is not running on {{ $labels.node }}, but Corosync is"
      - alert: SfhaVipNotServed
        expr: max by (cluster, vip) (sfha_vip_served) == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "VIP {{ $labels.vip }} is not active on any node"
      - alert: SfhaVipConflict
        expr: max by (cluster, vip) (sfha_vip_conflict) == 1
        labels: {severity: critical}
        annotations:
          summary: "Another machine on the network uses the address of VIP {{ $labels.vip }}"
      - alert: SfhaVipNotRouted
        expr: max by (cluster, vip) (sfha_vip_routed) == 0 and max by (cluster, vip) (sfha_vip_served) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The provider does not confirm that VIP {{ $labels.vip }} reaches its node"
      - alert: SfhaProviderUnusable
        expr: min by (cluster, vip) (sfha_vip_provider_ok) == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A node cannot use the provider of VIP {{ $labels.vip }}"
      - alert: SfhaServiceNotRunning
        expr: max by (cluster, service) (sfha_service_active) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.service }} is not running on any node"
      - alert: SfhaCheckFails
        expr: min by (cluster, check) (sfha_check_healthy) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Health check {{ $labels.check }} fails"
      - alert: SfhaMovesTooOften
        expr: max by (cluster) (increase(sfha_events_total{kind="vip-moved"}[30m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "VIPs moved more than 5 times in 30 minutes in cluster {{ $labels.cluster }}"
      - alert: SfhaSlowFailover
        expr: >-
          histogram_quantile(1, sum by (cluster, le) (increase(
          sfha_failover_duration_seconds_bucket{reason="loss"}[10m]))) > 5
        labels: {severity: warning}
        annotations:
          summary: "A VIP was unavailable for more than 5 s after a failure"
      - alert: SfhaFencingPending
        expr: max by (cluster) (sfha_fencing_pending) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Fencing has not finished after 2 minutes in cluster {{ $labels.cluster }}; resources of the lost node are not taken over"
      - alert: SfhaFencingStorm
        expr: max by (cluster) (sfha_fencing_storm) > 0
        labels: {severity: critical}
        annotations:
          summary: "Too many fencings in 5 minutes in cluster {{ $labels.cluster }}; the next ones are delayed"
      - alert: SfhaFencingWouldFail
        expr: sfha_fencing_test_failures > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Fencing test failed on {{ $labels.instance }}; for details run: sfha stonith status"
      - alert: SfhaMaintenanceForgotten
        expr: min by (cluster) (sfha_maintenance) == 1
        for: 4h
        labels: {severity: warning}
        annotations:
          summary: "Maintenance has been on for 4 hours; resources are not moved or restarted"
      - alert: SfhaMeshPeerLost
        expr: sfha_mesh_peer_connected == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} does not answer {{ $labels.instance }} through the mesh"
      - alert: SfhaStateDiffers
        expr: max by (cluster) (sfha_state_version) != min by (cluster) (sfha_state_version)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The nodes have different versions of the replicated state"
      - alert: SfhaConfigNotReloaded
        expr: sfha_config_in_step == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "config.yml on {{ $labels.instance }} differs from the cluster's configuration: reload it or fix its errors"
      - alert: SfhaHookFails
        # The second part is for a hook that fails before the first scrape: `increase` needs an earlier sample.
        expr: >-
          increase(sfha_hook_calls_total{outcome!="done"}[15m]) > 0
          or (sfha_hook_calls_total{outcome!="done"} > 0 unless sfha_hook_calls_total offset 15m)
        labels: {severity: warning}
        annotations:
          summary: "Hook {{ $labels.hook }} fails on {{ $labels.instance }}"

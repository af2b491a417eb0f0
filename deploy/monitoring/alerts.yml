# What to do for each: docs/guide/monitoring.md. Managers report the same state, so the highest (or lowest) of their values counts.
groups:
  - name: shoal
    rules:
      - alert: ShoalDaemonDown
        expr: up{job="shoal"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The Shoal daemon of {{ $labels.instance }} does not answer"}
      - alert: ShoalNoLeader
        expr: max(shoal_cluster_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The managers have no leader: nothing can be changed"}
      - alert: ShoalManagerUnreachable
        expr: max(shoal_cluster_managers{reachable="false"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} managers cannot be reached"}
      - alert: ShoalNodeDown
        expr: max(swarm_manager_nodes{state="down"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} nodes are down"}
      - alert: ShoalEngineDown
        expr: shoal_engine_up == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The Docker Engine of {{ $labels.instance }} does not answer"}
      - alert: ShoalReplicasMissing
        expr: max by (service) (shoal_service_desired_replicas) > max by (service) (shoal_service_running_replicas)
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Service {{ $labels.service }} has fewer tasks than it is to have"}
      - alert: ShoalTasksWaiting
        expr: max by (reason) (shoal_tasks_waiting) > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} tasks wait for a node: {{ $labels.reason }}"}
      - alert: ShoalRestarts
        expr: sum by (service) (increase(shoal_service_restarts_total[15m])) > 5
        labels: {severity: warning}
        annotations: {summary: "Tasks of service {{ $labels.service }} end again and again"}
      - alert: ShoalRunFailed
        expr: max by (service) (shoal_service_last_run_failed) > 0
        labels: {severity: warning}
        annotations: {summary: "The last run of {{ $labels.service }} failed or was missed"}
      - alert: ShoalUpdatePaused
        expr: max by (service, state) (shoal_service_update_state{state=~"paused|rollback_paused"}) > 0
        labels: {severity: warning}
        annotations: {summary: "The update of service {{ $labels.service }} has stopped after failures"}
      - alert: ShoalServerErrors
        expr: sum by (port) (rate(shoal_port_responses_total{code="5xx"}[5m])) / sum by (port) (rate(shoal_port_responses_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the responses at port {{ $labels.port }} are server errors"}
      - alert: ShoalAddressesLow
        expr: min by (network) (shoal_network_free_addresses) < 20
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Network {{ $labels.network }} has {{ $value }} free addresses"}
      - alert: ShoalNodeCertificateEnds
        expr: min by (node) (shoal_node_certificate_remaining_days) < 10
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.node }} was not renewed"}
      - alert: ShoalRootCertificateEnds
        expr: min(shoal_root_certificate_remaining_days) < 90
        labels: {severity: warning}
        annotations: {summary: "The cluster's root certificate ends soon"}
      - alert: ShoalBackupFailed
        expr: shoal_backup_failed == 1
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot back up the swarm"}
      - alert: ShoalBackupOld  # twice the default of --backup-interval
        expr: min(shoal_backup_age_seconds) > 2 * 86400
        labels: {severity: critical}
        annotations: {summary: "The last good backup of the swarm is {{ $value | humanizeDuration }} old"}
      - alert: ShoalMixedVersions
        expr: count(count by (version) (shoal_node_info)) > 1
        for: 1d
        labels: {severity: info}
        annotations: {summary: "Nodes have run different versions of Shoal for a day"}

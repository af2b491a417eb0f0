# What to do for each: docs/guide/monitoring.md. Managers report the same state, so the highest (or lowest) of their values counts.
# `shoal_problems` is what `shoal status` and the dashboard list.
groups:
  - name: shoal
    rules:
      - alert: ShoalDaemonDown
        expr: up{job="shoal"} == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The Shoal daemon of {{ $labels.instance }} does not respond"}
      - alert: ShoalNoLeader
        expr: count(shoal_problems{code="no-leader"}) == count(shoal_cluster_has_leader)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The managers have no leader: nothing can be changed"}
      - alert: ShoalManagerUnreachable
        expr: max(shoal_cluster_managers{reachable="false"}) and max(shoal_problems{code=~"managers-unreachable|no-leader"})
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} managers cannot be reached"}
      - alert: ShoalNodeDown
        expr: max(sum by (instance) (shoal_problems{code="node-down"}))
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} nodes are down"}
      - alert: ShoalEngineDown
        expr: shoal_engine_up == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "The Docker Engine of {{ $labels.instance }} does not respond"}
      - alert: ShoalDiskLow
        expr: max by (node) (shoal_problems{code="node-disk-low"})
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "A disk of {{ $labels.node }} is full, nearly full or read-only"}
      - alert: ShoalManagerDiskFull
        expr: max by (instance) (shoal_problems{code="manager-disk-full"})
        labels: {severity: critical}
        annotations: {summary: "The disk of the manager {{ $labels.instance }} is full"}
      - alert: ShoalReplicasMissing
        expr: max by (service) (shoal_service_up) == 0  # covers the problems replicas-missing and services-interrupted
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Service {{ $labels.service }} has fewer running tasks than desired, or its requests fail"}
      - alert: ShoalTasksWaiting
        expr: max by (reason) (shoal_tasks_waiting) > 0 and on () shoal_problems{code="tasks-waiting"}
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} tasks are waiting for a node: {{ $labels.reason }}"}
      - alert: ShoalRestarts
        expr: max by (service) (shoal_problems{code="tasks-failing"})
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "Tasks of service {{ $labels.service }} keep failing"}
      - alert: ShoalRunFailed
        expr: max by (service) (shoal_problems{code="run-failed"})
        labels: {severity: warning}
        annotations: {summary: "The last run of {{ $labels.service }} failed or was missed"}
      - alert: ShoalUpdatePaused
        expr: max by (service) (shoal_problems{code=~"update-paused|canaries-failed"})
        labels: {severity: warning}
        annotations: {summary: "The update of service {{ $labels.service }} is paused"}
      - alert: ShoalServerErrors
        expr: sum by (port) (rate(shoal_port_responses_total{code="5xx"}[5m])) / sum by (port) (rate(shoal_port_responses_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the responses at port {{ $labels.port }} are server errors"}
      - alert: ShoalHostServerErrors  # not of requests without a route, which anyone can send
        expr: sum by (host, service) (rate(shoal_http_responses_total{code="5xx",service!=""}[5m])) / sum by (host, service) (rate(shoal_http_responses_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.service }} at {{ or $labels.host \"any host\" }} are server errors"}
      - alert: ShoalHttpEntranceDown
        expr: max by (node) (shoal_problems{code=~"no-http-proxy|http-entrance-failed"})
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "HTTP routes are not served on {{ or $labels.node \"any node\" }}"}
      - alert: ShoalRouteRefused
        expr: max by (service) (shoal_problems{code="route-refused"})
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "A route of {{ $labels.service }} is not served"}
      - alert: ShoalHostCertificateMissing  # covers the problem certificate-missing
        expr: max by (host) (shoal_http_certificate_state{state=~"pending|failed|expired"})
        for: 15m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.host }} has no valid certificate"}
      - alert: ShoalHostCertificateEnds  # covers the problem certificate-ends
        expr: min by (host) (shoal_http_certificate_remaining_seconds and on (host, issuer) shoal_http_certificate_state{state="expiring"})
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.host }} expires in {{ $value | humanizeDuration }}"}
      - alert: ShoalAddressesLow
        expr: min by (network) (shoal_network_free_addresses) < 20
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Network {{ $labels.network }} has {{ $value }} free addresses"}
      - alert: ShoalNodeCertificateEnds
        expr: max by (node) (shoal_problems{code="node-certificate-ends"})
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.node }} was not renewed"}
      - alert: ShoalRootCertificateEnds
        expr: max(shoal_problems{code="root-certificate-ends"})
        labels: {severity: warning}
        annotations: {summary: "The cluster's root certificate expires soon"}
      - alert: ShoalTokenExpires
        expr: max(shoal_problems{code="token-expires"})
        labels: {severity: warning}
        annotations: {summary: "An access token expires soon: see shoal status"}
      - alert: ShoalBackupFailed
        expr: max by (instance) (shoal_problems{code="backup-failed"})
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot back up the swarm"}
      - alert: ShoalBackupOld  # on every manager that makes backups
        expr: min(shoal_backup_age_seconds) and (count(shoal_problems{code="backup-old"}) == count(shoal_backup_age_seconds))
        labels: {severity: critical}
        annotations: {summary: "The last good backup of the swarm is {{ $value | humanizeDuration }} old"}
      - alert: ShoalVolumeBackupFailed
        expr: max by (service) (shoal_problems{code="volume-backup-failed"})
        labels: {severity: warning}
        annotations: {summary: "The last backup of the volumes of {{ $labels.service }} failed"}
      - alert: ShoalVolumeBackupOld
        expr: max by (service) (shoal_volume_backup_age_seconds) and on (service) shoal_problems{code="volume-backup-old"}
        labels: {severity: critical}
        annotations: {summary: "The volumes of {{ $labels.service }} have had no good backup for {{ $value | humanizeDuration }}"}
      - alert: ShoalBackupRepositoryDamaged
        expr: max(shoal_problems{code="backup-repository-damaged"})
        labels: {severity: critical}
        annotations: {summary: "A backup repository is damaged: see shoal status"}
      - alert: ShoalTestRestoreFailed
        expr: max by (service) (shoal_problems{code="volume-verify-failed"})
        labels: {severity: critical}
        annotations: {summary: "The test restore of the backup of {{ $labels.service }} failed"}
      - alert: ShoalBackupRepositoryUnchecked
        expr: time() - max by (service) (shoal_volume_backup_checked_timestamp_seconds) > 35 * 86400
        for: 8d  # a new repository waits up to a week for its first check
        labels: {severity: warning}
        annotations: {summary: "The backup repository of {{ $labels.service }} has no recent check: run shoal volume check"}
      - alert: ShoalVolumeBackupUnverified
        expr: time() - max by (service) (shoal_volume_backup_verified_timestamp_seconds) > 35 * 86400
        for: 8d
        labels: {severity: info}
        annotations: {summary: "A backup has no recent test restore: run shoal volume verify {{ $labels.service }}"}
      - alert: ShoalMixedVersions
        expr: max(shoal_problems{code="mixed-versions"})
        for: 1d
        labels: {severity: info}
        annotations: {summary: "Nodes have run different versions of Shoal for a day"}
      - alert: ShoalNeedsAttention  # whatever has no rule above, such as service-failed
        expr: >-
          max by (code, service, node) (shoal_problems{code!~"no-leader|managers-unreachable|node-down|node-disk-low|manager-disk-full|replicas-missing|services-interrupted|token-expires|tasks-waiting|tasks-failing|run-failed|update-paused|canaries-failed|no-http-proxy|http-entrance-failed|route-refused|certificate-missing|.*certificate-ends|backup-failed|backup-old|volume-backup-failed|volume-backup-old|backup-repository-damaged|volume-verify-failed|mixed-versions"})
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.code }} {{ $labels.service }}{{ $labels.node }}: see shoal status"}

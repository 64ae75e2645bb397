# Alerts for Prometheus. The job that scrapes the servers is called `otterkeeper` in monitoring/prometheus.yml.
groups:
  - name: otterkeeper
    rules:
      - alert: OtterkeeperNoLeader
        expr: max by (job) (otterkeeper_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No server knows a leader, so nothing can be written.
          action: Start the members that are down. `otterkeeper cluster status` names them.
      - alert: OtterkeeperOnlyDeletes
        expr: max by (job) (otterkeeper_only_deletes) == 1
        labels: { severity: critical }
        annotations:
          summary: Clients may only read and delete, because the disks of too many members are nearly full.
          action: Make room on the disks.
      - alert: OtterkeeperMemberDown
        expr: up{job="otterkeeper"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: Look at its process and its network. The cluster serves as long as a majority runs.
      - alert: OtterkeeperMemberLost
        expr: otterkeeper_peers_reached < otterkeeper_voters - 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach all other voters."
          action: Look at the members that are down, and at the network between them.
      - alert: OtterkeeperMemberBehind
        expr: scalar(max(otterkeeper_commit_index)) - otterkeeper_applied_index > 10000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind."
          action: Look at its disk and its network.
      - alert: OtterkeeperElections
        expr: increase(otterkeeper_leaderless_seconds_count[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost its leader several times."
          action: Look at slow disks and networks. Over long distances, raise election-min-ms.
      - alert: OtterkeeperDiskNearlyFull
        expr: otterkeeper_disk_nearly_full == 1
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full.
          action: Make room before the other members run short too.
      - alert: OtterkeeperSlowDisk
        expr: histogram_quantile(0.99, rate(otterkeeper_log_write_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One in a hundred writes to the disk of {{ $labels.instance }} takes half a second.
          action: Give the log a disk of its own.
      - alert: OtterkeeperSessionsExpire
        expr: increase(otterkeeper_sessions_expired_total[5m]) > 20
        labels: { severity: warning }
        annotations:
          summary: Sessions expire, because their clients are silent.
          action: Look at the clients' machines. `otterkeeper explain --session ID` tells when each was heard last.
      - alert: OtterkeeperClientsTurnedAway
        expr: increase(otterkeeper_connections_closed_total{reason=~"too_many.*"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} turns clients away: {{ $labels.reason }}."
          action: Raise `connections` or LimitNOFILE, or find the client that opens too many.
      - alert: OtterkeeperOpenFiles
        expr: otterkeeper_open_files > 0.8 * otterkeeper_open_files_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has nearly as many open files as it may have."
          action: Raise LimitNOFILE.
      - alert: OtterkeeperQuotaExceeded
        expr: otterkeeper_quota_exceeded == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.path }} holds more than its quota."
          action: Delete something, or raise the quota.
      - alert: OtterkeeperWrongClock
        expr: otterkeeper_stamp_ahead_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The times in the log are ahead of the clock of {{ $labels.instance }}.
          action: Compare the clocks of all members. Znodes with a time to live are deleted late.
      - alert: OtterkeeperLogLost
        expr: increase(otterkeeper_log_lines_lost_total[5m]) + increase(otterkeeper_audit_lines_lost_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write its log."
          action: Look at the disk of the log, or at the program that reads standard error.
      - alert: OtterkeeperCertificateExpires
        expr: otterkeeper_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A certificate in {{ $labels.setting }} of {{ $labels.instance }} has less than 30 days left."
          action: Renew it, for example with `otterkeeper certificate renew`. The server's log names it.
      - alert: OtterkeeperCertificateLastDays
        expr: otterkeeper_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        labels: { severity: critical }
        annotations:
          summary: "A certificate in {{ $labels.setting }} of {{ $labels.instance }} has expired, or will within 3 days."
          action: Renew it now, or remove it from the file if it is no longer needed.
      - alert: OtterkeeperBackupOverdue
        expr: otterkeeper_backup_age_seconds > 2 * otterkeeper_backup_interval_seconds
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has no good backup from the last two intervals."
          action: Check its log, and the room and permissions in `backup-dir`.
      - alert: OtterkeeperUnprotected
        expr: otterkeeper_unprotected == 1
        for: 1h
        labels: { severity: info }
        annotations:
          summary: "Every program that reaches {{ $labels.instance }} has {{ $labels.what }}."
          action: Set member-secret and admin-token.

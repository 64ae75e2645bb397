# Alerts for Prometheus. The servers of one cluster share the labels `job`, `namespace` and `cluster`,
# of which the last two are optional.
groups:
  - name: otterkeeper
    rules:
      - alert: OtterkeeperClusterDown
        # Pods that are pending or deleted have no `up`, so this also remembers the last day.
        expr: >
          count by (cluster, namespace, job) (
            up{job="otterkeeper"} or up{app_kubernetes_io_name="otterkeeper"}
              or last_over_time(otterkeeper_has_leader[1d])
          ) unless on (cluster, namespace, job) otterkeeper_has_leader
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.job }} is running.
          action: Start the members. If the cluster was removed on purpose, silence this for a day.
      - alert: OtterkeeperNotServing
        # During an upgrade from 0.2.0, some members do not export the first metric.
        expr: max by (cluster, namespace, job) (otterkeeper_ready or otterkeeper_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No member of {{ $labels.job }} serves clients.
          action: Run `otterkeeper doctor`, which says what the members are waiting for.
      - alert: OtterkeeperWritesRefused
        expr: sum by (cluster, namespace, job, reason) (increase(otterkeeper_writes_refused_total[5m])) > 0
        labels:
          severity: '{{ if match "_full$" $labels.reason }}critical{{ else }}warning{{ end }}'
        annotations:
          summary: "{{ $labels.job }} is refusing writes: {{ $labels.reason }}."
          action: Run `otterkeeper doctor` for the remedy.
      - alert: OtterkeeperQuotaExceeded
        expr: max by (cluster, namespace, job, path) (otterkeeper_quota_exceeded) == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.path }} has reached its quota."
          action: Delete data, or raise the quota.
      - alert: OtterkeeperMemberBusy
        expr: rate(otterkeeper_serving_thread_cpu_seconds_total[2m]) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The thread that serves the clients of {{ $labels.instance }} is more than 80% busy.
          action: Run `otterkeeper cluster top`. Rebalance or limit the clients, or add learners for reads. More cores do not help.
      - alert: OtterkeeperMemberDown
        expr: >
          (up{job="otterkeeper"} or up{app_kubernetes_io_name="otterkeeper"}
            or up and last_over_time(otterkeeper_has_leader[1d])) == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not responding."
          action: Check its process and its network. The cluster stays available as long as a majority is running.
      - alert: OtterkeeperMemberLost
        expr: otterkeeper_voters_reached < otterkeeper_voters
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach all other voters."
          action: Run `otterkeeper doctor`, which names the member or the link.
      - alert: OtterkeeperNoFailureTolerance
        expr: otterkeeper_failure_tolerance == 0 and otterkeeper_voters >= 3
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Losing one more voter could stop {{ $labels.job }}.
          action: Run `otterkeeper doctor`, and stop no member until `otterkeeper cluster may-stop` allows it.
      - alert: OtterkeeperDegraded
        expr: otterkeeper_degraded == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is slowed down by {{ $labels.kind }}."
          action: Run `otterkeeper doctor` for the measurements and a remedy.
      - alert: OtterkeeperMemberBehind
        expr: >
          max by (cluster, namespace, job) (otterkeeper_commit_index)
            - on (cluster, namespace, job) group_right otterkeeper_applied_index > 10000
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value }} entries behind."
          action: Check its disk and its network.
      - alert: OtterkeeperElections
        expr: increase(otterkeeper_leaderless_seconds_count[10m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has lost its leader several times."
          action: Run `otterkeeper doctor` for the reasons. On high-latency links, raise election-min-ms.
      - alert: OtterkeeperDiskNearlyFull
        expr: otterkeeper_disk_nearly_full == 1
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full.
          action: Free up space before the other members run low too.
      - alert: OtterkeeperTreeNearlyFull
        expr: max by (cluster, namespace, job) (otterkeeper_tree_bytes / otterkeeper_tree_limit_bytes) >= 0.8
        labels: { severity: warning }
        annotations:
          summary: The tree of {{ $labels.job }} uses 80% or more of what the memory budget allows.
          action: Run `otterkeeper doctor` as an administrator to see the largest subtrees.
      - alert: OtterkeeperDamage
        expr: otterkeeper_damaged == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found damage ({{ $labels.what }}) that it has not repaired."
          action: Run `otterkeeper doctor` before you restart it.
      - alert: OtterkeeperOldCopy
        expr: otterkeeper_old_copy == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} runs on an old copy of its data, and does not vote."
          action: Run `otterkeeper doctor`, and replace the member.
      - alert: OtterkeeperSlowDisk
        expr: histogram_quantile(0.99, rate(otterkeeper_log_write_seconds_bucket[5m])) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The p99 log write latency on {{ $labels.instance }} is above 500 ms.
          action: Put the log on a dedicated disk.
      - alert: OtterkeeperSessionsExpire
        expr: increase(otterkeeper_sessions_expired_total[5m]) > 20
        labels: { severity: warning }
        annotations:
          summary: Sessions are expiring because their clients have stopped sending heartbeats.
          action: Check the client machines. `otterkeeper explain --session ID` shows when each client was last heard from.
      - alert: OtterkeeperClientsTurnedAway
        expr: increase(otterkeeper_connections_closed_total{reason=~"too_many.*"}[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting clients: {{ $labels.reason }}."
          action: Raise `connections` or LimitNOFILE, or find the client that opens too many connections.
      - alert: OtterkeeperOpenFiles
        expr: otterkeeper_open_files > 0.8 * otterkeeper_open_files_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is close to its open file limit."
          action: Raise LimitNOFILE.
      - alert: OtterkeeperWrongClock
        expr: otterkeeper_stamp_ahead_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The log's timestamps are ahead of the clock on {{ $labels.instance }}.
          action: Compare the clocks of all members. TTL znodes will be deleted late.
      - alert: OtterkeeperLogLost
        expr: increase(otterkeeper_log_lines_lost_total[5m]) + increase(otterkeeper_audit_lines_lost_total[5m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is dropping log or audit log lines."
          action: Check the disk that holds the log file, or the program that reads standard error.
      - alert: OtterkeeperCertificateExpires
        expr: otterkeeper_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A certificate in {{ $labels.setting }} of {{ $labels.instance }} expires in less than 30 days."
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
          summary: "{{ $labels.instance }} has had no successful backup in the last two intervals."
          action: Check its log, and the free space and permissions in `backup-dir`.
      - alert: OtterkeeperSecondHistory
        expr: otterkeeper_second_history == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has found another cluster, or ZooKeeper, that may be accepting writes too."
          action: Run `otterkeeper doctor`, stop the other one, and reapply its writes.
      - alert: OtterkeeperUnprotected
        expr: otterkeeper_unprotected == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "Anyone who can reach {{ $labels.instance }} can pose as a member."
          action: Run `otterkeeper doctor`, which says how to add a member-secret without downtime.

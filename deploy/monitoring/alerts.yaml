# Alert rules for Prometheus. They expect one job for each cluster, whose name begins with "flotilla".
---
groups:
  - name: flotilla
    rules:
      - alert: FlotillaMemberDown
        # A node that is cut off misses all others, so that one witness is not enough.
        expr: max by (job, peer) (flotilla_peer_up) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: No other node reaches {{ $labels.peer }}.
          description: >-
            Start it, mend the network, or replace the node. `flotilla doctor` says whether another one may stop.

      - alert: FlotillaNoHostToSpare
        # With three replicas, the rule above says the same. Only leaders know who is behind, and a node that is cut
        # off knows nothing.
        expr: >-
          min by (job) (
            flotilla_hosts_to_spare and on (job, instance) min by (job, instance) (flotilla_group_majority_up) == 1
          ) == 0 and max by (job) (flotilla_replication_factor) > 3
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} has five replicas, and yet the loss of one more host would stop a group.'
          description: Stop no node, and bring back those that `flotilla doctor` names.

      - alert: FlotillaNoMajority
        expr: >-
          count by (job) (max by (job, group) (flotilla_group_majority_up) == 0)
          or max by (job) (up{job=~"flotilla.*"}) == 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: Groups of {{ $labels.job }} have lost most of their replicas, or no node can be scraped.
          description: Such groups take no writes. Bring back the nodes that `flotilla doctor` names.

      - alert: FlotillaNoLeader
        expr: flotilla_groups_leaderless > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} knows no leader for {{ $value }} groups.'
          description: Writes to these groups through this node fail. Check its network, and run `flotilla doctor`.

      - alert: FlotillaManyElections
        # A rolling restart changes the leader of a group a few times, too.
        expr: >-
          max by (job) (
            max by (job, group) (flotilla_group_term) - max by (job, group) (flotilla_group_term offset 10m)
          ) > 8
        labels:
          severity: warning
        annotations:
          summary: A group of {{ $labels.job }} has had {{ $value }} elections in ten minutes.
          description: Look for a node that restarts, stalls or loses its network. The logs of the nodes say which.

      - alert: FlotillaNodeUnfit
        # Disks and overload have rules of their own. The kind may change while the trouble lasts.
        expr: max without (kind) (flotilla_node_unfit{kind=~"slow|cut-off|stalled"}) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} has a slow or flapping network, or lacks processor time.'
          description: Other nodes lead its groups. `flotilla status` gives the reason.

      - alert: FlotillaSlowDisk
        expr: >-
          rate(flotilla_log_write_duration_seconds_sum[2m]) / rate(flotilla_log_write_duration_seconds_count[2m]) > 0.1
          or flotilla_log_write_pending_seconds > 5
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: A write to the log of {{ $labels.instance }} takes {{ $value | humanizeDuration }}.
          description: Look for other load on its disk and processors, or move the node to a faster disk.

      - alert: FlotillaDiskNearlyFull
        # Nodes before 0.6.0 do not report their reusable bytes.
        expr: >-
          (flotilla_disk_free_bytes + flotilla_engine_reusable_bytes or flotilla_disk_free_bytes)
          / flotilla_disk_size_bytes < 0.1 or flotilla_disk_full == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} has less than a tenth of its room left, or only its reserve.
          description: Enlarge it, or add nodes.

      - alert: FlotillaDirectoryLost
        expr: flotilla_directory_lost == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.instance }} has lost its data directory, and fails every write.'
          description: Do not stop it, since its open files may be the last copy of the data. Run `flotilla doctor`.

      - alert: FlotillaBackupStore
        expr: flotilla_backup_store_up == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot use its backup store."
          description: Backups and archives wait. flotilla doctor shows the error.

      - alert: FlotillaBackupLate
        expr: max by (job) (flotilla_backup_age_seconds - 2 * flotilla_backup_interval_seconds) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The newest scheduled backup is older than two intervals.
          description: flotilla status shows what the backup waits for.

      - alert: FlotillaBackupFailed
        expr: max by (job) (flotilla_backup_recent_failures + increase(flotilla_archive_gaps_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: A backup or a restore was given up, or an archive has lost changes.
          description: flotilla status and the log name it. Check the store with flotilla backup verify.

      - alert: FlotillaBackupDamaged
        expr: max by (job) (flotilla_backups_damaged) > 0
        labels:
          severity: critical
        annotations:
          summary: A complete backup has a missing or altered file.
          description: flotilla doctor names it. Take another backup, and delete the damaged one.

      - alert: FlotillaArchiveBehind
        expr: max by (job, table) (flotilla_archive_lag_seconds) > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The archive of table {{ $labels.table }} is {{ $value | humanizeDuration }} behind.
          description: Newer changes could not be restored. flotilla doctor names the store, the group or the shard.

      - alert: FlotillaRegionBehind
        expr: max by (job, region) (flotilla_region_lag_seconds) > 60
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: The region {{ $labels.region }} is {{ $value | humanizeDuration }} behind.
          description: Newer changes would be lost with this cluster. flotilla doctor says why messages fail.

      - alert: FlotillaStreamRetention
        expr: min by (job, group) (flotilla_stream_retention_seconds) < 23 * 3600
        labels:
          severity: warning
        annotations:
          summary: Group {{ $labels.group }} keeps the records of streams for only {{ $value | humanizeDuration }}.
          description: Slow consumers lose records. Raise or remove --stream-size, or choose a smaller view.

      - alert: FlotillaStreamSpace
        expr: flotilla_stream_space_used_ratio > 0.6
        labels:
          severity: warning
        annotations:
          summary: The records of streams are using up their space on {{ $labels.instance }}.
          description: The table {{ $labels.table }} will be refused writes. Enlarge the disk, or add nodes.

      - alert: FlotillaTriggerBehind
        # The window bridges the time in which a new leader has yet to measure.
        expr: max by (job, table, trigger) (max_over_time(flotilla_trigger_lag_seconds[1m])) > 600
        labels:
          severity: warning
        annotations:
          summary: The trigger {{ $labels.trigger }} of {{ $labels.table }} is failing, slow or not running.
          description: Its records expire after 24 hours. flotilla streams status shows its state and last error.

      - alert: FlotillaLargePartition
        # The window bridges the time in which a new leader has yet to find the key.
        expr: sum by (job) (max_over_time(flotilla_indivisible_bytes[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A partition key has outgrown its shard, which cannot split.
          description: One group stores all its items. flotilla doctor names the key.

      - alert: FlotillaCertificateExpires
        # With a lifetime of less than 120 days, the 14 days shrink in proportion.
        expr: >-
          flotilla_certificate_expiry_timestamp_seconds - time() < 14 * 86400
          unless flotilla_certificate_expiry_timestamp_seconds - time()
          > flotilla_certificate_lifetime_seconds * 14 / 120
        labels:
          severity: warning
        annotations:
          summary: The certificate "{{ $labels.certificate }}" of {{ $labels.instance }} expires soon.
          description: Replace its file, which the node reads again by itself.

      - alert: FlotillaAuditLogBehind
        # A log can lose records and recover between two scrapes.
        expr: flotilla_audit_behind == 1 or increase(flotilla_audit_lost_records_total[5m]) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: The audit log of {{ $labels.instance }} cannot be written, is behind, or has lost records.
          description: Check the disk of --audit-log. With --audit-strict, the node refuses requests meanwhile.

      - alert: FlotillaOverloaded
        # The wait is longer than the window, so that a single burst raises no alert.
        expr: rate(flotilla_http_overload_refusals_total[2m]) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is overloaded and refuses {{ $value | humanize }} requests a second.'
          description: Spread the clients over all nodes, limit the rates of their keys, or add nodes.

      - alert: FlotillaServerErrors
        # The wait is longer than the window, so that the errors of a single failover raise no alert.
        expr: >-
          sum by (job, instance) (
            rate(flotilla_api_requests_total{outcome="InternalServerError"}[2m])
            or rate(flotilla_http_failures_total[2m])
          ) / sum by (job, instance) (
            rate(flotilla_api_requests_total[2m]) or rate(flotilla_http_failures_total[2m])
          ) > 0.01
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.instance }} answers {{ $value | humanizePercentage }} of its requests with a server error.
          description: Run `flotilla doctor`, and read the log of the node.

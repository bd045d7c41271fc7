# Alert rules for Prometheus. docs/operate/troubleshooting.md says what to do at each. Scrape Millrace under the job name `millrace`:
#
#   scrape_configs:
#     - job_name: millrace
#       static_configs: [{ targets: ["broker-1:9092", "broker-2:9092", "broker-3:9092"] }]
groups:
  - name: millrace
    rules:
      - alert: MillraceNodeGone
        # A broker is a target of the job "millrace", or any target that reported millrace_ready within a day.
        expr: up{job="millrace"} == 0 or (up == 0 and on (job, instance) last_over_time(millrace_ready[1d])) or millrace_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not serve"
      - alert: MillraceOperationStalled
        expr: millrace_stalled_operations > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "Background work on {{ $labels.instance }} keeps failing; millrace cluster health names the cause"
      - alert: MillraceBrokerUnfit
        expr: max(millrace_unfit_brokers) > 0 or max(millrace_disk_oldest_operation_seconds) > 30 or max(millrace_disk_slow_seconds) > 30
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A broker runs, but its disk or its network fails; millrace cluster health names it"
      - alert: MillraceNoController
        expr: max(millrace_controller_silent) > 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "Some nodes hear no controller: no broker takes over from another there"
      - alert: MillracePartitionsWithoutLeader
        expr: max(millrace_leaderless_partitions) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader: they take and give no records"
      - alert: MillracePartitionsDamaged
        expr: sum by (instance) (millrace_partitions{state!="online"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} partitions that refuse records"
      - alert: MillraceUnderReplicated
        expr: sum by (instance) (millrace_under_replicated_partitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.instance }} have replicas that are behind"
      - alert: MillraceDiskFull
        expr: millrace_storage_full > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses records: its disk is full"
      - alert: MillraceDiskFullSoon
        expr: predict_linear(millrace_storage_free_bytes[1h], 4 * 3600) < 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will have a full disk within four hours"
      - alert: MillraceLagGrows
        expr: sum by (group, topic) (deriv(millrace_group_lag_records[15m])) > 0 and sum by (group, topic) (millrace_group_lag_records) > 1000
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} falls behind in {{ $labels.topic }}"
      - alert: MillraceGroupBehind
        expr: max by (group, topic) (millrace_group_waiting_seconds) > 600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }} is more than ten minutes behind in {{ $labels.topic }}"
      - alert: MillraceWorkStalled
        # The verdict of millrace cluster health. The reason may change while the stall lasts.
        expr: max by (group) (millrace_group_stuck_seconds{level="stalled"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The work of {{ $labels.group }} stands still; millrace cluster health says why"
      - alert: MillraceJobsStarving
        expr: max by (group) (millrace_queue_waiting_seconds) > 600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A job of {{ $labels.group }} has waited for a worker for more than ten minutes"
      - alert: MillraceQueueFailing
        expr: max by (group) (millrace_group_stuck_seconds{level="failing"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Jobs of {{ $labels.group }} fail, and none succeeds"
      # Queues name their dead-letter topics NAME-dead. Add the names of your other ones to the second part.
      - alert: MillraceDeadLetters
        expr: min by (topic) (millrace_dead_letter_age_seconds) < 3600 or sum by (topic) (increase(millrace_topic_appended_records_total{topic=~"(?i).*[-._](dead|dlq|dlt)"}[1h])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }} has got dead letters within the last hour"
      - alert: MillraceBackupFailing
        # A broker that has lost its remote.storage.url reports only the age of the last backup.
        expr: max(millrace_backup_failing) > 0 or max(millrace_backup_age_seconds unless millrace_backup_failing) > 3600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Backups fail, are overdue, or were turned off; millrace backup list shows the last one"
      - alert: MillraceRecordIdsNearLimit
        expr: millrace_record_ids > 0.8 * millrace_record_ids_limit
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will soon refuse record ids; raise deduplication.ids.max, or shorten the windows"
      - alert: MillraceMirrorFailing
        expr: max by (mirror, cause) (millrace_mirror_problems) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Mirror {{ $labels.mirror }} fails ({{ $labels.cause }}); millrace mirrors list has the details"
      - alert: MillraceMirrorBehind
        expr: max by (mirror) (millrace_mirror_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Mirror {{ $labels.mirror }} is more than five minutes behind"
      - alert: MillraceLagUnknown
        # The alerts on lag are silent while their metrics are absent.
        expr: max by (group) (millrace_group_lag_omitted_partitions) > 0 or max by (mirror) (millrace_mirror_lag_unknown_partitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The lag of {{ $labels.group }}{{ $labels.mirror }} is unknown; millrace groups list or mirrors list says why"
      - alert: MillraceEventLoopStalls
        expr: increase(millrace_event_loop_stalls_total[10m]) > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} stopped answering for half a second, several times"

// Every metric of `GET /metrics`: what it measures and how Prometheus reads it. docs/operate/monitoring.md,
// the Grafana dashboard and the alert rules are held against this table by a test.

export interface MetricMeaning {
  readonly type: "counter" | "gauge" | "histogram";
  readonly help: string;
}

const counter = (help: string): MetricMeaning => ({ type: "counter", help });
const gauge = (help: string): MetricMeaning => ({ type: "gauge", help });
const histogram = (help: string): MetricMeaning => ({ type: "histogram", help });

export const metricsCatalogue = {
  millrace_build_info: gauge("1, with the versions of the broker and of Node as labels."),
  millrace_ready: gauge("1 while the broker serves."),
  millrace_stalled_operations: gauge(
    "Background operations that keep failing; /health names their causes.",
  ),
  millrace_tls_certificate_expiry_timestamp_seconds: gauge(
    "When the broker's TLS certificate expires; absent without TLS.",
  ),
  millrace_connections: gauge("Open connections of clients."),
  millrace_pushed_fetches: gauge(
    "Fetches whose partitions have so many readers that the broker pushes the records.",
  ),
  millrace_http_event_streams: gauge("Open event streams of the HTTP API."),
  millrace_connections_opened_total: counter("Connections that were accepted."),
  millrace_connections_refused_total: counter(
    "Connections that were refused or closed, by reason.",
  ),
  millrace_failed_logins_total: counter("Logins with a wrong password or token."),
  millrace_throttled_seconds_total: counter(
    "How long requests of a user or client id waited for its quota.",
  ),
  millrace_requests_total: counter("Completed requests."),
  millrace_request_errors_total: counter("Requests, or partitions of them, that were refused."),
  millrace_request_duration_seconds: histogram(
    "Time from a request to its response, without a fetch's wait for data.",
  ),
  millrace_received_bytes_total: counter("Bytes of requests."),
  millrace_sent_bytes_total: counter("Bytes of responses."),
  millrace_request_queue_bytes: gauge(
    "Bytes of requests in flight; queued.max.request.bytes bounds them.",
  ),
  millrace_response_queue_bytes: gauge(
    "Bytes of responses that clients have not read; queued.max.response.bytes bounds them.",
  ),
  millrace_topic_appended_records_total: counter("Records that producers appended here."),
  millrace_topic_appended_bytes_total: counter("Bytes that producers appended here, as stored."),
  millrace_topic_fetched_bytes_total: counter("Bytes of records that were read from here."),
  millrace_topic_size_bytes: gauge("Size of the topic's logs on this node."),
  millrace_topic_partitions: gauge("Partitions of the topic."),
  millrace_metrics_topics_omitted: gauge(
    "Topics without series of their own, because there are more than metrics.topics.max.",
  ),
  millrace_partitions: gauge("Partitions on this node, by state."),
  millrace_partition_start_offset: gauge("First offset; only with ?detail=partitions."),
  millrace_partition_end_offset: gauge("Next offset; only with ?detail=partitions."),
  millrace_partition_flushed_offset: gauge(
    "Offset below which all records are flushed; only with ?detail=partitions.",
  ),
  millrace_partition_high_watermark: gauge(
    "Offset below which consumers can read; only with ?detail=partitions.",
  ),
  millrace_under_replicated_partitions: gauge(
    "Partitions led here with fewer in-sync replicas than replicas.",
  ),
  millrace_under_min_isr_partitions: gauge(
    "Partitions led here that refuse acks=all: too few in-sync replicas.",
  ),
  millrace_leaderless_partitions: gauge("Partitions of the cluster without a leader."),
  millrace_leader_elections_total: counter(
    "Leaders of the cluster's partitions that were elected since this node started.",
  ),
  millrace_isr_changes_total: counter(
    "Changes of partitions' in-sync replicas in the cluster since this node started.",
  ),
  millrace_replica_move_bytes_total: counter(
    "Bytes that this node has sent or received for moving replicas.",
  ),
  millrace_replica_moves_throttled: gauge("Moving replicas that wait for the bandwidth limit."),
  millrace_replica_lag_records: gauge(
    "How far a follower is behind this node, in the partition where it is furthest behind.",
  ),
  millrace_controller_silent: gauge(
    "1 while this node has had no contact with a controller for broker.session.timeout.ms.",
  ),
  millrace_fenced_brokers: gauge("Brokers that are fenced for missing heartbeats."),
  millrace_unfit_brokers: gauge(
    "Brokers that run, but have handed their work over because of a faulty disk or link.",
  ),
  millrace_unreached_brokers: gauge("Other brokers that have stopped responding to this one."),
  millrace_disk_oldest_operation_seconds: gauge(
    "Age of the oldest operation on the data directory that has not ended.",
  ),
  millrace_disk_slow_seconds: gauge(
    "Time for which most syncs have taken half a second or more; 0 while they are quick.",
  ),
  millrace_raft_is_leader: gauge("1 on the active controller."),
  millrace_raft_term: gauge("Raft term; grows with each controller election."),
  millrace_raft_voters: gauge("Nodes that vote on the cluster's metadata."),
  millrace_raft_commit_offset: gauge("Committed metadata offset on this node."),
  millrace_raft_voter_lag_records: gauge(
    "Lag of the slowest voter; 0 except on the active controller.",
  ),
  millrace_groups: gauge("Consumer groups coordinated here, by state."),
  millrace_group_members: gauge("Members of a consumer group."),
  millrace_group_rebalances_total: counter("Changes of a group's members or assignment."),
  millrace_group_lag_omitted_partitions: gauge(
    "Partitions that a group's lag metrics omit, because their leaders have not answered.",
  ),
  millrace_group_deleted_records: gauge(
    "Offsets that were deleted before a group had read them, and are no part of its lag. Absent if there is none.",
  ),
  millrace_group_lag_records: gauge("Records that a group has not processed yet."),
  millrace_group_lag_seconds: gauge("Age of the oldest record that a group has not processed."),
  millrace_group_waiting_seconds: gauge(
    "Time since the arrival of the oldest record that a consumer group has not processed. Queues have their own.",
  ),
  millrace_group_stuck_seconds: gauge(
    "For how long the work of a group or a queue has waited, by level and reason. Absent while nothing is wrong.",
  ),
  millrace_dead_letter_age_seconds: gauge(
    "Age of the newest record that this broker leads in a topic named like NAME-dead, NAME-dlq or NAME-dlt.",
  ),
  millrace_transactions_timed_out_total: counter(
    "Transactions rolled back because their timeout passed or their client disconnected.",
  ),
  millrace_queue_records: gauge("Unfinished records of a queue: waiting, running or delayed."),
  millrace_queue_suspended_jobs: gauge(
    "Delayed jobs that wait for a notification, a time or their children. Absent while a new leader cannot tell.",
  ),
  millrace_queue_oldest_seconds: gauge("Age of a queue's oldest unfinished record."),
  millrace_queue_waiting_seconds: gauge(
    "For how long the oldest job has waited for a worker. A backoff, the queue's pause and its limits do not count.",
  ),
  millrace_queue_failing_seconds: gauge(
    "For how long jobs have failed or waited for a retry, while no job of the queue has succeeded.",
  ),
  millrace_queue_full_partitions: gauge(
    "Partitions in which a queue hands out no new record, because too many are running or delayed.",
  ),
  millrace_queue_paused: gauge("1 while a queue is paused."),
  millrace_queue_rate_limit: gauge("The deliveries per second that a queue's rate limit allows."),
  millrace_queue_max_running: gauge(
    "The most jobs that a queue runs at once, if it has that limit.",
  ),
  millrace_queue_max_running_per_key: gauge(
    "The most jobs with one key that a queue runs at once, if it has that limit.",
  ),
  millrace_queue_rate_limit_per_key: gauge(
    "The most jobs with one key that a queue starts in a second, if it has that limit.",
  ),
  millrace_queue_paused_keys: gauge("The paused keys of a queue that has any."),
  millrace_queue_records_total: counter("Records of queues in partitions led here, by outcome."),
  millrace_schedules: gauge("Schedules that this broker keeps."),
  millrace_schedule_runs_total: counter(
    "Runs of schedules, by outcome: started, or merged into a run that cannot reach its topic. A started run of a unique schedule is also counted as skipped if an earlier one is unfinished.",
  ),
  millrace_scheduled_records: gauge("Delayed records that wait on this broker, by topic."),
  millrace_scheduled_overdue_seconds: gauge("How late the oldest undelivered delayed record is."),
  millrace_scheduled_records_total: counter("Delayed records that ended here, by outcome."),
  millrace_commit_duration_seconds: histogram(
    "Write and sync of a log's batches: in its own file, or in the commit journal.",
  ),
  millrace_commits_waiting: gauge("Logs that wait for their turn to write and sync."),
  millrace_storage_used_bytes: gauge("Size of all logs on this node."),
  millrace_storage_free_bytes: gauge("Free space on the disk with the data."),
  millrace_storage_capacity_bytes: gauge("Size of the disk with the data."),
  millrace_storage_full: gauge("1 while records are refused because the disk is full."),
  millrace_read_bytes_total: counter(
    "Bytes of records read for fetches: from memory or from disk.",
  ),
  millrace_scrub_verified_bytes_total: counter("Bytes of the logs that were verified."),
  millrace_scrub_damages_total: counter("Corruptions that the verification found."),
  millrace_record_ids: gauge("Record ids that this broker remembers."),
  millrace_record_ids_limit: gauge("The value of deduplication.ids.max."),
  millrace_record_id_index_bytes: gauge(
    "Memory of the indexes in which this broker remembers record ids.",
  ),
  millrace_name_index_bytes: gauge(
    "Memory of all indexes of record ids, jobs and results, those of followers included.",
  ),
  millrace_duplicate_records_total: counter("Records that were dropped for their record ids."),
  millrace_undelivered_records_total: counter(
    "Acknowledged records that a rule kept from their readers, by topic and reason: duplicate, differing_duplicate, cancelled, replaced, expired, retention, trimmed, compacted. The last three count read records too.",
  ),
  millrace_cleaner_removed_bytes_total: counter("Bytes that compaction removed."),
  millrace_cleaner_last_pass_timestamp_seconds: gauge(
    "When the log cleaner last ended a pass; 0: not yet.",
  ),
  millrace_backup_age_seconds: gauge(
    "Time since the last complete backup began; without one, since the broker started.",
  ),
  millrace_backup_failing: gauge("1 if the last backup failed, is incomplete or is overdue."),
  millrace_tiered_read_bytes_total: counter("Bytes of tiered records downloaded for readers."),
  millrace_tiered_read_failures_total: counter(
    "Failed downloads of tiered records, by cause: unavailable or damaged.",
  ),
  millrace_balancer_planned_moves: gauge("Moves that the balancer on this node has yet to start."),
  millrace_balancer_moves_total: counter("Moves that the balancer on this node has started."),
  millrace_key_reads_total: counter("Reads of a key's history or of its latest record."),
  millrace_key_appends_total: counter(
    "Appends to a key, by outcome: stored, repeated or conflict.",
  ),
  millrace_key_readers: gauge("Live reads by key that wait for records, one for each partition."),
  millrace_key_scanned_bytes_total: counter(
    "Bytes searched for the option keys in topics without key.index.",
  ),
  millrace_mirror_problems: gauge("Lasting problems of a mirror on this node, by cause."),
  millrace_mirror_lag_records: gauge(
    "Offsets that a mirror's partitions on this node lack. Absent while that is unknown.",
  ),
  millrace_mirror_lag_unknown_partitions: gauge(
    "A mirror's partitions on this node whose lag is unknown, because it is paused or does not reach its source.",
  ),
  millrace_mirror_lag_seconds: gauge(
    "Longest time since a mirrored partition on this node was complete.",
  ),
  millrace_event_loop_stalls_total: counter("Event loop stalls of half a second or more."),
  millrace_event_loop_utilization_ratio: gauge(
    "Share of the last second in which the loop worked.",
  ),
  process_cpu_seconds_total: counter("CPU time of the process."),
  process_resident_memory_bytes: gauge("Memory of the process."),
  process_open_fds: gauge("Open files and sockets of the process; -1: not known."),
  process_max_fds: gauge("The limit of open files and sockets; -1: not known."),
  millrace_capacity_used_ratio: gauge(
    "The used part of the broker's room, by `resource`: `files` or `memory`. At 1 it refuses new partitions.",
  ),
  process_start_time_seconds: gauge("When the process started."),
  nodejs_eventloop_lag_p99_seconds: gauge("p99 of the event loop's delay in the last second."),
  nodejs_heap_size_used_bytes: gauge("Used heap of V8."),
  nodejs_gc_duration_seconds: histogram("Pauses of the garbage collector."),
} as const satisfies Record<string, MetricMeaning>;

export type MetricName = keyof typeof metricsCatalogue;

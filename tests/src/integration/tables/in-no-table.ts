// The public calls that need no row in a table, by the reason. `*` stands for any class or method.

const of = (owner: string, methods: string): string[] =>
  methods.split(" ").map((method) => `${owner}.${method}`);

export const inNoTable: Record<string, string[]> = {
  "creates an object whose methods have rows": [
    ...of("Millrace", "admin queue"),
    ...of("Topic", "producer record"),
    "Queue.worker",
    "defineQueue",
  ],
  "computes a value, and sends no request": [
    ...of("*", "copy header health json keyText metrics text toJSON"),
    "SentRecords.*",
    "bytes",
    "cbor",
    "checkedText",
    "isDefinite",
    "isMillraceError",
    "json",
    "kindOfFailure",
    "nullable",
    "originalOf",
    "partitionForKey",
    "rightText",
    "text",
  ],
  "tells or changes where a reader stands, or waits for earlier calls": [
    ...of("*", "commit endOffsets flush lag partitions pause paused ready resume seek"),
    ...of("*", "position positions processedPosition processedPositions"),
    "Millrace.recordTimes",
    "Producer.close",
    "TypedProducer.close",
  ],
  "tells or changes the state of a job or a dead letter": [
    ...of("Queue", "cancel clear counts job jobs notify remove retryNow schedules unschedule"),
    ...of("QueueRecord", "accept postpone progress reject release"),
    ...of("DeadLetterTopic", "checkFinish finish"),
    "Millrace.deadLetters",
  ],
  "administers the cluster": [
    "AclAdmin.*",
    "Admin.*",
    "BackupAdmin.*",
    "ClusterWatch.*",
    "MirrorAdmin.*",
    "QueueAdmin.*",
    "Quorum.*",
    "QuotaAdmin.*",
    "ScheduleAdmin.*",
    "ScheduledAdmin.*",
    "SchemaRegistry.*",
    "TokenAdmin.*",
    "TransactionAdmin.*",
    "UserAdmin.*",
    "POST /v1/topics/{topic}/links",
  ],
};

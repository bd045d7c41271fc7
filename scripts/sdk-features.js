// The chapters of each package's generated reference. An entry is a type, a function, or a method
// that belongs to another chapter than its class. Other types appear beside their first use.

/** @type {Record<string, Record<string, string[]>>} */
export const features = {
  millrace: {
    "The client": ["Millrace", "MillraceOptions", "Duration"],
    Producing: ["Millrace.producer", "Producer", "partitionForKey"],
    Consuming: [
      ...["ConsumerOptions", "Consumer", "ConsumerRecord", "ConsumerBatch", "pipeRecords"],
      ...["QueueConsumerOptions", "QueueConsumer", "QueueRecord"],
    ],
    "Dead letters": ["Millrace.deadLetters", "DeadLetterTopic", "originalOf"],
    "Queues and jobs": [
      ...["defineQueue", "Millrace.queue", "Queue"],
      ...["Job", "JobOf", "JobWorker", "JobSteps", "JobStep", "JobWait"],
    ],
    Transactions: ["Millrace.transaction", "KeyedTransaction", "KeyedRecordTransaction"],
    "Typed topics": [
      ...["Millrace.topic", "Topic", "TypedProducer", "TypedRecord", "TypedConsumerOptions"],
      ...["TypedConsumer", "TypedQueueOptions", "TypedQueueConsumer"],
      ...["text", "bytes", "json", "cbor", "nullable", "checkedText", "Serde"],
    ],
    Schemas: ["SchemaRegistry"],
    Keys: ["Millrace.key", "KeyLog"],
    Tables: ["Millrace.table", "Table"],
    "Topics, groups and brokers": [
      "Millrace.admin",
      "CallOptions",
      "Admin",
      "TransactionAdmin",
      "ClusterWatch",
    ],
    "Queues, delays and schedules": ["QueueAdmin", "ScheduledAdmin", "ScheduleAdmin"],
    "Mirrors and backups": ["MirrorAdmin", "BackupAdmin"],
    Access: [
      "UserAdmin",
      "TokenAdmin",
      "AclAdmin",
      "AclRule",
      "rightText",
      "QuotaAdmin",
      "AuditEvent",
    ],
    Errors: ["MillraceError", "InvalidDataError", "isMillraceError", "isDefinite", "kindOfFailure"],
    Traces: ["Tracing"],
  },
  "@millrace/testing": {
    "One broker": ["createTestBroker", "TestBroker"],
    "A cluster": ["createTestCluster", "TestCluster"],
  },
  "@millrace/streams": {
    "An application": ["Streams", "StreamsOptions"],
    Operators: ["Stream", "StreamTable"],
    Windows: ["tumbling", "hopping", "session", "WindowedStream", "WindowedResults"],
    Stores: ["memoryStore", "StoreProvider", "StateStore", "dueAtOf"],
    Tests: ["testStreams", "StreamsTester"],
  },
};

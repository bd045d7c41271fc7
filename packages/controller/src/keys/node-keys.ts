// The broker keys with the scope `node`: they fit a broker to its machine and its network, and each
// broker reads its own at the start.

import { DEDUPE_BUFFER_BYTES_DEFAULT } from "@millrace/storage";
import { type BrokerConfigKey, KIB, MIB, number } from "./broker-key.js";

export const nodeKeys = {
  "replica.lag.time.max.ms": number(
    { default: 5_000, min: 100, unit: "ms", example: 10_000 },
    "A replica that has not flushed within this time what its leader had written leaves the in-sync replicas.",
  ),
  "broker.session.timeout.ms": number(
    { default: 2000, min: 100, unit: "ms", example: 5000 },
    "A broker without a heartbeat for this long loses its leaderships. The controller notices an ended process immediately.",
  ),
  "metrics.topics.max": number(
    { default: 500, min: 0, example: 2000 },
    "With more topics than this, `GET /metrics` leaves out the series of single topics: five for each.",
  ),
  "queued.max.request.bytes": number(
    { default: 64 * MIB, min: 128 * KIB, unit: "bytes", example: 256 * MIB },
    "The most bytes of unanswered requests, over all connections. Near this bound the broker pauses sockets that send; beyond it, it refuses requests with BROKER_OVERLOADED.",
  ),
  "queued.max.response.bytes": number(
    { default: 256 * MIB, min: MIB, unit: "bytes", example: 512 * MIB },
    "The maximum bytes of unread responses, over all connections. At this limit each fetch returns one batch, and other responses over 1 MiB are refused.",
  ),
  "connections.max": number(
    { default: 10_000, min: 1, max: 1_000_000, example: 500 },
    "The maximum number of client connections. Further ones get HTTP 503. Connections between brokers do not count.",
  ),
  "connections.max.idle.ms": number(
    { default: 600_000, min: 1000, unit: "ms", example: 3_600_000 },
    "The broker closes a connection that sent no request for this long.",
  ),
  "connection.max.in.flight.requests": number(
    { default: 256, min: 1, max: 65_536, example: 64 },
    "Unanswered requests of one connection from which the broker stops reading from it.",
  ),
  "connection.max.in.flight.bytes": number(
    { default: 16 * MIB, min: 64 * KIB, unit: "bytes", example: 32 * MIB },
    "Bytes of one connection's unanswered requests from which the broker stops reading from it.",
  ),
  "connection.hello.timeout.ms": number(
    { default: 10_000, min: 100, unit: "ms", example: 5000 },
    "Time that a new connection has for its first request, hello.",
  ),
  "connection.max.output.bytes": number(
    { default: 4 * MIB, min: 64 * KIB, unit: "bytes", example: 8 * MIB },
    "The bytes of unread responses at which one client's next requests wait.",
  ),
  "connection.output.timeout.ms": number(
    { default: 30_000, min: 100, unit: "ms", example: 60_000 },
    "The broker disconnects a client that reads none of its pending responses for this long.",
  ),
  "connection.partial.message.timeout.ms": number(
    { default: 10_000, min: 100, unit: "ms", example: 30_000 },
    "The broker cuts a connection whose unfinished message grows by less than a byte per second over this time.",
  ),
  "http.keep.alive.timeout.ms": number(
    { default: 65_000, min: 1000, max: 86_400_000, unit: "ms", example: 620_000 },
    "How long an idle HTTP connection stays open. Keep it above a load balancer's idle timeout, or a request that crosses the close gets status 502.",
  ),
  "fetch.max.bytes": number(
    { default: 55 * MIB, min: KIB, unit: "bytes", example: 16 * MIB },
    "The maximum bytes of one fetch response, whatever the client requests. The first batch is always returned.",
  ),
  "fetch.max.wait.ms": number(
    { default: 1000, min: 0, unit: "ms", example: 5000 },
    "The maximum wait of a Kafka client's fetch, whatever the client requests. Such a client must read that response before it can stop.",
  ),
  "max.incremental.fetch.session.cache.slots": number(
    { default: 20_000, min: 0, max: 1_000_000, example: 100_000 },
    "How many incremental fetch sessions the broker keeps. A consumer has one at each leader. Without a free slot it gets full responses, and polls twice a second while it is idle.",
  ),
  "min.incremental.fetch.session.eviction.ms": number(
    { default: 120_000, min: 0, unit: "ms", example: 60_000 },
    "A fetch session that was unused for this long gives its slot to a new one when none is free.",
  ),
  "log.retention.check.interval.ms": number(
    { default: 300_000, min: 1, unit: "ms", example: 60_000 },
    "How often the broker checks for segments that are past retention.",
  ),
  "log.reserve.bytes": number(
    { default: 4 * MIB, min: 0, unit: "bytes", example: 64 * MIB },
    "Disk space held back, so that a full disk still has room to delete (at most an eighth of what is free). While there is no room for it, records are refused with STORAGE_FULL. 0: none.",
  ),
  "log.journal.bytes": number(
    { default: 128 * MIB, min: 0, unit: "bytes", example: 512 * MIB },
    "Disk space of the commit journal. While many partitions are written to, one sync of it stands for one of each partition. 0: none, each partition syncs for itself.",
  ),
  "log.blocking.bytes": number(
    { default: 128 * KIB, min: 0, unit: "bytes", example: 0 },
    "While the disk is quick, the broker writes and syncs up to this much without handing it to another thread: a record that is sent alone is acknowledged sooner. After a call that took long it uses threads for a hundred times as long. In a cluster of several brokers, syncs always use threads unless this key is set, because a disk that hangs would freeze the broker. 0: always threads.",
  ),
  "log.scrub.bytes.per.second": number(
    { default: MIB, min: 0, unit: "bytes/s", example: 10 * MIB },
    "The rate at which the broker verifies its logs in the background, so that it finds damage before a consumer needs the records. Unless this key is set, the rate rises with the size of the logs, so that a pass takes less than two weeks. 0: not at all.",
  ),
  "metadata.log.max.record.bytes.between.snapshots": number(
    { default: 20 * MIB, min: 1, unit: "bytes", example: 5 * MIB },
    "After this many bytes of metadata records the broker writes a snapshot and deletes the log before it. With the default, smaller metadata gets one sooner: after 2 MiB, or after the size of its last snapshot if that is more.",
  ),
  "deduplication.ids.max": number(
    { default: 10_000_000, min: 0, example: 50_000_000 },
    "The most record ids that the broker remembers for all partitions that it leads. An id takes about 4 bytes of memory. Beyond the limit, new ids are refused.",
  ),
  "log.cleaner.backoff.ms": number(
    { default: 15_000, min: 1, unit: "ms", example: 60_000 },
    "How often the broker looks for a compacted log that is due to be cleaned.",
  ),
  "log.cleaner.dedupe.buffer.size": number(
    { default: DEDUPE_BUFFER_BYTES_DEFAULT, min: KIB, unit: "bytes", example: 512 * MIB },
    "Memory for the keys of one cleaning pass: 20 bytes for each and some room. A log with more keys takes several passes. The memory is held only during a pass.",
  ),
  "log.cleaner.io.max.bytes.per.second": {
    ...number(
      { default: Number.MAX_SAFE_INTEGER, min: KIB, unit: "bytes/s", example: 50 * MIB },
      "The most bytes per second that cleaning reads and writes together.",
    ),
    max: Number.MAX_SAFE_INTEGER,
    unlimited: "no limit",
  },
  "remote.storage.chunk.bytes": number(
    { default: 16 * MIB, min: KIB, max: 32 * MIB, unit: "bytes", example: 4 * MIB },
    "The size of a backup's objects. A broker uploads four at a time, from memory.",
  ),
  "controlled.shutdown.timeout.ms": number(
    { default: 10_000, min: 0, unit: "ms", example: 30_000 },
    "How long a stopping broker waits for requests in flight.",
  ),
} as const satisfies Readonly<Record<string, BrokerConfigKey>>;

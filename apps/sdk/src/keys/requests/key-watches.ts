// Follows a key. A read checks the last known version and catches up, and long polls continue from its
// offset. Whenever that offset is in doubt, a read checks the version again. So a loop misses no record,
// and never continues in another history.

import type { ClusterClient } from "@millrace/client-core";
import {
  KeyPoll,
  type KeyPosition,
  type KeyReport,
  keyEventsIn,
  NO_LIMIT,
  warnerOf,
  warnOfReplacedTopic,
} from "@millrace/client-core";
import { MillraceError, NO_VERSION, type NodeId, REPLACED_NOTE } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import { atKeyLeader, type NamedKey } from "./key-leader.js";
import type { KeyReads, RecordPage } from "./key-reads.js";
import { KeyRecord } from "./key-record.js";

/** The broker reports the position of a quiet key this often. */
const LONG_POLL_MS = 30_000;
const RESPONSE_BYTES = new Budget("watch.response.bytes", 1024 * 1024);

type Signal = AbortSignalLike | undefined;

export class KeyWatches {
  readonly #cluster: ClusterClient;
  readonly #reads: KeyReads;
  readonly #polls = new Map<NodeId, KeyPoll>();

  constructor(cluster: ClusterClient, reads: KeyReads) {
    this.#cluster = cluster;
    this.#reads = reads;
  }

  /** Ends without an error when the signal aborts or the client closes. */
  async *follow(
    named: NamedKey,
    first: string,
    signal: Signal,
  ): AsyncGenerator<KeyRecord[], void, undefined> {
    try {
      for (let after = first, isStart = true; ; isStart = false) {
        const page = await this.#reads.page(
          named,
          { after, limit: NO_LIMIT, isLatest: false },
          { signal },
        );
        this.#judge(named, page, isStart && after === NO_VERSION);
        yield page.records.splice(0);
        after = page.hasMore ? page.version : yield* this.#poll(named, page, signal);
      }
    } catch (error) {
      if (signal?.aborted !== true && !this.#cluster.isClosed) {
        throw error;
      }
    }
  }

  /** @param beginsAtOldest the loop has asked for whatever the key still has */
  #judge(
    { topic }: NamedKey,
    { mayBeCompacted, mayBeDeleted }: RecordPage,
    beginsAtOldest: boolean,
  ): void {
    if (mayBeDeleted && !beginsAtOldest) {
      const message = `topic ${topic} has deleted records that the loop had not passed, and some may be of its key. Read the key again, and watch from that version`;
      throw new MillraceError("VERSION_LOST", message, { details: { topic } });
    }
    if (mayBeDeleted || mayBeCompacted) {
      const cause = mayBeDeleted ? "has deleted old records" : "is compacted or has gaps";
      const warn = warnerOf(this.#cluster.runtime.logger);
      warn(`topic ${topic} ${cause}, so a watch may lack earlier records of its key`, "continuing");
    }
  }

  /** Returns the last version when the position must be checked. */
  async *#poll(
    named: NamedKey,
    page: RecordPage,
    signal: Signal,
  ): AsyncGenerator<KeyRecord[], string, undefined> {
    const { metadata, runtime } = this.#cluster;
    const { key, topic } = named;
    const { origin, partition, topicId } = page;
    const source = { topic, partition, origin };
    let { lastEpoch, nextOffset, version } = page;
    for (;;) {
      const next = await this.#next(
        named,
        { key, topicId, partition, fetchOffset: nextOffset, lastEpoch },
        signal,
      );
      if (next === undefined) {
        return version;
      }
      ({ lastEpoch, nextOffset } = next.report);
      if (next.report.errorMessage === REPLACED_NOTE) {
        warnOfReplacedTopic(runtime, topic);
      }
      const events = keyEventsIn(next.batches, source, runtime.compute);
      const records = events.map((event) => new KeyRecord(source, event));
      version = records.at(-1)?.version ?? version;
      if (records.length > 0) {
        yield records;
      } else if (metadata.brokers.length > 1) {
        // A leader that is cut off from the others is quiet too. The next poll reports a failure.
        await metadata.refresh([topic], { signal }).catch(() => undefined);
      }
    }
  }

  /** Resolves to undefined if the position does not belong to the key's present log. */
  #next(named: NamedKey, position: KeyPosition, signal: Signal): Promise<KeyReport | undefined> {
    const retries = { signal, operation: "watching a key" };
    return atKeyLeader(this.#cluster, named, retries, async ({ nodeId, partition, topicId }) =>
      topicId === position.topicId && partition === position.partition
        ? await this.#pollAt(nodeId).next(position, signal)
        : undefined,
    );
  }

  #pollAt(nodeId: NodeId): KeyPoll {
    const cluster = this.#cluster;
    let poll = this.#polls.get(nodeId);
    if (poll === undefined) {
      const options = { timeoutMs: LONG_POLL_MS + cluster.requestTimeoutMs, isIdleTimeout: true };
      poll = new KeyPoll({
        clock: cluster.runtime.clock,
        maxWaitMs: LONG_POLL_MS,
        maxBytes: RESPONSE_BYTES.limit,
        send: (request) => cluster.request({ nodeId }, "fetchKeys", request, options),
      });
      this.#polls.set(nodeId, poll);
    }
    return poll;
  }
}

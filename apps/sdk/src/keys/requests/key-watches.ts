// Follows a key. A read checks the last known version and catches up, and long polls continue from its
// offset. Whenever that offset is in doubt, a read checks the version again. So a loop misses no record,
// and never continues in another history.

import type { ClusterClient } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core/internal";
import { isMillraceError, MillraceError, type NodeId } from "@millrace/protocol";
import { NO_VERSION } from "@millrace/protocol/internal";
import type { AbortSignalLike } from "@millrace/runtime";
import { atKeyLeader, type NamedKey } from "./key-leader.js";
import { type KeyPage, type KeyReads, NO_LIMIT } from "./key-reads.js";
import { decodeKeyRecords, type KeyRecord } from "./key-record.js";
import { type WatchPosition, type WatchReport, WatchSession } from "./watch-session.js";

type Signal = AbortSignalLike | undefined;

export class KeyWatches {
  readonly #cluster: ClusterClient;
  readonly #reads: KeyReads;
  readonly #sessions = new Map<NodeId, WatchSession>();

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
    { mayBeCompacted, mayBeDeleted }: KeyPage,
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
    page: KeyPage,
    signal: Signal,
  ): AsyncGenerator<KeyRecord[], string, undefined> {
    const { metadata, runtime } = this.#cluster;
    const { key, topic } = named;
    const { origin, partition, topicId } = page;
    let { lastEpoch, nextOffset, version } = page;
    for (;;) {
      const next = await this.#next(
        named,
        { key, topicId, partition, fetchOffset: nextOffset, lastEpoch },
        signal,
      );
      if (next === undefined || next.report.isDiverging) {
        return version;
      }
      ({ lastEpoch, nextOffset } = next.report);
      const records = decodeKeyRecords(next.batches, { topic, partition, origin }, runtime.compute);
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
  async #next(
    named: NamedKey,
    position: WatchPosition,
    signal: Signal,
  ): Promise<WatchReport | undefined> {
    const cluster = this.#cluster;
    try {
      return await atKeyLeader(
        cluster,
        named,
        { signal, operation: "watching a key" },
        async ({ nodeId, partition, topicId }) => {
          if (topicId !== position.topicId || partition !== position.partition) {
            return undefined;
          }
          const session = this.#sessions.get(nodeId) ?? new WatchSession(cluster, nodeId);
          this.#sessions.set(nodeId, session);
          return await session.next(position, signal);
        },
      );
    } catch (error) {
      if (isMillraceError(error) && error.code === "OFFSET_OUT_OF_RANGE") {
        return undefined;
      }
      throw error;
    }
  }
}

// A partition's record ids on its leader: it opens the window when the first id needs it, and
// answers searches with committed records.

import type { Duplicates } from "@millrace/protocol";
import { MillraceError, type Offset } from "@millrace/protocol";
import type { FlushWaiter, Log } from "@millrace/storage";
import type { PartitionNames } from "../names/partition-names.js";
import type { WholeLog } from "../whole-log.js";
import type { BrokerIds } from "./broker-ids.js";
import type { IdQuery } from "./id-record.js";
import { type Asker, IdWindow } from "./id-window.js";
import { INDEX_SUBJECT, waitFor } from "./wait-for.js";

const ALL_REPLICAS = -1;

export interface LedPartition {
  readonly log: Log;
  readonly wholeLog: WholeLog;
  readonly names: PartitionNames;
  readonly isLeading: boolean;
  readonly isRemoved: boolean;
  awaitDurability(lastOffset: Offset, acks: -1, waiter: FlushWaiter): void;
}

/** The ids that a partition is about to store, while it searches the other partitions for them. */
export interface Claim {
  readonly hashes: ReadonlySet<number>;
  /** Settles when the ids are stored or given up. */
  readonly ended: Promise<unknown>;
}

export class PartitionIds {
  claim: Claim | undefined;
  readonly #partition: LedPartition;
  readonly #broker: BrokerIds;
  #window: IdWindow | undefined;

  constructor(partition: LedPartition, broker: BrokerIds) {
    this.#partition = partition;
    this.#broker = broker;
  }

  /** The window, if it has all ids. */
  get loaded(): IdWindow | undefined {
    const window = this.#window;
    return window?.isLoaded === true && !window.hasForgotten ? window : undefined;
  }

  /** Ends the window, because the leader epoch, the log or the window has changed. */
  reset(): void {
    this.#window?.close();
    this.#window = undefined;
  }

  /** Gives the topic its window before its first id. */
  async enable(): Promise<void> {
    const { log } = this.#partition;
    if (log.config.deduplicationWindowMs === undefined) {
      const request = { topicId: log.topicId };
      const enabled = this.#broker.controller.submit("enableRecordIds", request);
      await this.#waitFor("the controller, which notes a topic's first record id", enabled);
    }
    if (log.config.deduplicationWindowMs === undefined) {
      throw new MillraceError("RECORD_ID_PENDING", "the topic's window is not known here yet");
    }
  }

  /** Returns the window with all ids; undefined if the topic has none. */
  async open(): Promise<IdWindow | undefined> {
    const { isLeading, isRemoved, log, names, wholeLog } = this.#partition;
    const { deduplicationWindowMs: windowMs = 0 } = log.config;
    if (!isLeading || isRemoved) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", "another broker leads the partition by now");
    }
    if (windowMs === 0) {
      return undefined;
    }
    if (this.#window?.hasForgotten === true) {
      this.reset();
    }
    this.#window ??= new IdWindow(wholeLog, names.index, this.#broker, windowMs);
    const window = this.#window;
    if (!window.isLoaded) {
      await this.#waitFor(INDEX_SUBJECT, window.load());
    }
    return window;
  }

  /** Returns the committed record of each query that has one, by the query's place in the list. */
  async find(queries: readonly IdQuery[], asker?: Asker): Promise<Duplicates> {
    const window = await this.open();
    const found: Duplicates = (await window?.find(queries, asker)) ?? new Map();
    if (found.size > 0) {
      const last = [...found.values()].reduce((max, { offset }) => Math.max(max, offset), 0);
      const replicated = new Promise((flushed, failed) =>
        this.#partition.awaitDurability(last, ALL_REPLICAS, { flushed, failed }),
      );
      await this.#waitFor("the replicas of the record with that id", replicated);
    }
    return found;
  }

  /** As `find`, for another partition. Of two partitions that claim an id, the lower one wins. */
  async findFor(asking: number, queries: readonly IdQuery[], asker: Asker): Promise<Duplicates> {
    const { claim } = this;
    if (claim !== undefined && queries.some(({ id }) => claim.hashes.has(this.#broker.hash(id)))) {
      if (this.#partition.log.partition < asking) {
        throw new MillraceError("RECORD_ID_PENDING", "it is storing that id right now");
      }
      await claim.ended;
    }
    return await this.find(queries, asker);
  }

  #waitFor(subject: string, work: Promise<unknown>): Promise<unknown> {
    return waitFor(this.#broker.runtime.clock, subject, work);
  }
}

// The metadata log as the state machine of its leader sees it, for one term.

import type {
  ReplicatedLog,
  ReplicatedLogEvents,
  ShardAppendOptions,
  ShardAppendOutcome,
} from "@millrace/coordinator";
import { isMillraceError, type LeaderEpoch, MillraceError, type Offset } from "@millrace/protocol";
import type { MetadataStore } from "../log/metadata-store.js";
import { readAll } from "../log/read-log.js";

export class LeaderMetadataLog implements ReplicatedLog {
  readonly epoch: LeaderEpoch;
  readonly #store: MetadataStore;
  readonly #listeners = new Set<ReplicatedLogEvents>();
  /** Where this leader's batches end, as far as it was not told otherwise. */
  #appendedOffset: Offset;

  constructor(store: MetadataStore, epoch: LeaderEpoch) {
    this.epoch = epoch;
    this.#store = store;
    this.#appendedOffset = store.log.logEndOffset;
  }

  get endOffset(): Offset {
    return this.#store.log.logEndOffset;
  }

  get committedOffset(): Offset {
    return this.#store.view.endOffset;
  }

  append(bytes: Uint8Array, { mayUseReserve }: ShardAppendOptions): ShardAppendOutcome {
    const outcome = this.#store.append(bytes, { epoch: this.epoch, mayUseReserve });
    if (outcome.ok) {
      this.#appendedOffset = outcome.lastOffset + 1;
      this.#store.log.awaitFlush(outcome.lastOffset, {
        flushed: () => undefined,
        failed: (error) => this.#failed(error),
      });
    }
    return outcome;
  }

  read(fromOffset: Offset): AsyncGenerator<Uint8Array, void, undefined> {
    return readAll(this.#store.log, fromOffset);
  }

  subscribe(events: ReplicatedLogEvents): () => void {
    this.#listeners.add(events);
    return () => this.#listeners.delete(events);
  }

  /** `committedOffset` moved. */
  committed(): void {
    this.#tell((events) => events.onCommitted());
  }

  /** This node decides no more. The outcome of the last commands may be unknown. */
  lose(reason: MillraceError): void {
    this.#tell((events) => events.onLost(reason));
    this.#listeners.clear();
  }

  #failed(error: Error): void {
    const { log } = this.#store;
    if (log.state !== "online") {
      const message = `the log ${log.topic}-${log.partition} failed`;
      this.lose(new MillraceError("KAFKA_STORAGE_ERROR", message, { cause: error }));
    } else if (log.logEndOffset < this.#appendedOffset) {
      // The first rolled-back batch determines the end offset.
      this.#appendedOffset = log.logEndOffset;
      this.#store.trim();
      const reason = isMillraceError(error)
        ? error
        : new MillraceError("KAFKA_STORAGE_ERROR", error.message, { cause: error });
      this.#tell((events) => events.onTakenBack(log.logEndOffset, reason));
    }
  }

  #tell(event: (events: ReplicatedLogEvents) => void): void {
    for (const listener of [...this.#listeners]) {
      event(listener);
    }
  }
}

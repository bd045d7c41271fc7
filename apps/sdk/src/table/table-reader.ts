// One pass over a table's topic: loads it from the first record to the end, then follows it.

import type { Consumer, ConsumerHealth, ConsumerRecord, Gap } from "@millrace/client-consumer";
import {
  confirmedEnds,
  onMissedTombstones,
  onPassedOffsets,
  TimeSlicer,
  whenReadable,
  whenReadTo,
} from "@millrace/client-consumer";
import { retryLog } from "@millrace/client-core";
import { isMillraceError, type MillraceError } from "@millrace/protocol";
import type { ClientRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import { MovedKeys } from "./moved-keys.js";
import { OffsetWaits } from "./offset-waits.js";
import type { IdentifiedRow } from "./row-decoder.js";
import { dropTombstones, type Row } from "./rows.js";

export interface TableContent<Key, Value> {
  readonly rows: ReadonlyMap<string, Row<Key, Value>>;
  /** The errors of the keys whose latest record is invalid. */
  readonly errors: ReadonlyMap<string, MillraceError>;
}

export interface TableReaderHooks<Key, Value> {
  /** The table has the rows of an earlier reader. */
  readonly isReload: boolean;
  decode(record: ConsumerRecord): Promise<IdentifiedRow<Key, Value> | undefined>;
  /** Rejects if the topic cannot hold a table. */
  checkTopic(): Promise<void>;
  /** Asks the cluster, because the consumer notices added partitions only periodically. */
  countPartitions(): Promise<number>;
  /** The rows are complete; the reader keeps them current from now on. */
  onLoaded(content: TableContent<Key, Value>): void;
  onChange(id: string, row: Row<Key, Value>): void;
  /** The reader has missed records (`gap`), partitions or tombstones, so its rows may be wrong. */
  onGap(gap?: Gap): void;
  onError(error: unknown): void;
}

export class TableReader<Key, Value> {
  /** Resolves after `onLoaded`, `onError` or `close`. */
  readonly loaded: Promise<void>;
  /** False while the load will still cover every record that is committed now. */
  hasAskedForEnds = false;
  readonly movedKeys = new MovedKeys();
  readonly #waits = new OffsetWaits();
  readonly #consumer: Consumer;
  readonly #runtime: ClientRuntime;
  readonly #hooks: TableReaderHooks<Key, Value>;
  readonly #rows = new Map<string, Row<Key, Value>>();
  readonly #errors = new Map<string, MillraceError>();
  /** The offsets of the records that `applyAhead` has applied, until the consumer reaches them. */
  readonly #ahead = new Map<string, number>();
  /** The offset of the last record that the consumer has brought, by partition. */
  readonly #appliedTo = new Map<number, number>();
  /** The number of partitions that the load covers. */
  #partitions = 0;
  #isLoaded = false;
  #isClosed = false;

  constructor(consumer: Consumer, runtime: ClientRuntime, hooks: TableReaderHooks<Key, Value>) {
    this.#consumer = consumer;
    this.#runtime = runtime;
    this.#hooks = hooks;
    onPassedOffsets(consumer, ({ partition, offset }) => this.#waits.advance(partition, offset));
    consumer.on("gap", (gap) => this.#isClosed || hooks.onGap(gap));
    // A load that takes this long would do so again, so it is only warned of.
    onMissedTombstones(consumer, () => this.#isLoaded && !this.#isClosed && hooks.onGap());
    const fail = (error: unknown): void => void (this.#isClosed || hooks.onError(error));
    this.#follow().catch(fail);
    this.loaded = this.#load().catch(fail);
  }

  /**
   * Resolves when all records that were committed before the call are applied, or after `close`.
   */
  catchUp(): Promise<void> {
    return this.#persist(async () => {
      await whenReadable(this.#consumer);
      this.hasAskedForEnds = true;
      const ends = await confirmedEnds(this.#consumer);
      if (this.#isLoaded) {
        await this.checkPartitions();
      } else {
        this.#partitions = ends.length;
      }
      // A trimmed partition starts beyond 0, and may have no record that would say so.
      for (const { partition, offset } of this.#consumer.processedPositions()) {
        this.#waits.advance(partition, offset);
      }
      await whenReadTo(this.#consumer, ends, (partition, end) => this.#waits.until(partition, end));
    });
  }

  /** Reports a gap if the topic has more partitions than the load has covered. */
  checkPartitions(): Promise<void> {
    return this.#persist(async () =>
      this.#reloadIfAdded((await this.#hooks.countPartitions()) - 1),
    );
  }

  /** Resolves when the record at this offset is applied, or after `close`. */
  readBack(partition: number, offset: number): Promise<void> {
    this.#reloadIfAdded(partition);
    return this.#waits.until(partition, offset + 1);
  }

  /** Returns the offset of the record whose value the row has. */
  offsetOf(id: string): number | undefined {
    return this.#rows.get(id)?.offset;
  }

  /** Applies a key's last committed record, although the consumer has not reached it. */
  async applyAhead(record: ConsumerRecord): Promise<void> {
    const { offset, partition } = record;
    const decoded = await this.#hooks.decode(record);
    const isNew =
      decoded !== undefined && !this.#isClosed && offset > (this.#appliedTo.get(partition) ?? -1);
    if (isNew && offset > (this.#ahead.get(decoded.id) ?? -1)) {
      this.#ahead.set(decoded.id, offset);
      this.#apply(decoded.id, decoded.row);
    }
  }

  health(): ConsumerHealth {
    return this.#consumer.health();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#waits.end();
    return this.#consumer.close();
  }

  /** Repeats the attempt after a retriable error, until the reader closes. */
  #persist(attempt: () => Promise<void>): Promise<void> {
    return retry(
      {
        clock: this.#runtime.clock,
        report: retryLog(this.#runtime, { operation: "loading a table" }),
        isRetriable: (error) =>
          isMillraceError(error) && error.retriable && !error.fatal && !this.#failsWith(error),
        isOver: () => this.#isClosed,
      },
      attempt,
    );
  }

  /** A reload has no caller that could take the error, so it waits for a confirmed end. */
  #failsWith({ code }: MillraceError): boolean {
    return code === "UNCONFIRMED_END" && (this.#isLoaded || !this.#hooks.isReload);
  }

  /** Records of an added partition may be older than the rows, and only a load compares them. */
  #reloadIfAdded(partition: number): void {
    if (this.#isLoaded && !this.#isClosed && partition >= this.#partitions) {
      this.#hooks.onGap();
    }
  }

  async #load(): Promise<void> {
    await this.catchUp();
    // A table that is in use does not stop for a setting.
    if (!this.#hooks.isReload) {
      await this.#persist(() => this.#hooks.checkTopic());
    }
    if (!this.#isClosed) {
      dropTombstones(this.#rows);
      for (const [id, row] of this.#rows) {
        this.#noteError(id, row);
      }
      this.#isLoaded = true;
      this.#hooks.onLoaded({ rows: this.#rows, errors: this.#errors });
    }
  }

  async #follow(): Promise<void> {
    const slicer = new TimeSlicer(this.#runtime.clock);
    for await (const batch of this.#consumer.batches()) {
      for (const record of batch) {
        if (slicer.isSpent()) {
          await slicer.next();
        }
        const decoded = await this.#hooks.decode(record);
        this.#reloadIfAdded(batch.partition);
        if (this.#isClosed) {
          return;
        }
        if (decoded !== undefined) {
          this.#applyInOrder(decoded);
        }
      }
      this.#waits.advance(batch.partition, batch.lastOffset + 1);
    }
  }

  #applyInOrder({ id, row }: IdentifiedRow<Key, Value>): void {
    const ahead = this.#ahead.get(id) ?? -1;
    this.#appliedTo.set(row.partition, row.offset);
    if (row.offset >= ahead) {
      this.#ahead.delete(id);
    }
    if (row.offset > ahead) {
      this.#apply(id, row);
    }
  }

  #apply(id: string, row: Row<Key, Value>): void {
    const known = this.#rows.get(id);
    const isLeftBehind = this.movedKeys.replace(id, row);
    if (known !== undefined && known.partition !== row.partition) {
      // Between partitions the later timestamp wins. A running table trusts the order of arrival,
      // except in a partition that the key has left.
      const isOutdated = (isLeftBehind || !this.#isLoaded) && row.timestamp < known.timestamp;
      this.movedKeys.add(id, isOutdated ? row : known);
      if (isOutdated) {
        return;
      }
    }
    if (!this.#isLoaded) {
      this.#rows.set(id, row);
      return;
    }
    this.#noteError(id, row);
    if (!row.isTombstone) {
      this.#rows.set(id, row);
      this.#hooks.onChange(id, row);
    } else if (this.#rows.delete(id) && row.error === undefined) {
      this.#hooks.onChange(id, row);
    }
  }

  #noteError(id: string, { error, isTombstone }: Row<Key, Value>): void {
    if (error === undefined || isTombstone) {
      this.#errors.delete(id);
    } else {
      this.#errors.set(id, error);
    }
  }
}

// A topic as a map: `client.table("customers", { value: json<Customer>() })`.

import type { ConsumerEvents, ConsumerHealth, ReaderCloseOptions } from "@millrace/client-consumer";
import { Consumer, EventListeners, TimeSlicer } from "@millrace/client-consumer";
import {
  abortSignal,
  Closing,
  type ClusterClient,
  demandGuarantees,
  type OptionTable,
  oneOf,
  optional,
  readArgument,
  readOptions,
  refuseUndefinedKeys,
  rule,
  textOf,
  underSignal,
  warnerOf,
  writeHints,
} from "@millrace/client-core";
import type { KeyedTransaction } from "@millrace/client-producer";
import {
  isMillraceError,
  MillraceError,
  parseVersion,
  partitionForKey,
  reasonOf,
} from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { contextsOf, type InContext } from "@millrace/runtime";
import type { ClientKeys } from "../keys/client-keys.js";
import { KeyLog } from "../keys/key-log.js";
import { typedCodec } from "../keys/typed-key-codec.js";
import type { PendingWork } from "../pending-work.js";
import type { Shutdown } from "../shutdown.js";
import { type RegistryOptions, registryOptions, SchemaIds } from "../typed/schema-ids.js";
import { type SerdeLike, serdeLike } from "../typed/serde.js";
import type { TopicClient } from "../typed/topic.js";
import { type OnInvalid, onInvalidOption, watchedOnInvalid } from "../typed/typed-consumer.js";
import { serializedKeys, type TypedParts } from "../typed/typed-key.js";
import { serialize, type TypedProducerRecord, type TypedRecord } from "../typed/typed-record.js";
import { ChangeFeed } from "./change-feed.js";
import { demandLastingRows, expiresRows } from "./compaction-check.js";
import { decodeRow } from "./row-decoder.js";
import { latestOfRow, whenRowIsCurrent } from "./row-state.js";
import { RowWriter } from "./row-writer.js";
import { idOf, type Row, type TableChange } from "./rows.js";
import { type TableContent, TableReader } from "./table-reader.js";
import { type TableTypes, tableTypes } from "./table-types.js";

/** `NoInfer` for the releases of TypeScript that lack it. */
type Uninferred<T> = [T][T extends unknown ? 0 : never];

/** The types of a table's keys and values, and its response to invalid records. */
export interface TableOptions<KeyIn, KeyOut, ValueIn, ValueOut> extends RegistryOptions {
  /** Default: `text()`. */
  readonly key?: SerdeLike<KeyIn, KeyOut> | undefined;
  /** Default: `json()`. */
  readonly value?: SerdeLike<ValueIn, ValueOut> | undefined;
  /** Holds only this key, or up to 1,000 keys. The broker sends no others, and using one is an error. */
  readonly keys?: Uninferred<KeyIn> | readonly Uninferred<KeyIn>[] | undefined;
  /**
   * The response to a record without a key, or one that does not fit the types. With `"fail"`, the
   * default, reading the key throws until a later record repairs it, and a record without a key stops
   * the table. `"skip"`, or a function, keeps the key's earlier value.
   */
  readonly onInvalid?: OnInvalid | undefined;
  /**
   * The response to a broker that cannot confirm that it still leads, such as the last one that runs,
   * and to a mirror that has stopped inside a transaction.
   * With `"fail"`, the default, `ready()` rejects with `UNCONFIRMED_END`, and can be called again.
   * `"accept"` takes that broker's records with a warning.
   */
  readonly onUnconfirmedEnd?: "fail" | "accept" | undefined;
}

/** The options of a table's calls that wait. */
export interface TableWaitOptions {
  /** Ends the wait: a promise rejects with `ABORTED`, and a loop over changes ends. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The events of a table. After a `gap` it loads its topic again. */
export type TableEvents = Pick<ConsumerEvents, "gap" | "recovered" | "stalled" | "topicDeleted">;

const tableOptions = {
  key: optional(serdeLike),
  value: optional(serdeLike),
  keys: optional(rule<unknown>("a key or a list of keys", (keys) => keys !== null)),
  onInvalid: onInvalidOption,
  onUnconfirmedEnd: optional(oneOf("fail", "accept")),
  ...registryOptions,
};
type RunTransaction = (
  callback: (transaction: KeyedTransaction) => void,
  options: { readonly compression: "gzip"; readonly signal: AbortSignalLike | undefined },
) => Promise<unknown>;

const changeRule = rule(
  "a function that returns the new value",
  (change) => typeof change === "function",
);
const waitOptions = { signal: optional(abortSignal) } satisfies OptionTable<TableWaitOptions>;

/**
 * The latest value of each key of a topic, in memory and kept current. A record without a value (a
 * tombstone) deletes its key.
 */
export class Table<KeyIn, KeyOut, ValueIn, ValueOut> implements AsyncDisposable {
  /** The topic's name. */
  readonly name: string;
  readonly #runtime: ClientRuntime;
  readonly #cluster: ClusterClient;
  readonly #types: TableTypes<KeyIn, KeyOut, ValueIn, ValueOut>;
  readonly #ids: SchemaIds;
  readonly #keyLogs: ClientKeys;
  readonly #transaction: RunTransaction;
  readonly #writer: RowWriter<KeyIn, ValueIn>;
  /** The option `keys`, by the ids of their rows. */
  readonly #keys: ReadonlyMap<string, Uint8Array> | undefined;
  readonly #onInvalid: OnInvalid;
  readonly #onUnconfirmedEnd: "fail" | "accept" | undefined;
  /** The codecs and `onInvalid` run in the context that has opened the table, also at a reload. */
  readonly #inContext: InContext;
  readonly #slicer: TimeSlicer;
  readonly #closing: Closing;
  readonly #shutdown: Shutdown;
  readonly #feeds = new Set<ChangeFeed<TableChange<KeyOut, ValueOut>>>();
  #reader: TableReader<KeyOut, ValueOut>;
  #content: TableContent<KeyOut, ValueOut> | undefined;
  /** The reason why the table has stopped: `CLOSED`, or the error of its reader. */
  #stoppedBy: MillraceError | undefined;
  #stoppedAtMs = 0;
  /** True until the first load or `close`. */
  #isUnopened = true;
  readonly #events: EventListeners<TableEvents>;
  #hasWarned = false;

  /** @internal */
  constructor(
    client: TopicClient & { readonly transaction: RunTransaction },
    {
      cluster,
      keys: keyLogs,
      lookUps,
      shutdown,
    }: {
      readonly shutdown: Shutdown;
      readonly cluster: ClusterClient;
      readonly keys: ClientKeys;
      readonly lookUps: PendingWork;
    },
    name: string,
    options: TableOptions<KeyIn, KeyOut, ValueIn, ValueOut>,
  ) {
    const given = readOptions(options, tableOptions) as typeof options & { onInvalid: OnInvalid };
    const { idIn, register = false } = given;
    const registry = client.schemas;
    this.name = readArgument(name, "name", textOf("a topic's name"));
    this.#types = tableTypes(given, registry);
    const { schemas } = this.#types;
    this.#ids = new SchemaIds({
      topic: this.name,
      schemas,
      register,
      idIn,
      registry,
      lookUps,
      runtime: cluster.runtime,
    });
    refuseUndefinedKeys(options);
    const keys = serializedKeys(this.#parts, given.keys);
    this.#keys = keys && new Map(keys.map((key) => [idOf(key), key]));
    this.#keyLogs = keyLogs;
    this.#transaction = (callback, given) => client.transaction(callback, given);
    this.#writer = new RowWriter(this.#parts, cluster.runtime, () => client.producer());
    this.#runtime = cluster.runtime;
    this.#cluster = cluster;
    this.#onInvalid = watchedOnInvalid(given.onInvalid, cluster.runtime);
    this.#onUnconfirmedEnd = given.onUnconfirmedEnd;
    this.#inContext = contextsOf(cluster.runtime).capture();
    this.#slicer = new TimeSlicer(cluster.runtime.clock);
    this.#closing = new Closing(cluster.runtime.clock, "reader", warnerOf(cluster.runtime.logger));
    this.#shutdown = shutdown;
    this.#events = new EventListeners<TableEvents>(cluster.runtime, () => this.health());
    this.#reader = this.#read();
  }

  /**
   * Resolves when the table holds every record that was acknowledged before the call. For that it
   * waits for the transactions that are open then.
   * @throws MillraceError `UNKNOWN_TOPIC_OR_PARTITION`, `ABORTED`, `CLOSED`, ...; `INVALID_CONFIG`
   *   if the topic is not compacted and only inherits a retention; `INVALID_RECORD`
   *   while the latest record of a key is invalid, although the other keys can then be read
   */
  async ready(options: TableWaitOptions = {}): Promise<void> {
    const { signal } = readOptions(options, waitOptions);
    this.#reopenAfter("UNCONFIRMED_END");
    this.#reopenAfter("INVALID_CONFIG");
    await underSignal(this.#catchUp(), signal);
    // The topic may have been created since the table looked for it.
    this.#reopenAfter("UNKNOWN_TOPIC_OR_PARTITION");
    if (this.#isUnopened && this.#stoppedBy === undefined) {
      await underSignal(this.#catchUp(), signal);
    }
    this.#allRows();
  }

  /** The number of keys. @throws MillraceError as `get` does for any key */
  get size(): number {
    return this.#allRows().size;
  }

  /**
   * Returns the key's value, or undefined. The value is shared: do not change it.
   * @throws MillraceError `INVALID_ARGUMENT` before `ready()` has resolved, `INVALID_RECORD` for a
   *   key that does not fit or whose latest record is invalid, or the error that stopped the table
   */
  get(key: KeyIn): ValueOut | undefined {
    return this.#rowOf(key)?.value;
  }

  /** Returns whether the key has a value. @throws MillraceError as `get` */
  has(key: KeyIn): boolean {
    return this.#rowOf(key) !== undefined;
  }

  /** Iterates over the keys and their values. @throws MillraceError as `get` does for any key */
  *entries(): IterableIterator<[KeyOut, ValueOut]> {
    for (const { key, value } of this.#allRows().values()) {
      yield [key, value as ValueOut];
    }
  }

  [Symbol.iterator](): IterableIterator<[KeyOut, ValueOut]> {
    return this.entries();
  }

  /**
   * Iterates over the changes from this call on; before the table is ready, over every entry first.
   * A loop that falls behind gets only the latest change of each key. It ends when the table
   * closes.
   * @throws MillraceError `INVALID_RECORD` for an invalid record; the error that stopped the table
   */
  changes(options: TableWaitOptions = {}): AsyncIterableIterator<TableChange<KeyOut, ValueOut>> {
    const { signal } = readOptions(options, waitOptions);
    this.#assertRunning();
    const surroundings = { runtime: this.#runtime, slicer: this.#slicer };
    const feed = new ChangeFeed<TableChange<KeyOut, ValueOut>>(signal, surroundings, () =>
      this.#feeds.delete(feed),
    );
    if (!feed.isEnded) {
      this.#feeds.add(this.#shutdown.addReader(feed));
    }
    return feed;
  }

  /**
   * Stores a value. Resolves when the record is durable and `get` returns it, or a later one.
   * @throws MillraceError `INVALID_RECORD`, `ABORTED`, and what `Producer.send` throws
   */
  async set(key: KeyIn, value: ValueIn, options: TableWaitOptions = {}): Promise<void> {
    await this.#write(this.#recordOf(key, this.#present(value)), options);
  }

  /**
   * Replaces a key's value by what `change` makes of it, and loses no concurrent update. After a
   * conflict `change` runs again, so it should have no side effects. Resolves with the new value when
   * `set` would resolve. The topic needs `key.index`.
   * @throws what `change` throws
   * @throws MillraceError `INVALID_RECORD`, `ABORTED`, and what `KeyLog.append` throws; `VERSION_LOST` if
   *   the table holds a value whose record the topic has deleted. Under `compact,delete` the row has expired, and counts as missing
   * @example
   * ```ts
   * const counters = client.table<number>("counters");
   * await counters.update("visits", (count = 0) => count + 1);
   * ```
   */
  async update(
    key: KeyIn,
    change: (value: ValueOut | undefined) => ValueIn | Promise<ValueIn>,
    options: TableWaitOptions = {},
  ): Promise<ValueIn> {
    demandGuarantees(options);
    const { signal } = readOptions(options, waitOptions, writeHints);
    readArgument(change, "change", changeRule);
    this.#assertRunning();
    const codec = typedCodec(this.#parts, key);
    const sentWith = this.#reader;
    const log = new KeyLog<ValueIn | null, TypedRecord<KeyOut, ValueOut | null>>(
      this.#keyLogs,
      codec,
    );
    const row = {
      id: this.#idOf(key),
      log,
      signal,
      withReader: this.#withReader.bind(this),
      expiresRows: () => expiresRows(this.#cluster, this.name, signal),
    };
    const { value, version } = await this.#writer.update<ValueOut>(row.id, {
      log,
      latest: () => latestOfRow(row),
      plainBytesMax: () =>
        this.#cluster.metadata.cachedTopic(this.name)?.maxMessageBytes ?? Number.POSITIVE_INFINITY,
      // A key's own append cannot be compressed.
      appendCompressed: (value, expect) =>
        this.#transaction((tx) => tx.append(log, { value }, { expect }), {
          compression: "gzip",
          signal,
        }),
      change: async (old) => this.#present(await this.#shutdown.callbacks.call(() => change(old))),
      signal,
    });
    const offset = version === undefined ? undefined : (parseVersion(version)?.offset ?? -1);
    const count = this.#cluster.metadata.cachedTopic(this.name)?.partitions.length;
    const applied = this.#withReader((reader) =>
      reader === sentWith && count !== undefined && offset !== undefined
        ? reader.readBack(partitionForKey(codec.key, count), offset)
        : reader.catchUp(),
    );
    await whenRowIsCurrent(this.#runtime.clock, row, applied);
    return value;
  }

  /** Deletes a key by a tombstone, and resolves as `set` does. @throws MillraceError as `set` */
  async delete(key: KeyIn, options: TableWaitOptions = {}): Promise<void> {
    await this.#write(this.#recordOf(key, null), options);
    // A value in the key's former partition would return once compaction has removed the tombstone.
    for (const { partition, timestamp } of this.#reader.movedKeys.outdatedValues(this.#idOf(key))) {
      try {
        // With the value's own timestamp, this tombstone loses to a concurrent `set`.
        await this.#write(this.#recordOf(key, null, { partition, timestamp }), options);
      } catch (error) {
        if (!isMillraceError(error) || error.code !== "INVALID_TIMESTAMP") {
          throw error;
        }
        await this.#write(this.#recordOf(key, null, { partition }), options);
      }
    }
  }

  /**
   * Reports whether each partition is being read, as `Consumer.health` does. A table that an error
   * has stopped is stalled with that error.
   */
  health(): ConsumerHealth {
    const error = this.#stoppedBy;
    if (error === undefined || error.code === "CLOSED") {
      return this.#reader.health();
    }
    const { code, reason } = error;
    const stalledMs = Math.round(this.#runtime.clock.monotonicMs() - this.#stoppedAtMs);
    const stall = { state: "stalled", code, reason, stalledMs } as const;
    return { stalledMs, busyMs: 0, partitions: [{ topic: this.name, partition: null, ...stall }] };
  }

  /** Subscribes to one of `TableEvents`. Returns the unsubscribe function. */
  on<Name extends keyof TableEvents>(
    name: Name,
    listener: (event: TableEvents[Name]) => void,
  ): () => void {
    return this.#events.add(name, listener);
  }

  /** Sends the pending writes, stops reading and frees the entries. Idempotent. */
  async close(options: ReaderCloseOptions = {}): Promise<void> {
    const closing = this.#closing.begin(options);
    this.#isUnopened = false;
    this.#events.close();
    if (closing.loopTimeoutMs !== undefined) {
      await Promise.all([...this.#feeds].map((feed) => feed.close(closing)));
    }
    await Promise.all([
      this.#stop(new MillraceError("CLOSED", `the table ${this.name} is closed`)),
      this.#writer.close(closing),
    ]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #write(
    record: TypedProducerRecord<KeyIn, ValueIn | null>,
    options: TableWaitOptions,
  ): Promise<void> {
    demandGuarantees(options);
    const { signal } = readOptions(options, waitOptions, writeHints);
    this.#assertRunning();
    if (this.#keys !== undefined) {
      this.#idOf(record.key as KeyIn);
    }
    const sentWith = this.#reader;
    const { partition, offset } = await this.#writer.send(record, signal);
    // After a reload the offset may belong to a topic or a log that no longer exists.
    const applied = this.#withReader((reader) =>
      reader === sentWith ? reader.readBack(partition, offset) : reader.catchUp(),
    );
    await underSignal(applied, signal);
    // The write may have overtaken the check of the topic, and its row would not last.
    if (this.#stoppedBy?.code === "INVALID_CONFIG") {
      throw this.#stoppedBy;
    }
  }

  #catchUp(): Promise<void> {
    const covering = this.#reader.hasAskedForEnds ? undefined : this.#reader;
    // A load that has yet to ask for the end offsets covers this call.
    return this.#withReader((reader) =>
      reader === covering ? reader.checkPartitions() : reader.catchUp(),
    );
  }

  /** Runs a wait on the loaded reader, and again if a reload replaces that reader meanwhile. */
  async #withReader(wait: (reader: TableReader<KeyOut, ValueOut>) => Promise<void>): Promise<void> {
    let reader: TableReader<KeyOut, ValueOut>;
    do {
      reader = this.#reader;
      await reader.loaded;
      await wait(reader);
    } while (reader !== this.#reader);
  }

  /** Begins the first load again, if this error has ended it. */
  #reopenAfter(code: MillraceError["code"]): void {
    if (this.#isUnopened && this.#stoppedBy?.code === code) {
      this.#stoppedBy = undefined;
      this.#reader = this.#read();
    }
  }

  #read(): TableReader<KeyOut, ValueOut> {
    return this.#inContext(() => this.#createReader());
  }

  #createReader(): TableReader<KeyOut, ValueOut> {
    // The table closes this consumer itself, because handlers may use the table during a shutdown.
    const consumer = new Consumer({
      client: this.#cluster,
      topics: [this.name],
      ...(this.#keys && { keys: [...this.#keys.values()] }),
      // Every replica of a table must hold the same rows, whenever it reads them.
      onExpired: "deliver",
      from: "earliest",
      onOutOfRange: "earliest",
      onUnconfirmedEnd: this.#onUnconfirmedEnd,
    });
    consumer.on("topicDeleted", (error) => this.#events.tell("topicDeleted", error));
    return new TableReader(consumer, this.#runtime, {
      isReload: this.#content !== undefined,
      decode: (record) => decodeRow(record, this.#types, this.#onInvalid),
      checkTopic: () => demandLastingRows(this.#cluster, this.name),
      countPartitions: async () => {
        await this.#cluster.metadata.refresh([this.name]);
        return (await this.#cluster.metadata.topic(this.name)).partitions.length;
      },
      onLoaded: (content) => this.#replaceContent(content),
      onChange: (id, row) => this.#announce(id, row),
      onGap: (gap) => {
        // The earlier rows stay readable until the new ones are complete.
        void this.#reader.close();
        this.#reader = this.#read();
        if (gap !== undefined) {
          this.#events.tell("gap", gap);
        }
      },
      onError: (cause) => {
        const error = isMillraceError(cause)
          ? cause
          : new MillraceError("INVALID_RECORD", `${this.name}: ${reasonOf(cause)}`, { cause });
        this.#runtime.logger.error({ table: this.name, reason: error.message }, "a table stopped");
        void this.#stop(error);
      },
    });
  }

  #replaceContent(content: TableContent<KeyOut, ValueOut>): void {
    for (const [id, { key }] of this.#content?.rows ?? []) {
      if (!content.rows.has(id) && key !== undefined) {
        this.#announce(id, { key, value: undefined });
      }
    }
    for (const [id, row] of content.rows) {
      this.#announce(id, row);
    }
    this.#content = content;
    this.#isUnopened = false;
  }

  /** An invalid record ends the loops over changes, which would otherwise keep an outdated value. */
  #announce(id: string, row: Pick<Row<KeyOut, ValueOut>, "error" | "key" | "value">): void {
    const { error, key, value } = row;
    if (error !== undefined && !this.#hasWarned) {
      this.#hasWarned = true;
      const fields = { table: this.name, reason: error.message };
      this.#runtime.logger.error(fields, "a table has an invalid record");
    }
    for (const feed of this.#feeds) {
      if (error === undefined) {
        feed.add(id, { key, value });
      } else {
        feed.end(error);
      }
    }
  }

  #stop(reason: MillraceError): Promise<void> {
    if (this.#stoppedBy === undefined) {
      this.#stoppedBy = reason;
      this.#stoppedAtMs = this.#runtime.clock.monotonicMs();
    }
    this.#content = undefined;
    for (const feed of this.#feeds) {
      feed.end(reason.code === "CLOSED" ? undefined : reason);
    }
    return this.#reader.close();
  }

  #assertRunning(): void {
    if (this.#stoppedBy !== undefined) {
      throw this.#stoppedBy;
    }
  }

  #current(): TableContent<KeyOut, ValueOut> {
    this.#assertRunning();
    if (this.#content === undefined) {
      const message = `the table ${this.name} is still loading: await table.ready() first`;
      throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false });
    }
    return this.#content;
  }

  #allRows(): TableContent<KeyOut, ValueOut>["rows"] {
    const { errors, rows } = this.#current();
    const [error] = errors.values();
    if (error !== undefined) {
      throw error;
    }
    return rows;
  }

  #rowOf(key: KeyIn): Row<KeyOut, ValueOut> | undefined {
    const row = this.#current().rows.get(this.#idOf(key));
    if (row?.error !== undefined) {
      throw row.error;
    }
    return row;
  }

  get #parts(): TypedParts<KeyIn, KeyOut, ValueIn | null, ValueOut | null> {
    return { name: this.name, serdes: this.#types.serdes, ids: this.#ids };
  }

  #present(value: ValueIn): ValueIn {
    if (value === null || value === undefined) {
      throw this.#invalid(`a value cannot be ${String(value)}; delete() removes a key`);
    }
    return value;
  }

  /** @throws MillraceError `INVALID_RECORD` for a key that does not fit, or that the table leaves out */
  #idOf(key: KeyIn): string {
    const record = serialize(this.name, this.#types.serdes, this.#recordOf(key, null));
    const id = idOf(record.key as Uint8Array | string);
    if (this.#keys?.has(id) === false) {
      throw this.#invalid(
        "the table holds only the keys of its option keys, and this is another one",
      );
    }
    return id;
  }

  #recordOf(
    key: KeyIn,
    value: ValueIn | null,
    place?: { readonly partition: number; readonly timestamp?: number },
  ): TypedProducerRecord<KeyIn, ValueIn | null> {
    return { key, value, ...place } as TypedProducerRecord<KeyIn, ValueIn | null>;
  }

  #invalid(problem: string): MillraceError {
    const options = { fatal: false, retriable: false, details: { definite: true } };
    return new MillraceError("INVALID_RECORD", `${this.name}: ${problem}`, options);
  }
}

// One key of a topic as a log of its own: `client.key("accounts", "acct-17")`.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { AbortSource, demandGuarantees, linkSignals, readOptions } from "@millrace/client-core";
import type {
  AppendedRecord,
  AppendTarget,
  PreparedAppend,
  TransactionAppendOptions,
} from "@millrace/client-producer";
import { type OnInvalid, watchedOnInvalid } from "../typed/typed-consumer.js";
import type { ClientKeys } from "./client-keys.js";
import type { KeyCodec } from "./key-codec.js";
import {
  appendedList,
  appendHints,
  appendOptions,
  checkAppendId,
  checkedAfter,
  checkedExpect,
  checkedRange,
  type KeyAppended,
  type KeyAppendOptions,
  type KeyCallOptions,
  type KeyDecodingOptions,
  type KeyHistory,
  type KeyLatest,
  type KeyReadOptions,
  type KeyWatchOptions,
  latestOptions,
  optionsInTransaction,
  readKeyOptions,
  type Versioned,
  watchOptions,
} from "./key-options.js";
import { signsOf } from "./requests/key-reads.js";

/**
 * The records of one key, on a topic with `key.index`. Its reads and appends are linearizable: each
 * sees all that had finished before it began. The object holds no state, and needs no `close`.
 */
export class KeyLog<Value = Uint8Array | string | null, Record = ConsumerRecord>
  implements AppendTarget<Value>
{
  /** The topic's name. */
  readonly topic: string;
  readonly #keys: ClientKeys;
  readonly #codec: KeyCodec<Record>;

  /** @internal */
  constructor(keys: ClientKeys, codec: KeyCodec<Record>) {
    this.topic = codec.topic;
    this.#keys = keys;
    this.#codec = codec;
  }

  /**
   * Reads the key's committed records, and its version. It waits for a transaction that has written the key.
   * @throws MillraceError `VERSION_LOST` if the history does not have `after`, `HISTORY_TOO_LARGE`,
   *   `POLICY_VIOLATION` on a topic without `key.index`
   */
  async read(options: KeyReadOptions = {}): Promise<KeyHistory<Record>> {
    const given = readOptions(options, readKeyOptions, {}, this.#keys.warn);
    const range = checkedRange(given, this.#codec.key);
    const { reads } = this.#keys.requests();
    const history = await reads.history(this.#codec, range, given);
    let page = history;
    let { mayBeIncomplete } = page;
    let records = await this.#decodeAll(page.records, given.onInvalid);
    // The caller needs a record's version to ask for the earlier ones.
    while (records.length === 0 && page.hasEarlier === true && page.records[0] !== undefined) {
      page = await reads.history(this.#codec, { ...range, from: page.records[0].version }, given);
      mayBeIncomplete ||= page.mayBeIncomplete;
      records = await this.#decodeAll(page.records, given.onInvalid);
    }
    return {
      ...page,
      records,
      mayBeIncomplete,
      version: history.version,
      hasMore: history.hasMore,
    };
  }

  /**
   * Reads the key's last committed record, and its version. With `onInvalid`, that is the last record that fits.
   * @throws MillraceError `POLICY_VIOLATION` on a topic without `key.index`
   */
  async latest(options: KeyCallOptions & KeyDecodingOptions = {}): Promise<KeyLatest<Record>> {
    const given = readOptions(options, latestOptions, {}, this.#keys.warn);
    const { reads } = this.#keys.requests();
    const newest = await reads.latest(this.#codec, given);
    let { mayBeIncomplete } = newest;
    let stored: Versioned<ConsumerRecord>[] = newest.records;
    let [record] = await this.#decodeAll(stored, given.onInvalid);
    while (stored[0] !== undefined && record === undefined) {
      const range = { isBackward: true, from: stored[0].version, count: 1 };
      const earlier = await reads.history(this.#codec, range, given);
      mayBeIncomplete ||= earlier.mayBeIncomplete;
      stored = earlier.records;
      [record] = await this.#decodeAll(stored, given.onInvalid);
    }
    const { version } = newest;
    return { record, version, ...(mayBeIncomplete && { mayBeIncomplete }), ...signsOf(newest) };
  }

  /**
   * Stores the records together if the key still has the expected version, and resolves when all
   * in-sync replicas have them. After a lost response it asks again, and stores nothing twice.
   * Do not change a value's bytes until the call has settled.
   * @throws MillraceError `VERSION_CONFLICT` if the key has another version. For any error,
   *   `isDefinite(error)` is true when nothing was stored.
   * @example
   * ```ts
   * const account = client.key("accounts", "acct-17");
   * const { version } = await account.read();
   * await account.append([{ value: "withdrawn 40" }], { expect: version });
   * ```
   */
  async append(
    records: AppendedRecord<Value> | readonly AppendedRecord<Value>[],
    options: KeyAppendOptions,
  ): Promise<KeyAppended> {
    const codec = this.#codec;
    demandGuarantees(options, { expect: options?.expect });
    const {
      appendId,
      expect: given,
      signal,
      timeoutMs,
    } = readOptions(options ?? {}, appendOptions, appendHints, this.#keys.warn);
    const expect = checkedExpect(given, codec.key);
    checkAppendId(appendId);
    const encoded = appendedList(records).map(codec.encode);
    const { appends } = this.#keys.requests();
    const send = async (): Promise<KeyAppended> => {
      const stamped = encoded.map((record) => codec.ids.stamp(record));
      return await appends.append(codec, stamped, {
        appendId,
        expect,
        signal,
        timeoutMs,
      });
    };
    return await this.#keys.finishBeforeClose(codec.ids.whenKnown(send, signal));
  }

  /**
   * Iterates over the key's committed records, and then waits for new ones. The loop continues through
   * failovers, and ends with its signal or its client.
   * @throws MillraceError `VERSION_LOST` if records were lost or deleted before the loop got them
   */
  watch(options: KeyWatchOptions = {}): AsyncGenerator<Versioned<Record>, void, undefined> {
    const { after, onInvalid, signal } = readOptions(options, watchOptions, {}, this.#keys.warn);
    const ended = new AbortSource();
    const loop = this.#watch(checkedAfter(after, this.#codec.key), onInvalid, [
      signal,
      ended.signal,
    ]);
    const end = loop.return.bind(loop);
    // A generator would wait for its next record before it returns.
    loop.return = (value) => {
      ended.abort("the loop has ended");
      return end(value);
    };
    return loop;
  }

  /** @internal A transaction's `append` calls it. */
  prepareAppend(records: unknown, options: TransactionAppendOptions | undefined): PreparedAppend {
    const { encode, ids, key } = this.#codec;
    const checked = optionsInTransaction(options, key, this.#keys.warn);
    const encoded = appendedList(records).map(encode);
    return ids.areKnown
      ? { ...checked, records: encoded.map((record) => ids.stamp(record)) }
      : {
          ...checked,
          records: encoded,
          stamp: (record) => ids.whenKnown(async () => ids.stamp(record)),
        };
  }

  async *#watch(
    after: string,
    onInvalid: OnInvalid,
    signals: KeyWatchOptions["signal"][],
  ): AsyncGenerator<Versioned<Record>, void, undefined> {
    const { watches } = this.#keys.requests();
    const loop = this.#keys.beginWatch();
    const { signal, unlink } = linkSignals([...signals, loop.signal]);
    const asBody: OnInvalid =
      typeof onInvalid === "function"
        ? async (record, issues) => {
            loop.beginBody();
            await onInvalid(record, issues);
            loop.endBody();
          }
        : onInvalid;
    try {
      for await (const records of watches.follow(this.#codec, after, signal)) {
        for (const record of records) {
          const decoded = signal.aborted ? undefined : await this.#decode(record, asBody);
          if (decoded !== undefined && !loop.signal.aborted) {
            loop.beginBody();
            yield decoded;
            loop.endBody();
          }
        }
        if (signal.aborted) {
          break;
        }
      }
    } finally {
      loop.endBody();
      unlink();
    }
    await loop.confirmEnd(signals);
  }

  /** A shutdown waits for it, because `onInvalid` may need the client. */
  #decodeAll(
    records: Versioned<ConsumerRecord>[],
    onInvalid: OnInvalid,
  ): Versioned<Record>[] | Promise<Versioned<Record>[]> {
    return this.#keys.asCallback(async () => {
      const all: Versioned<Record>[] = [];
      for (const record of records) {
        const result = this.#decode(record, onInvalid);
        const decoded = result instanceof Promise ? await result : result;
        if (decoded !== undefined) {
          all.push(decoded);
        }
      }
      return all;
    });
  }

  #decode(
    record: Versioned<ConsumerRecord>,
    onInvalid: OnInvalid,
  ): Versioned<Record> | Promise<Versioned<Record> | undefined> {
    const { decode } = this.#codec;
    if (decode === undefined) {
      return record as unknown as Versioned<Record>;
    }
    return decode(record, watchedOnInvalid(onInvalid, this.#keys.runtime)).then((typed) =>
      typed === undefined
        ? undefined
        : Object.defineProperty(
            Object.assign(typed as Record & object, { version: record.version }),
            "appendId",
            { get: () => record.appendId },
          ),
    );
  }
}

// Buffers the records that a transaction's callback or a handler sends, until it returns.

import {
  demandGuarantees,
  mayBeUsersOwn,
  TRANSACTION_SEND,
  type Warn,
  warnerOf,
} from "@millrace/client-core";
import { ANY_VERSION, keyLimits, MillraceError, RecordBatchBuilder } from "@millrace/protocol";
import { type ClientRuntime, type Clock, createTextEncoder } from "@millrace/runtime";
import { argumentError } from "../batches/delivery-errors.js";
import { copyOf, snapshotOf, withCopiedBytes } from "../intake/copied-bytes.js";
import {
  asReplacement,
  type GuardedWrite,
  type TakenRecord,
  takeGuarded,
  takeRecord,
} from "../intake/taken-record.js";
import type { ProducerRecord } from "../producer-record.js";
import { nameOfKey, type PreparedAppend, prepareAppend, WrittenKeys } from "./key-appends.js";

/** The maximum buffered bytes of one callback or handler. */
const BYTES_MAX = 16 * 1024 * 1024;

const encoder = createTextEncoder();

/**
 * As bytes, a text counts as what it takes. As a text it would count as the most that it could
 * take.
 */
const asBytes = (taken: TakenRecord): TakenRecord =>
  withCopiedBytes(taken, (content) =>
    typeof content === "string" ? encoder.encode(content) : copyOf(content),
  );

const nameOf = ({ recordId = "", topic }: TakenRecord): string => `${topic} ${recordId}`;

type Records = ProducerRecord | readonly ProducerRecord[];

/** Wraps each `send`, as tracing does. It passes the final records on, now or later. */
export type AroundSend = (
  record: ProducerRecord,
  send: (records: Records) => Promise<object>,
  isDeadLetter?: boolean,
) => Promise<unknown>;

export class HeldRecords {
  #records: TakenRecord[] = [];
  readonly #aroundSend: AroundSend | undefined;
  readonly #wrapping: Promise<unknown>[] = [];
  /** What the wrapper has passed on in place of each record. */
  #wrapped: Map<TakenRecord, readonly TakenRecord[]> | undefined;
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #warn: Warn;
  /** The names of the cancelled records that no delayed record has followed yet. */
  readonly #cancelled = new Set<string>();
  #bytes = 0;
  #appendCount = 0;
  /** The keys of the first `count` records. Only appends need them. */
  #written: { readonly keys: WrittenKeys; count: number } | undefined;
  #isOver = false;

  constructor({ clock, logger }: Pick<ClientRuntime, "clock" | "logger">, aroundSend?: AroundSend) {
    this.#aroundSend = aroundSend;
    this.#clock = clock;
    this.#warn = warnerOf(logger);
    (this.send as { [TRANSACTION_SEND]?: true })[TRANSACTION_SEND] = true;
  }

  get records(): TakenRecord[] {
    return this.#records;
  }

  /** Whether a leader has to check a version or an id, which may well fail. */
  get hasAppends(): boolean {
    return this.#appendCount > 0;
  }

  /** By estimate. */
  get bytes(): number {
    return this.#bytes;
  }

  /** A function of its own, so that users may take it out of its object. */
  readonly send = (input: ProducerRecord, options?: unknown): void => {
    this.#demandOpen("send");
    const write = { send: this.send, nowMs: this.#clock.nowMs(), warn: this.#warn };
    // `records.forEach(send)` passes an index here.
    if (typeof options === "object" && options !== null) {
      demandGuarantees(options, write);
      this.#refuseOptions(options);
    }
    this.#add(input, asBytes(takeGuarded(input, write)), write);
  };

  #refuseOptions(options: object): void {
    for (const [name] of Object.entries(options).filter(([, value]) => value !== undefined)) {
      const problem = `${name}: a transaction's send has no options; write a record's fields in the record, as in send({ topic, value, delayMs })`;
      // Code that also serves a producer may pass these, and loses nothing without them.
      if (name !== "signal" && !mayBeUsersOwn(name)) {
        throw argumentError(problem);
      }
      this.#warn(problem);
    }
  }

  readonly append = (key: unknown, given: unknown, options: unknown): void => {
    this.#demandOpen("append");
    const { appendId, expect, records, stamp } = prepareAppend(key, given, options);
    const write = { send: this.send, expect, nowMs: this.#clock.nowMs(), warn: this.#warn };
    demandGuarantees(options, write);
    // All records are checked first, so a callback that catches the error commits none of them.
    const taken = records.map((record, index) => ({
      ...asBytes(takeGuarded(record, write, index)),
      expect: index === 0 ? expect : undefined,
      appendId: index === records.length - 1 ? appendId : undefined,
    }));
    this.#demandRoom(
      taken.reduce((sum, record) => sum + RecordBatchBuilder.estimateBytes(record), 0),
    );
    this.#admitAppend(taken[0] as TakenRecord, appendId);
    for (const [index, record] of records.entries()) {
      this.#add(record, taken[index] as TakenRecord, write, stamp);
    }
  };

  #admitAppend(first: TakenRecord, appendId: string | undefined): void {
    if (this.#appendCount >= keyLimits.entriesPerRequest) {
      throw argumentError(`append: a transaction takes ${keyLimits.entriesPerRequest} appends`);
    }
    if (this.#records.length > 0 && this.#hasWritten(first)) {
      if (first.expect !== ANY_VERSION) {
        throw argumentError(
          'append: this transaction has already written the key, so the expected version is outdated; pass all its records in one append, or expect "any" in the later one',
        );
      }
      const isSame = (each: TakenRecord): boolean =>
        each.appendId === appendId && nameOfKey(each) === nameOfKey(first);
      if (appendId !== undefined && this.#records.some(isSame)) {
        throw argumentError(
          "appendId: this transaction has already used the id for this key; pass all its records in one append",
        );
      }
    }
    this.#appendCount += 1;
  }

  #add(
    input: ProducerRecord,
    taken: TakenRecord,
    write: GuardedWrite,
    stamp?: PreparedAppend["stamp"],
  ): void {
    const followsCancel = taken.schedule !== undefined && this.#cancelled.delete(nameOf(taken));
    const inPlace = (record: TakenRecord): TakenRecord =>
      followsCancel ? asBytes(asReplacement(record, "follow cancel")) : record;
    // The record is checked and has its place in the order, whatever the wrapper does.
    const held = this.#hold(inPlace(taken));
    if (this.#aroundSend === undefined && stamp === undefined) {
      return;
    }
    const replace = async (records: Records): Promise<object> => {
      const { appendId, expect } = taken;
      const finals = [records]
        .flat()
        .map((each) => inPlace({ ...asBytes(takeGuarded(each, write)), expect, appendId }));
      this.#wrapped ??= new Map();
      this.#wrapped.set(held, finals);
      return {};
    };
    const wrap = (record: ProducerRecord): Promise<unknown> =>
      this.#aroundSend?.(record, replace) ?? replace(record);
    const wrapping = stamp?.(snapshotOf(input)).then(wrap) ?? wrap(snapshotOf(input));
    // `whenWrapped` reports the failure, unless the callback throws first.
    wrapping.catch(() => undefined);
    this.#wrapping.push(wrapping);
  }

  readonly cancel = (name: { readonly topic: string; readonly recordId: string }): void => {
    this.#demandOpen("cancel");
    const { recordId, topic } = Object(name);
    if (typeof recordId !== "string") {
      throw argumentError("cancel: expected { topic, recordId } of a delayed record");
    }
    const taken = takeRecord({ topic, recordId, value: null }, this.#clock.nowMs(), this.#warn);
    this.#hold({ ...asBytes(taken), schedule: { isDelay: true, timeMs: 0, effect: "cancel" } });
    this.#cancelled.add(nameOf(taken));
  };

  #hasWritten(record: TakenRecord): boolean {
    this.#written ??= { keys: new WrittenKeys(), count: 0 };
    this.#written.keys.admit(this.#records.slice(this.#written.count));
    this.#written.count = this.#records.length;
    return this.#written.keys.has(record);
  }

  #demandOpen(method: string): void {
    if (this.#isOver) {
      throw argumentError(
        `${method} was called after its callback had ended: await all work inside the callback`,
      );
    }
  }

  #hold(record: TakenRecord): TakenRecord {
    const bytes = RecordBatchBuilder.estimateBytes(record);
    this.#demandRoom(bytes);
    this.#bytes += bytes;
    this.#records.push(record);
    return record;
  }

  #demandRoom(bytes: number): void {
    if (this.#bytes + bytes > BYTES_MAX) {
      throw new MillraceError("BUFFER_FULL", "a transaction holds 16 MiB of records at most", {
        retriable: false,
        details: { definite: true },
      });
    }
  }

  /** Resolves when `records` has what the wrapper has passed on. @throws what the wrapper throws */
  async whenWrapped(): Promise<void> {
    if (this.#wrapping.length > 0) {
      await Promise.all(this.#wrapping.splice(0));
      this.#records = this.#records.flatMap((record) => this.#wrapped?.get(record) ?? record);
      this.#wrapped = undefined;
    }
  }

  /** Marks that the callback has returned or thrown. */
  end(): void {
    this.#isOver = true;
  }
}

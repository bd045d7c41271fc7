// Stores a table's sets, deletes and updates, those of one row in the order of their calls.

import { Closing, watchCallback } from "@millrace/client-core";
import type { CloseOptions, Producer, RecordMetadata } from "@millrace/client-producer";
import { withCopiedBytes } from "@millrace/client-producer";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { TypedParts } from "../typed/typed-key.js";
import { TypedProducer } from "../typed/typed-producer.js";
import { serialize, type TypedProducerRecord } from "../typed/typed-record.js";
import { RowOrder } from "./row-order.js";
import { idOf } from "./rows.js";
import { type RowUpdate, type UpdatedRow, updateRow } from "./update-row.js";

/** A deadlock gets only this warning, because it looks like a slow function that does not await its write. */
const CALLBACK = {
  name: "the function of table.update",
  consequence: "later writes of its key wait, for ever if the function awaits one of them",
};

export class RowWriter<Key, Value> {
  readonly #parts: TypedParts<Key, unknown, Value | null, unknown>;
  readonly #runtime: ClientRuntime;
  readonly #createProducer: () => Producer;
  readonly #order: RowOrder;
  #producer: TypedProducer<Key, Value | null> | undefined;

  constructor(
    parts: TypedParts<Key, unknown, Value | null, unknown>,
    runtime: ClientRuntime,
    createProducer: () => Producer,
  ) {
    this.#parts = parts;
    this.#runtime = runtime;
    this.#order = new RowOrder(runtime);
    this.#createProducer = createProducer;
  }

  /** The record is encoded at once, so a later change of its value does not reach it. */
  send(
    record: TypedProducerRecord<Key, Value | null>,
    signal: AbortSignalLike | undefined,
  ): Promise<RecordMetadata> {
    const { ids, name, serdes } = this.#parts;
    this.#producer ??= new TypedProducer(name, serdes, this.#createProducer(), ids);
    const { untyped: producer } = this.#producer;
    const serialized = serialize(name, serdes, record);
    const id = idOf(serialized.key as Uint8Array | string);
    const encoded = this.#order.isHeld(id) ? withCopiedBytes(serialized) : serialized;
    const run = (): Promise<RecordMetadata> =>
      ids.whenKnown(() => producer.send(ids.stamp(encoded), { signal }), signal);
    return this.#order.run(id, { isUpdate: false, signal, run });
  }

  update<Out>(id: string, update: RowUpdate<Value, Out>): Promise<UpdatedRow<Value>> {
    const run = (): Promise<UpdatedRow<Value>> =>
      updateRow<Value, Out>(this.#runtime, {
        ...update,
        change: (value) => watchCallback(update.change(value), this.#runtime, CALLBACK),
      });
    return this.#order.run(id, { isUpdate: true, signal: update.signal, run });
  }

  /** Calls that still wait for an update after `timeoutMs` fail with `CLOSED`. */
  async close(options: CloseOptions): Promise<void> {
    if (!this.#order.hasUnsent) {
      return await this.#producer?.close(options);
    }
    const closing = new Closing(this.#runtime.clock, "writer").begin(options);
    await closing.wait(this.#order.ended());
    const message = `the table ${this.#parts.name} has closed before an earlier update of the key had ended`;
    this.#order.failWaiting(new MillraceError("CLOSED", message));
    await this.#producer?.close(closing);
  }
}

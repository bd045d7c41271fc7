// A record of a key's history. It has a version and an append id, and hides the headers that `append` has added.

import { ConsumerRecord } from "@millrace/client-consumer";
import type { KeyEvent } from "@millrace/client-core";
import type { RecordHeader } from "@millrace/protocol";
import { APPEND_ID_HEADER, isAppendHeader, ownsAppendId } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";

const decoder = createTextDecoder();

export class KeyRecord extends ConsumerRecord {
  readonly version: string;
  readonly #batch: KeyEvent["batch"];

  constructor(
    source: Pick<ConsumerRecord, "partition" | "topic">,
    { batch, record, version }: KeyEvent,
  ) {
    super(source, record);
    this.version = version;
    this.#batch = batch;
  }

  get appendId(): string | undefined {
    const headers = super.headers;
    const id = headers.findLast(({ key }) => key === APPEND_ID_HEADER)?.value;
    return id && ownsAppendId(headers, this.#batch) ? decoder.decode(id) : undefined;
  }

  override get headers(): readonly RecordHeader[] {
    return super.headers.filter((header) => !isAppendHeader(header));
  }

  override copy(): ConsumerRecord & Pick<KeyRecord, "appendId" | "version"> {
    const kept = { appendId: { value: this.appendId }, version: { value: this.version } };
    return Object.defineProperties(super.copy(), kept) as ReturnType<KeyRecord["copy"]>;
  }

  override toJSON(): object {
    return { ...super.toJSON(), version: this.version };
  }
}

// A record of a key's history. It has a version, and hides the headers that `append` has added.

import { ConsumerRecord } from "@millrace/client-consumer";
import type { KeyEvent } from "@millrace/client-core/internal";
import type { RecordHeader } from "@millrace/protocol";
import { isAppendHeader } from "@millrace/protocol/internal";

export class KeyRecord extends ConsumerRecord {
  readonly version: string;

  constructor(source: Pick<ConsumerRecord, "partition" | "topic">, { record, version }: KeyEvent) {
    super(source, record);
    this.version = version;
  }

  override get headers(): readonly RecordHeader[] {
    return super.headers.filter((header) => !isAppendHeader(header));
  }

  override toJSON(): object {
    return { ...super.toJSON(), version: this.version };
  }
}

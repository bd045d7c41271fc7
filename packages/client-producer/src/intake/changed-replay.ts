// A replay for one group is hidden from other readers only while its seal fits its key and value.

import type { Warn } from "@millrace/client-core";
import type { RecordInput } from "@millrace/protocol";
import { isSealed, REPLAY_SEAL_HEADER, replayGroupIn } from "@millrace/protocol";
import { createTextEncoder } from "@millrace/runtime";

const encoder = createTextEncoder();

const bytesOf = (content: Uint8Array | string | null = null): Uint8Array | null =>
  typeof content === "string" ? encoder.encode(content) : content;

export function warnOfChangedReplay(
  record: RecordInput & { readonly topic: string },
  warn: Warn,
): void {
  if (!record.headers?.some(({ key }) => key === REPLAY_SEAL_HEADER)) {
    return;
  }
  const { topic } = record;
  const headers = record.headers.map(({ key, value }) => ({ key, value: bytesOf(value) }));
  const group = replayGroupIn(headers, topic);
  const content = { headers, key: bytesOf(record.key), value: bytesOf(record.value) };
  if (group !== undefined && !isSealed(content)) {
    warn(
      `a replay to ${topic} for the group ${group} has a changed key or value, so other groups skip it, but reads by key, tables and consumers without a group get it as a new record`,
      "sending it",
    );
  }
}

// An idle task writes watermarks only while another task needs them. Each reader of a `keyBy` topic
// therefore commits its `wakeAtMs` in the metadata of that topic's offset, and each process polls
// the group's offsets. A missing watermark can only delay a result, and never changes one.
//
//   streams:CHANGELOG_ID~WAKE_AT_MS...    `~` without digits: the reader has no timer

import { Admin } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import type { StreamsConfig } from "../streams-options.js";
import { idleIntervalMs } from "../task/event-time.js";
import type { Layout } from "../topology/layout.js";

const WAKE_TIME = /^(streams:[^:@~]*)~(\d*)/;

export function withWakeTime(metadata: string, wakeAtMs: number): string {
  const digits = Number.isSafeInteger(wakeAtMs) ? wakeAtMs : "";
  return metadata.replace(/^streams:[^:@]*/, `$&~${digits}`);
}

export const withoutWakeTime = (metadata: string): string => metadata.replace(WAKE_TIME, "$1");

/** A reader of an earlier release names no time, and always needs watermarks. */
function wakeTimeIn(metadata: string | null): number {
  const digits = WAKE_TIME.exec(metadata ?? "")?.[2] ?? "0";
  return digits === "" ? Number.POSITIVE_INFINITY : Number(digits);
}

/** Returns whether a reader of a `keyBy` topic will soon wait for the time of idle tasks. */
export async function isTimeWanted(
  client: ClusterClient,
  config: StreamsConfig,
  { writers }: Layout,
  signal: AbortSignalLike,
): Promise<boolean> {
  const offsets = await new Admin({ client }).listGroupOffsets(config.name, { signal });
  const soonMs = client.runtime.clock.nowMs() + 2 * idleIntervalMs(config.idleMs);
  return offsets.some(
    ({ metadata, topic }) => writers.has(topic) && wakeTimeIn(metadata) <= soonMs,
  );
}

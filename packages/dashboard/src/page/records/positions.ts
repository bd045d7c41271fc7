// Where to begin, in the words of the command line's `--from`, and the stretches of the partitions
// that this means.

import { admin, cluster, reason } from "../data/cluster.js";
import { isUtc } from "../data/format.js";
import { typedInteger } from "../data/typed-number.js";
import { typedMoment } from "../data/typed-time.js";
import type { Range, ReadFailure } from "./read-ranges.js";

export type From =
  | { readonly kind: "latest" | "earliest" | "live" }
  | { readonly kind: "offset"; readonly offset: number }
  | { readonly kind: "time"; readonly atMs: number }
  | { readonly kind: "invalid"; readonly error: string };

/**
 * Reads `latest`, `earliest`, `live`, `offset:1041`, or a time. An empty text means the latest.
 */
export function parseFrom(text: string): From {
  if (text === "" || text === "latest") {
    return { kind: "latest" };
  }
  // The field for a time or an offset has been emptied.
  if (text === "time" || text === "offset:") {
    return { kind: "earliest" };
  }
  if (text === "earliest" || text === "live") {
    return { kind: text };
  }
  if (text.startsWith("offset:")) {
    const offset = typedInteger(text.slice("offset:".length)) ?? -1;
    const error = "Expected an offset: a whole number such as 1041.";
    return offset < 0 ? { kind: "invalid", error } : { kind: "offset", offset };
  }
  return parseTime(text);
}

export function parseTime(text: string): From & { readonly kind: "time" | "invalid" } {
  try {
    return { kind: "time", atMs: typedMoment(text, isUtc.value) };
  } catch (error) {
    return { kind: "invalid", error: reason(error) };
  }
}

/** Returns a time in a form that means the same moment in every zone and on every day. Other texts stay. */
export const pinned = (text: string, position: From): string =>
  position.kind === "time" ? (new Date(position.atMs).toJSON() ?? text) : text;

export interface Ranges {
  readonly ranges: readonly Range[];
  /** The partitions whose offsets are unknown. */
  readonly failures: readonly ReadFailure[];
}

const OFFSETS_TIMEOUT_MS = 6_000;

export interface Stretch {
  readonly from: From;
  /** With "uncommitted", the ranges reach behind open transactions, for which their reader then waits. */
  readonly isolation?: "committed" | "uncommitted";
}

/** Asks each leader separately, so that a dead broker costs only its own partitions. */
export async function rangesOf(
  topic: string,
  partitions: readonly number[],
  stretch: Stretch,
): Promise<Ranges> {
  const metadata = await cluster().metadata.topic(topic);
  const byLeader = new Map<number | undefined, number[]>();
  for (const partition of partitions) {
    const leaderId = metadata.partitions[partition]?.leaderId;
    const led = byLeader.get(leaderId) ?? [];
    byLeader.set(leaderId, led);
    led.push(partition);
  }
  const failures: ReadFailure[] = [];
  const lists = await Promise.all(
    [...byLeader.values()].map((led) =>
      askLeader(topic, led, stretch).catch((error: unknown) => {
        failures.push(...led.map((partition) => ({ partition, reason: reason(error) })));
        return [];
      }),
    ),
  );
  return { ranges: lists.flat(), failures };
}

async function askLeader(
  topic: string,
  partitions: readonly number[],
  { from, isolation }: Stretch,
): Promise<readonly Range[]> {
  const ask = (at: Parameters<typeof admin.listOffsets>[1]) =>
    admin.listOffsets(topic, at, { isolation, partitions, timeoutMs: OFFSETS_TIMEOUT_MS });
  const askTime = (atMs: number) => ask({ timestamp: Math.max(0, Math.round(atMs)) });
  const [starts, ends, times] = await Promise.all([
    ask("earliest"),
    ask("latest"),
    from.kind === "time" ? askTime(from.atMs) : undefined,
  ]);
  return partitions.map((partition, index) => {
    const start = starts[index]?.offset ?? 0;
    const to = ends[index]?.offset ?? start;
    const wanted = from.kind === "offset" ? from.offset : (times?.[index]?.offset ?? (times && to));
    return { partition, from: Math.min(to, Math.max(start, wanted ?? start)), to };
  });
}

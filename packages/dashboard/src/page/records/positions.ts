// Where to begin, in the words of the command line's `--from`, and the stretches of the partitions that this means.

import { admin, cluster, reason } from "../data/cluster.js";
import type { Range, ReadFailure } from "./read-ranges.js";

export type From =
  | { readonly kind: "latest" | "earliest" | "live" }
  | { readonly kind: "offset"; readonly offset: number }
  | { readonly kind: "time"; readonly atMs: number };

const unitsMs = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** `latest`, `earliest`, `live`, `offset:1041`, `10m` (back from now), or a date. Anything else is the latest. */
export function parseFrom(text: string, nowMs = Date.now()): From {
  if (text === "earliest" || text === "live") {
    return { kind: text };
  }
  const offset = /^offset:(\d{1,15})$/.exec(text)?.[1];
  if (offset !== undefined) {
    return { kind: "offset", offset: Number(offset) };
  }
  const [, amount, unit] = /^(\d{1,9})([smhd])$/.exec(text) ?? [];
  if (amount !== undefined) {
    return { kind: "time", atMs: nowMs - Number(amount) * unitsMs[unit as keyof typeof unitsMs] };
  }
  const atMs = Date.parse(text);
  return Number.isNaN(atMs) ? { kind: "latest" } : { kind: "time", atMs };
}

export interface Ranges {
  readonly ranges: readonly Range[];
  /** The partitions whose offsets are unknown. */
  readonly failures: readonly ReadFailure[];
}

const OFFSETS_TIMEOUT_MS = 6_000;

/** Asks each leader separately, so that a dead broker costs only its own partitions. */
export async function rangesOf(
  topic: string,
  partitions: readonly number[],
  from: From,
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
      askLeader(topic, led, from).catch((error: unknown) => {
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
  from: From,
): Promise<readonly Range[]> {
  const ask = (at: Parameters<typeof admin.listOffsets>[1]) =>
    admin.listOffsets(topic, at, { partitions, timeoutMs: OFFSETS_TIMEOUT_MS });
  const [starts, ends, times] = await Promise.all([
    ask("earliest"),
    ask("latest"),
    from.kind === "time" ? ask({ timestamp: Math.max(0, Math.round(from.atMs)) }) : undefined,
  ]);
  return partitions.map((partition, index) => {
    const start = starts[index]?.offset ?? 0;
    const to = ends[index]?.offset ?? start;
    const wanted = from.kind === "offset" ? from.offset : (times?.[index]?.offset ?? (times && to));
    return { partition, from: Math.min(to, Math.max(start, wanted ?? start)), to };
  });
}

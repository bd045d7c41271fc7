// Finds what a chosen limit will delete soon although it is still needed: unfinished jobs, open dead
// letters, unread tombstones, and the offsets of idle groups. Each is reported once half of its time
// has passed.

import type { AbortSignalLike } from "@millrace/runtime";
import type { ConfigEntry } from "../topics/configs.js";
import { readableConfigs } from "./readable-config.js";
import type { WorkSources } from "./work-sources.js";

const OFFSETS_RETENTION = "offsets.retention.minutes";
const SHORTEST_RETENTION_MS = 60_000;
const OFFSETS_RETENTION_DEFAULT_MS = 7 * 24 * 3_600_000;

/** The age of each topic's oldest record that is still needed, in milliseconds. */
type Ages = ReadonlyMap<string, number>;

/** Returns the topics whose age is more than half of a `retention.ms` that does not wait for the reader. */
export function pastHalfOfRetention(
  sources: WorkSources,
  ages: Ages,
  { reader, signal }: { readonly reader: keyof typeof waitsFor; readonly signal: AbortSignalLike },
): Promise<string[]> {
  const limitOf: Limit["limitOf"] = ([retention]) =>
    Number(retention?.value) > 0 && !waitsFor[reader](retention?.source)
      ? Number(retention?.value)
      : undefined;
  return pastHalf(sources, ages, { keys: ["retention.ms"], limitOf, signal });
}

/** Returns the compacted topics whose age is more than half of a chosen `delete.retention.ms`. */
export function pastHalfOfDeleteRetention(
  sources: WorkSources,
  ages: Ages,
  signal: AbortSignalLike,
): Promise<string[]> {
  const keys = ["cleanup.policy", "delete.retention.ms"];
  const limitOf: Limit["limitOf"] = ([policy, retention]) =>
    policy?.value?.includes("compact") && !waitsFor.group(retention?.source)
      ? Number(retention?.value)
      : undefined;
  return pastHalf(sources, ages, { keys, limitOf, signal });
}

/** Whether a limit from this source waits for a reader. */
const waitsFor = {
  group: (source?: string): boolean => source === "default",
  letters: (source?: string): boolean => source !== "topic",
  "expiring queue": (): boolean => false,
};

interface Limit {
  readonly keys: readonly string[];
  /** Gets a topic's entries of the keys. Returns the limit in milliseconds, or undefined for none. */
  readonly limitOf: (entries: readonly (ConfigEntry | undefined)[]) => number | undefined;
  readonly signal: AbortSignalLike;
}

async function pastHalf(
  { admin }: WorkSources,
  ages: Ages,
  { keys, limitOf, signal }: Limit,
): Promise<string[]> {
  if (ages.size === 0) {
    return [];
  }
  const topics = [...ages.keys()].map((topic) => ({ topic }));
  // A user who may not see a topic's settings still gets the rest of the check.
  const configs = await readableConfigs(admin, topics, { keys, signal });
  return topics.flatMap(({ topic }, index) => {
    const entries = configs[index] ?? [];
    const limitMs = limitOf(keys.map((name) => entries.find(({ key }) => key === name)));
    return limitMs !== undefined && (ages.get(topic) ?? 0) > limitMs / 2 ? [topic] : [];
  });
}

/** The coming expiry of an idle group's offsets. */
export interface OffsetExpiry {
  /** The time until the offsets may expire; 0 if they may expire now. */
  readonly inMs: number;
  /** True if they expire by their age alone, whatever records the topics still have. */
  readonly isByAge: boolean;
}

interface GroupFacts {
  readonly commits: readonly { readonly committedAtMs: number }[];
  readonly isQueue: boolean;
  readonly lag: number;
  readonly memberCount: number;
}

/** Returns the expiry of a group's offsets if it is near. A queue's offsets never expire. */
export async function offsetExpiryOf(
  { admin }: WorkSources,
  { commits, isQueue, lag, memberCount }: GroupFacts,
  { nowMs, signal }: { readonly nowMs: number; readonly signal: AbortSignalLike },
): Promise<{ readonly offsetExpiry?: OffsetExpiry }> {
  const idleMs = nowMs - commits.reduce((latest, each) => Math.max(latest, each.committedAtMs), 0);
  if (memberCount > 0 || isQueue || commits.length === 0 || idleMs <= SHORTEST_RETENTION_MS / 2) {
    return {};
  }
  // A user who may not see the cluster's settings is told of the default rule.
  const [config] = await admin
    .describeConfigs(["cluster"], { keys: [OFFSETS_RETENTION], signal })
    .catch(() => []);
  const entry = config?.ok
    ? config.entries.find(({ key }) => key === OFFSETS_RETENTION)
    : undefined;
  const isByAge = entry !== undefined && entry.source !== "default";
  const retentionMs = isByAge ? Number(entry.value) * 60_000 : OFFSETS_RETENTION_DEFAULT_MS;
  // By default, an offset without records behind it does not expire.
  return idleMs > retentionMs / 2 && (isByAge || lag > 0)
    ? { offsetExpiry: { inMs: Math.max(0, retentionMs - idleMs), isByAge } }
    : {};
}

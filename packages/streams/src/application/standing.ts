// Whether an application makes progress, and how far it is behind.

import { Admin, type GroupLag, verdictsOn, WorkWatch, waitText } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { ifExists, type ManifestTopic, unless } from "./manifest.js";

export interface Standing {
  /** `"retrying"`: an operator has failed, and its task waits for the next attempt. */
  readonly state: "running" | "retrying" | "stalled" | "stopped";
  /** The unprocessed records of each input; null if the input is deleted, hidden or has no leader. */
  readonly lags: Readonly<Record<string, number | null>>;
  /** Their sum; null if one is unknown. */
  readonly lag: number | null;
  /** Sentences that explain the state and the unknown lags. */
  readonly problems: readonly string[];
}

interface Facts {
  readonly topics: readonly ManifestTopic[];
  readonly offsets: readonly GroupLag[];
  readonly signal: AbortSignalLike | undefined;
}

/** A partition without a committed offset is read from its start. */
async function lagIn(
  admin: Admin,
  { name, partitions }: ManifestTopic,
  { offsets, signal }: Facts,
): Promise<number | null> {
  const rows = offsets.filter(({ topic }) => topic === name);
  const described =
    rows.length >= partitions
      ? { partitions: [] }
      : await unless(
          ["UNKNOWN_TOPIC_OR_PARTITION", "TOPIC_AUTHORIZATION_FAILED"],
          admin.describeTopic(name, { signal }),
        );
  const unread = described?.partitions.filter(
    (it) => !rows.some((row) => row.partition === it.partition),
  );
  if (!unread || unread.some((it) => it.highWatermark < 0) || rows.some((it) => it.isOffline)) {
    return null;
  }
  const lags = [
    ...rows.map(({ lag }) => lag),
    ...unread.map((it) => it.highWatermark - it.logStartOffset),
  ];
  return lags.reduce((sum, lag) => sum + lag, 0);
}

export async function standingOf(
  client: ClusterClient,
  name: string,
  facts: Facts,
): Promise<Standing> {
  const admin = new Admin({ client });
  const inputs = facts.topics.filter(({ role }) => role !== "changelog");
  const lags = await Promise.all(inputs.map((topic) => lagIn(admin, topic, facts)));
  const work = await ifExists(new WorkWatch(client).describe(name, facts));
  const trouble = verdictsOn(work?.partitions ?? []).find(
    ({ level, reason }) => reason === "retrying" || (level === "stalled" && reason !== "no-worker"),
  );
  const unknown = inputs.filter((_, index) => lags[index] === null).map((topic) => topic.name);
  const activity = trouble?.reason === "retrying" ? "retrying" : trouble ? "stalled" : "running";
  return {
    state: work?.memberCount ? activity : "stopped",
    lags: Object.fromEntries(inputs.map((topic, index) => [topic.name, lags[index] ?? null])),
    lag: unknown.length > 0 ? null : lags.reduce<number>((sum, lag) => sum + (lag ?? 0), 0),
    problems: [
      ...(trouble ? [waitText(name, trouble)] : []),
      ...unknown.map(
        (topic) =>
          `The lag in ${topic} is unknown: that input is deleted, has no leader, or is hidden from this user.`,
      ),
    ],
  };
}

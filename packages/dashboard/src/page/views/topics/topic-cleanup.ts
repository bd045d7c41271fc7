// Says what deletes a topic's records. The statistics have only its policy, so its settings are read too.

import type { ConfigEntry, TopicTraffic } from "millrace";
import { useRef } from "preact/hooks";
import { admin } from "../../data/cluster.js";
import { usePolling } from "../../data/polling.js";
import { readableConfigs } from "../../data/readable-configs.js";

/** The settings are read for this many of a list's first topics. */
const TOPICS_MAX = 100;

const limits = { "retention.ms": "age", "retention.bytes": "size" };

const limitsIn = (entries: readonly ConfigEntry[]): string[] =>
  Object.entries(limits).flatMap(([name, limit]) =>
    entries.some(({ key, value }) => key === name && Number(value) >= 0) ? limit : [],
  );

/** Returns a function that gives the text for a topic of the list. */
export function useCleanup(topics: readonly TopicTraffic[]): (topic: TopicTraffic) => string {
  const names = topics.slice(0, TOPICS_MAX).map(({ name }) => name);
  // The earlier texts stay while a filter changes the list.
  const known = useRef(new Map<string, string[] | undefined>()).current;
  const read = async (): Promise<void> => {
    const configs =
      names.length === 0
        ? []
        : await readableConfigs(
            admin,
            names.map((topic) => ({ topic })),
          );
    for (const [at, name] of names.entries()) {
      known.set(name, configs[at]?.length ? limitsIn(configs[at]) : undefined);
    }
  };
  usePolling(read, 30_000, names.toSorted());
  return ({ cleanupPolicy, name }) => {
    const causes = [
      ...(cleanupPolicy.includes("compact") ? ["key"] : []),
      ...(cleanupPolicy.includes("delete") ? (known.get(name) ?? ["retention"]) : []),
    ];
    // The policy is empty while no leader reports it.
    return causes.length > 0 ? `by ${causes.join(" and ")}` : cleanupPolicy && "never";
  };
}

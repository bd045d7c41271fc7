// A failed record is unfinished work, so a new dead-letter topic keeps its records at least as long
// as the topics that they come from.

import type { Admin, ConfigEntry } from "@millrace/client-admin";
import { readableConfigs } from "@millrace/client-admin";

/** The broker's own defaults. They stand in for the cluster's if the client may not read those. */
const builtIn = { "retention.ms": 7 * 24 * 3_600_000, "retention.bytes": Number.POSITIVE_INFINITY };
const UNLIMITED = Number.POSITIVE_INFINITY;

/** The value -1 means no limit. */
const amountOf = (entry: ConfigEntry | undefined): number =>
  Number(entry?.value) >= 0 ? Number(entry?.value) : UNLIMITED;

/**
 * Returns the retention settings that a new dead-letter topic needs. It has none of its own where
 * the cluster's default is enough. If the client may not read a source's settings, the letters stay
 * without a limit, because a guess could be too short.
 */
export async function letterRetention(
  admin: Admin,
  sources: readonly string[],
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<Record<string, number>> {
  if (sources.length === 0) {
    return {};
  }
  const entriesOf = async (
    resource: "cluster" | { topic: string },
  ): Promise<readonly ConfigEntry[]> => {
    const [entries = []] = await readableConfigs(admin, [resource], { timeoutMs });
    return entries;
  };
  const topics = await Promise.all(sources.map((topic) => entriesOf({ topic })));
  const retention: Record<string, number> = {};
  let defaults: readonly ConfigEntry[] | undefined;
  for (const [key, builtInAmount] of Object.entries(builtIn)) {
    const entries = topics.map((all) => all.find((entry) => entry.key === key));
    const own = entries.filter((entry) => entry === undefined || entry.source === "topic");
    if (own.length > 0) {
      defaults ??= await entriesOf("cluster");
      const inherited = defaults.find((entry) => entry.key === `log.${key}`);
      const needed = Math.max(...own.map(amountOf));
      if (needed > (inherited === undefined ? builtInAmount : amountOf(inherited))) {
        retention[key] = needed === UNLIMITED ? -1 : needed;
      }
    }
  }
  return retention;
}

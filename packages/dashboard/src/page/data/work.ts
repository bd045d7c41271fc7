// The checks on groups and dead letters, and the lag that this page has seen since it was opened.

import { type ShownProblem, summaryOf, type WorkReading, WorkWatch } from "@millrace/client-admin";
import type { ClusterTraffic } from "millrace";
import { cluster } from "./cluster.js";
import { lagHistory } from "./lag-history.js";
import { link } from "./router.js";
import { clusterWatch } from "./stats.js";

export { reasonForWaiting, verdictsOn, waitText } from "@millrace/client-admin";

/** One for each login. */
const watches = new WeakMap<object, WorkWatch>();

export function workWatch(): WorkWatch {
  const client = cluster();
  const watch = watches.get(client) ?? new WorkWatch(client);
  watches.set(client, watch);
  return watch;
}

export interface Work extends WorkReading {
  readonly traffic: ClusterTraffic;
  /** The problems with their pages, the worst first. */
  readonly links: readonly (ShownProblem & { readonly href: string })[];
}

function linkOf({ kind, name }: ShownProblem, { groups }: WorkReading): string {
  if (name === null) {
    return link([kind === "abandoned-groups" ? "groups" : "cluster"]);
  }
  if (kind === "dead-letters" || kind === "expiring-history" || kind === "exceeded-retention") {
    return link([kind === "dead-letters" ? kind : "topics", name]);
  }
  const group = groups.find(({ groupId }) => groupId === name);
  return link([group?.isQueue ? "queues" : "groups", name]);
}

export async function readWork(): Promise<Work> {
  const traffic = await clusterWatch.read({ include: ["groups", "topics"] });
  const reading = await workWatch().read(traffic);
  lagHistory.add(reading.groups, Date.now());
  const links = summaryOf(reading.problems, reading.groups).map((problem) => ({
    ...problem,
    href: linkOf(problem, reading),
  }));
  return { ...reading, links, traffic };
}

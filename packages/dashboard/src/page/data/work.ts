// The checks on groups and dead letters, and the lag that this page has seen since it was opened.

import {
  type GroupHealth,
  mapBounded,
  type ShownProblem,
  summaryOf,
  userGroups,
  type WorkReading,
  WorkWatch,
} from "@millrace/client-admin";
import type { ClusterTraffic } from "millrace";
import { admin, cluster } from "./cluster.js";
import { lagHistory } from "./lag-history.js";
import { link } from "./router.js";
import { clusterWatch } from "./stats.js";

export { type DescribedWork, reasonForWaiting, verdictsOn, waitText } from "@millrace/client-admin";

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
    return link([kind === "abandoned-groups" || kind === "lost-records" ? "groups" : "cluster"]);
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

/** It needs no right on the cluster. A group that could not be checked may read the topic too. */
export async function groupsOfTopic(
  topic: string,
): Promise<{ groups: GroupHealth[]; notes: string[] }> {
  const watch = workWatch();
  const [all, hidden] = await Promise.all([
    admin.listGroups().then((listed) => watch.groups(userGroups(listed))),
    watch.hidden("group"),
  ]);
  const readers = all.filter(({ failure, topics }) => topics.includes(topic) || failure !== null);
  const groups = await mapBounded(readers, async ({ hasHiddenTopics: _, ...group }) => {
    if (group.topics.length <= 1) {
      return group;
    }
    const rows = (await watch.describe(group.groupId)).partitions.filter(
      (row) => row.topic === topic,
    );
    const ages = rows.flatMap(({ lagMs }) => lagMs ?? []);
    return {
      ...group,
      lag: rows.reduce((sum, { lag }) => sum + lag, 0),
      deleted: rows.reduce((sum, { deleted = 0 }) => sum + deleted, 0),
      lagMs: ages.length === 0 ? null : Math.max(...ages),
    };
  });
  return { groups, notes: hidden.map(({ message }) => message) };
}

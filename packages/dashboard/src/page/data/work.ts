// The checks on groups and dead letters, and the lag that this page has seen since it was opened.

import { type WorkReading, WorkWatch } from "@millrace/client-admin/internal";
import { recordProbeOf } from "@millrace/client-consumer/internal";
import type { ClusterTraffic } from "millrace";
import { admin, cluster } from "./cluster.js";
import { lagHistory } from "./lag-history.js";
import { clusterWatch } from "./stats.js";

/** One for each login. */
const watches = new WeakMap<object, WorkWatch>();

export function workWatch(): WorkWatch {
  const client = cluster();
  const watch =
    watches.get(client) ??
    new WorkWatch({ admin, probe: recordProbeOf(client), clock: client.runtime.clock });
  watches.set(client, watch);
  return watch;
}

export interface Work extends WorkReading {
  readonly traffic: ClusterTraffic;
}

export async function readWork(): Promise<Work> {
  const traffic = await clusterWatch.read({ include: ["groups", "topics"] });
  const reading = await workWatch().read(traffic);
  lagHistory.add(reading.groups, Date.now());
  return { ...reading, traffic };
}

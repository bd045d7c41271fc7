// The events that fork a history, or must not, on simulated clusters.

import type { Simulation } from "@millrace/simulation";
import type { Site } from "../../harnesses/sim/site.js";

/** Restarts the site's only broker, which raises its leader epochs. */
export async function restart(simulation: Simulation, site: Site, times = 1): Promise<void> {
  for (let count = 0; count < times; count++) {
    site.host.hosts[0]?.crash({}, 1_000);
    await simulation.sleep(15_000);
  }
}

/** Promotes the mirror on `next`, and makes `old` follow it. */
export async function switchOver(old: Site, next: Site, mirror: string): Promise<void> {
  await next.admin.mirrors.promote(mirror);
  await old.admin.mirrors.reverse(mirror, { from: next.address });
  await old.caughtUp();
}

export const UNCLEAN = {
  partitions: 1,
  replicationFactor: 2,
  config: { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" },
};

/** Loses what `work` writes to an `UNCLEAN` topic. Returns the name of a running broker. */
export async function loseInElection(
  simulation: Simulation,
  { site, topic }: { readonly site: Site; readonly topic: string },
  work: (broker: string) => Promise<void>,
): Promise<string> {
  const replicas = (await site.admin.describeTopic(topic)).partitions[0]?.replicas ?? [];
  const { hosts } = site.host;
  const [leader, follower] = replicas.map((id) => hosts.find(({ node }) => node?.nodeId === id));
  const other = hosts.findIndex((host) => host !== leader && host !== follower);
  const broker = site.machines[other]?.name as string;
  follower?.crash({}, 120_000);
  await work(broker);
  leader?.crash({}, 3_600_000);
  await simulation.sleep(150_000);
  return broker;
}

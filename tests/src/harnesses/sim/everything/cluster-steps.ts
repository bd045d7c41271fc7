// The faults and administrative steps that affect a cluster's brokers.

import { METADATA_VERSION_MAX } from "@millrace/controller";
import { cutLink } from "../site.js";
import { checkHealth } from "./cluster-checks.js";
import { demand, difference } from "./guarantees.js";
import type { World } from "./world.js";

/** Restarts the old brokers one by one with the new release, and runs `cluster upgrade`. */
export async function upgrade({ checker, clusters }: World): Promise<void> {
  const { oldRelease } = clusters;
  const { site } = oldRelease;
  if (site === undefined) {
    return;
  }
  const { metadataVersion } = await site.admin.quorum.describe();
  demand("The cluster heals", metadataVersion < METADATA_VERSION_MAX, "an old broker is shut out");
  oldRelease.isReplaced = true;
  for (const host of site.host.hosts) {
    await site.until(() => host.isServing);
    const { node } = host;
    host.stop(0);
    await site.until(() => host.isServing && host.node !== node);
  }
  await checker.eventually(() => checkHealth(site));
  await site.admin.quorum.upgrade();
  oldRelease.site = undefined;
}

/** Drains a broker and takes that back, so that the balancer refills it during the next steps. */
export async function refillBroker({ clusters: { active }, simulation }: World): Promise<void> {
  const { brokers } = await active.admin.describeCluster();
  const nodeId = brokers[simulation.random.below(brokers.length)]?.nodeId ?? -1;
  await active.admin.drainBroker(nodeId);
  await simulation.sleep(2_000);
  await active.admin.drainBroker(nodeId, { isDraining: false });
}

/** One of several brokers loses its disk. */
export async function wipeDisk({ checker, clusters, simulation, storms }: World): Promise<void> {
  const site = clusters.both.find(({ machines }) => machines.length > 1);
  if (site !== undefined) {
    await checker.eventually(() => checkHealth(site));
    const node = 1 + simulation.random.below(site.machines.length);
    const fault = { kind: "wiped disk", atMs: 0, node, other: node, forMs: 500 } as const;
    await site.host.unleash([fault], ({ kind }) => storms.count(kind));
    await simulation.sleep(3_000);
    await checker.eventually(() => checkHealth(site));
  }
}

/**
 * A single broker returns from an old copy of its disk, and writes other records past its mirror's
 * end. The guarantees end there, so this step follows the checks of the applications.
 */
export async function setDiskBack(world: World): Promise<void> {
  const { clusters, simulation } = world;
  const { active, standby } = clusters;
  const [host, machine] = [active.host.hosts[0], active.machines[0]];
  const copy = machine?.disk.snapshot();
  await active.write("credits", ["a", "b"]);
  await world.awaitMirror();
  const original = await standby.read("credits");
  const heal = cutLink(simulation, active, standby);
  host?.crash({ powerLoss: true }, 100, () => copy && machine?.disk.restore(copy));
  await active.write("credits", ["c", "d", "e"]);
  heal();
  let found = "";
  await standby.until(async () => {
    const [mirror] = await standby.admin.mirrors.list();
    found = difference(await standby.read("credits"), original);
    return found !== "" || mirror?.problems.some(({ cause }) => cause === "diverged");
  });
  demand("A mirror equals its source", found === "", `the mirror joins two histories: ${found}`);
}

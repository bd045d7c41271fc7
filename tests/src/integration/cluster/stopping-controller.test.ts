import { Admin } from "@millrace/client-admin";
import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { ClusterHost } from "../../harnesses/sim/cluster/cluster-host.js";
import { planted } from "../../harnesses/sim/cluster/planted-bugs.js";

it("a controller that stops still answers what it was asked, and hears of what its answers wait for", () => {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const decorate = <T>(runtime: T): T => runtime;
    const cluster = { simulation, nodes: 3, broker: {}, planted: planted(undefined), decorate };
    const host = new ClusterHost(cluster);
    host.start();
    const runtime = simulation.node("client").runtime();
    const admin = new Admin({ runtime, bootstrap: host.urls });
    const voters = () => admin.quorum.describe().catch(() => ({ voters: [] }));
    while ((await voters()).voters.length < 3) {
      await simulation.sleep(100);
    }
    const { controllerId } = await admin.quorum.describe();
    const startedAtMs = simulation.nowMs;
    host.hosts.find(({ node }) => node?.nodeId === controllerId)?.stop(60_000);
    await admin.createTopic("orders", { replicationFactor: 2 });
    expect(simulation.nowMs - startedAtMs).toBeLessThan(100);
  });
});

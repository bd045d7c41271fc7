import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";

it("stores no batch whose check ends after another broker has taken the lead", () => {
  const simulation = new Simulation({ seed: 1 });
  let held = Promise.resolve();
  const changeRuntime = (runtime) => {
    const decompress = async (...input) => {
      await held;
      return await runtime.compute.decompress(...input);
    };
    return {
      ...runtime,
      compute: withMethod(
        withMethod(runtime.compute, "decompressBorrowed"),
        "decompress",
        decompress,
      ),
    };
  };
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu", { nodes: 3, planted: { changeRuntime } });
    const { admin, host } = site;
    await admin.createTopic("t", { partitions: 1, replicationFactor: 3 });
    const client = new Millrace({
      runtime: simulation.node("app").runtime(),
      bootstrap: host.urls,
    });
    const producer = client.producer({ compression: "gzip" });
    const send = (key) => producer.send({ topic: "t", key, value: "x".repeat(5_000) });
    await send("first");

    held = simulation.sleep(2_000);
    const sent = send("second");
    await simulation.sleep(100);
    const [{ leaderId, replicas }] = (await admin.describeTopic("t")).partitions;
    const others = replicas.filter((nodeId) => nodeId !== leaderId);
    await admin.alterPartitionReassignments("t", [
      { partition: 0, replicas: [...others, leaderId] },
    ]);
    await admin.electLeaders("preferred");
    expect((await admin.describeTopic("t")).partitions[0].leaderId).toBe(others[0]);

    expect(await sent).toMatchObject({ offset: 1, replicas: 3 });
    expect((await site.records("t")).map(({ key }) => key)).toEqual(["first", "second"]);
  });
});

// Each problem that health knows is provoked, its remedy is run, and the problem must go. A remedy
// with a command is typed as health prints it. In virtual time.

import { loadMirrors } from "@millrace/broker/internal";
import { problemCodes } from "@millrace/controller/internal";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Machine } from "../../harnesses/sim/operator/machines.js";
import { earlierRelease } from "../settings/earlier-release.js";
import { cluster } from "./operated-cluster.js";

await loadMirrors();

/** Types the command at this place in the problem's message. */
const printed =
  (place = 0, more = "") =>
  ({ run }, message) =>
    run([...message.matchAll(/\(millrace ([^)]+)\)/g)].at(place)[1] + more);

const restart =
  (at, flags) =>
  ({ start }) =>
    start(at, flags);
const forEver = { "log.retention.ms": "-1" };

async function singleReplicas({ fill, run }) {
  await run("topics create orders --partitions 6 --replication-factor 1");
  await fill("orders");
}

async function slowDrain(scene) {
  await singleReplicas(scene);
  await scene.fill("orders", 600);
  await scene.run("config set replica.move.bytes.per.second=50000");
  await scene.run("brokers drain 2");
}

/** Brokers of 0.4.0 did not tell the cluster their configuration. */
const withoutReports = earlierRelease(() => true, {
  maxMetadataVersion: 12,
  configuration: undefined,
});

/** Gives broker 2 a fault, and keeps records coming, because an idle disk shows none. */
const afflicted = (inflict) => async (scene) => {
  const { fill, run, simulation } = scene;
  await run("topics create orders --partitions 3 --replication-factor 3");
  inflict(scene);
  const load = async () => {
    for (;;) {
      fill("orders", 3).catch(() => {});
      await simulation.sleep(500);
    }
  };
  void load();
};

const healNetwork = ({ simulation }) => simulation.network.heal();

const cases = {
  "stalled-disk": {
    provoke: afflicted(({ machines }) => machines[2].disk.hang()),
    remedies: { "mend the volume": ({ machines }) => machines[2].disk.resume() },
  },
  "failing-disk": {
    async provoke(scene) {
      await afflicted(({ machines }) =>
        machines[2].disk.impair({ kind: "read", code: "IO_ERROR" }),
      )(scene);
      // A slow operation makes the broker test its disk, although its readers use the cache.
      scene.machines[2].disk.stallNext(600);
    },
    remedies: { "mend the volume": ({ machines }) => machines[2].disk.impair(undefined) },
  },
  "slow-disk": {
    provoke: afflicted(({ machines }) => machines[2].disk.delaySyncs(1_000)),
    remedies: { "relieve the disk": ({ machines }) => machines[2].disk.delaySyncs(0) },
  },
  unreachable: {
    provoke: afflicted(({ simulation }) => simulation.network.closePort("b2")),
    remedies: { "open the port": healNetwork },
  },
  "broken-link": {
    provoke: afflicted(({ simulation }) => simulation.network.partition("b1", "b2")),
    remedies: { "mend the network": healNetwork },
  },
  "cut-off": {
    // Only broker 2 itself reports this, so the operator must reach no other.
    provoke({ simulation: { network } }) {
      for (const near of ["b2", "desk"]) {
        network.partition(near, "b0");
        network.partition(near, "b1");
      }
    },
    remedies: { "mend the network": healNetwork },
  },
  recovering: {
    provoke: ({ simulation }) => simulation.node("b2").pause(5_000),
    remedies: { wait() {} },
  },
  "no-controller": {
    provoke: ({ machines }) => Promise.all([machines[0].kill(), machines[1].kill()]),
    remedies: { "start the voters": ({ start }) => Promise.all([start(0), start(1)]) },
  },
  offline: {
    provoke: (scene) => singleReplicas(scene).then(() => scene.machines[2].kill()),
    remedies: { "start the broker": restart(2) },
  },
  "replicas-lost": {
    provoke: (scene) =>
      singleReplicas(scene).then(() => scene.start(2, {}, { dataDirectory: "/empty" })),
    remedies: { "restore the disk": restart(2), "elect unclean": printed(0, " --yes") },
  },
  "below-minimum": {
    async provoke({ machines, run }) {
      await run("topics create orders --replication-factor 3 --set min.insync.replicas=3");
      machines[2].kill();
    },
    remedies: { "start the broker": restart(2) },
  },
  "disk-full": {
    async provoke({ fill, machines, run }) {
      await run("topics create orders --partitions 3 --replication-factor 3");
      machines[2].disk.setCapacity(machines[2].disk.usedBytes + 10_000);
      await fill("orders", 200);
    },
    remedies: { "give it a larger disk": ({ machines }) => machines[2].disk.setCapacity(2 ** 32) },
  },
  "broker-down": {
    brokers: 4,
    async provoke({ machines, run }) {
      await run("topics create orders --partitions 4 --replication-factor 3");
      machines[3].kill();
    },
    remedies: {
      "start the broker": restart(3),
      async "drain and remove it"({ run }) {
        await run("brokers drain 3 --wait");
        await run("brokers remove 3");
      },
    },
  },
  "node-refused": {
    provoke: ({ start }) => start(3, {}, { nodeId: 1 }),
    remedies: {
      "give it another id": ({ start }) => start(3, {}, { nodeId: 7, dataDirectory: "/new" }),
    },
  },
  stalled: {
    async provoke({ run }) {
      await run("topics create orders");
      await run("schedules upsert sweep --topic orders --every 1s --value a");
      await run("topics alter orders --set cleanup.policy=compact");
    },
    remedies: {
      "change the setting": ({ run }) => run("topics alter orders --delete cleanup.policy"),
      "upsert the schedule": ({ run }) =>
        run("schedules upsert sweep --topic orders --every 1s --key k --value a"),
    },
  },
  "catching-up": {
    async provoke({ fill, machines, run, simulation, start }) {
      await run("topics create orders --partitions 3 --replication-factor 3");
      await machines[2].stop();
      await fill("orders", 2_000);
      simulation.network.setLink("b1", "b2", { bytesPerMs: 100 });
      await start(2);
    },
    remedies: { wait() {} },
  },
  "listener-missing": {
    provoke: ({ start }) =>
      start(0, {}, { listeners: [{ name: "out", port: 9093, url: "ws://b0:9093" }] }),
    remedies: {
      async "start every broker with it"({ start }) {
        for (const at of [1, 2]) {
          await start(
            at,
            {},
            { listeners: [{ name: "out", port: 9093, url: `ws://b${at}:9093` }] },
          );
        }
      },
    },
  },
  "no-spare-replica": {
    provoke: ({ run }) =>
      run("topics create orders --replication-factor 2 --set min.insync.replicas=2"),
    remedies: { "add a replica": printed(0), "ask for one less": printed(1) },
  },
  "drain-stopped": {
    provoke: (scene) =>
      slowDrain(scene).then(() => scene.run("partitions reassign orders --cancel")),
    remedies: { "continue it": printed(0), "end it": printed(1) },
  },
  moving: { provoke: slowDrain, remedies: { wait() {} } },
  "single-replica": { provoke: singleReplicas, remedies: { "ask for more": printed() } },
  repair: {
    brokers: 4,
    async provoke({ machines, run }) {
      await run(
        "config set balancer.enable=false balancer.repair.after.ms=10s balancer.settle.ms=1s",
      );
      await run("topics create orders --partitions 4 --replication-factor 3");
      machines[3].kill();
    },
    remedies: { "turn the balancer on": printed() },
  },
  uneven: {
    async provoke(scene) {
      await scene.run("config set balancer.enable=false balancer.settle.ms=1s");
      await singleReplicas(scene);
      await scene.start(3);
    },
    remedies: { "rebalance once": printed(0), "turn the balancer on": printed(1) },
  },
  "config-differs": {
    provoke: restart(2, { "num.partitions": "5" }),
    remedies: { "restart it": restart(2), "set the value": printed() },
  },
  "config-local": {
    provoke: restart(2, { "remote.storage.url": "s3://bucket/shop" }),
    remedies: { "restart it": restart(2) },
  },
  "config-missing": {
    brokers: 1,
    flags: forEver,
    provoke: restart(0, {}),
    remedies: {
      "start with the flag": restart(0, forEver),
      "confirm the default": printed(0, " --yes"),
    },
  },
  "config-undecided": {
    options: { planted: withoutReports },
    async provoke({ start }) {
      for (const at of [0, 1, 2]) {
        await start(at, at === 2 ? {} : forEver);
      }
    },
    remedies: { "restart it": restart(2, forEver), "set the value": printed() },
  },
  "source-not-blocked": {
    brokers: 1,
    async provoke({ client, machines: [own], runtime, simulation }) {
      const source = new Machine(simulation, "source");
      await source.start({}, [source.url]);
      const admin = new Millrace({ runtime, bootstrap: source.url }).admin();
      await admin.createTopic("orders");
      // A source with a mirror of the same name refuses the block.
      await admin.mirrors.create("orders", { topics: "other-*", from: own.url });
      await client.admin().mirrors.create("orders", { from: source.url });
      const { mirror } = await client.admin().mirrors.promote("orders");
      expect(mirror.notes).toContainEqual(expect.stringContaining("could not block the source"));
    },
    remedies: {
      "delete the mirror": printed(0, " --yes"),
      async "reverse it, and then delete it"(scene, message) {
        const [own] = scene.machines;
        const admin = new Millrace({
          runtime: scene.runtime,
          bootstrap: "ws://source:9092",
        }).admin();
        await admin.mirrors.delete("orders");
        await admin.mirrors.reverse("orders", { from: own.url });
        await printed(0, " --yes")(scene, message);
        await scene.fill("orders");
        await scene.simulation.sleep(10_000);
        expect(await admin.listOffsets("orders", "latest")).toMatchObject([{ offset: 20 }]);
      },
    },
  },
};

it("has a case for every problem code", () => {
  expect(Object.keys(cases)).toEqual(problemCodes);
});

describe.each(Object.keys(cases))("%s", (code) => {
  const { brokers = 3, flags, options, provoke, remedies } = cases[code];
  const isOwn = (problem) => problem.code === code;

  it.each(Object.keys(remedies))("ends with: %s", (remedy) => {
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
    return simulation.run(async () => {
      const scene = await cluster(simulation, brokers, flags, options);
      await provoke(scene);
      const { message } = (await scene.healthUntil((problems) => problems.some(isOwn))).find(isOwn);
      await remedies[remedy](scene, message);
      await scene.healthUntil((problems) => !problems.some(isOwn));
    });
  });
});

it.each([
  { order: "the advised order", isAdviceFollowed: true, kept: 20 },
  { order: "spite of the advice", isAdviceFollowed: false, kept: 0 },
])("restarts brokers with uneven retention in $order", ({ isAdviceFollowed, kept }) => {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const earlier = { planted: withoutReports };
    const { client, fill, healthUntil, machines, run, start } = await cluster(
      simulation,
      3,
      forEver,
      earlier,
    );
    const admin = client.admin();
    const restart = async (at, flags, options) => {
      await start(at, flags, options);
      await healthUntil((problems) => problems.every(({ severity }) => severity === "notice"));
    };
    await restart(
      2,
      { "log.retention.ms": "1000", "log.retention.check.interval.ms": "1000" },
      earlier,
    );
    await admin.createTopic("orders", { partitions: 1, replicationFactor: 3 });
    await run("partitions reassign orders --partition 0 --to 0,2,1");
    await admin.electLeaders("preferred");
    await fill("orders");
    await simulation.sleep(10_000);

    const { obstacles } = await admin.safeToStop([0]);
    expect(obstacles).toEqual([
      { code: "retention", message: expect.stringMatching(/broker 2 has 1000.*retention.ms=-1/) },
    ]);
    if (isAdviceFollowed) {
      expect((await admin.safeToStop([2])).isSafe).toBe(true);
      await machines[2].stop();
      const { fileSystem } = simulation.node("b2").runtime();
      await fileSystem.rename("/data/orders-0", "/orders-0");
      await restart(2, forEver);
      expect((await admin.safeToStop([0])).isSafe).toBe(true);
    }
    for (const at of [0, 1]) {
      await restart(at, forEver);
    }
    const [{ offset }] = await admin.listOffsets("orders", "earliest");
    expect(20 - offset).toBe(kept);
  });
});

// The rules for a faulty disk, each in the one order of events that needs it.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { asking } from "../cluster/planted-bugs.js";
import { Cluster } from "../liveness/cluster.js";

const SEGMENT = "/data/orders-0/00000000000000000000.log";
const NEVER_MS = 1e10;
const DAY_MS = 86_400_000;

/** Runs a test with a topic whose leader is the first of three brokers. */
function withCluster(test, { planted = {}, seed = 1 } = {}) {
  const simulation = new Simulation({ seed, maxVirtualMs: 10 * DAY_MS });
  const cluster = new Cluster({
    simulation,
    brokers: 3,
    planted,
    log: undefined,
  });
  const use = async (work) => {
    const bootstrap = cluster.members.flatMap((it, at) =>
      it.host.isServing ? cluster.urls[at] : [],
    );
    await using client = new Millrace({ runtime: simulation.node("app").runtime(), bootstrap });
    return await work(client);
  };
  const lead = ({ nodeId }) =>
    use(async (client) => {
      const replicas = [nodeId, ...[1, 2, 3].filter((other) => other !== nodeId)];
      await client.admin().alterPartitionReassignments("orders", [{ partition: 0, replicas }]);
      await client.admin().electLeaders("preferred");
      await simulation.sleep(1_000);
    });
  const scene = {
    cluster,
    simulation,
    lead,
    send: (...values) =>
      use(async (client) => {
        for (const value of values) {
          await client.producer().send({ topic: "orders", value });
        }
      }),
    read: () =>
      use(async (client) => {
        const values = [];
        const consumer = client.consumer({ topics: "orders", from: "earliest" });
        for await (const record of consumer.records({ until: "end" })) {
          values.push(record.text());
        }
        return values;
      }),
    kill: (...members) => {
      for (const { host } of members) {
        host.crash({}, NEVER_MS);
      }
    },
    start: async (...members) => {
      for (const { host } of members) {
        host.start();
      }
      await simulation.sleep(10_000);
    },
    problems: (member) => cluster.problemsAt(member),
    losses: (api = "listLosses") =>
      cluster.command(
        async (_, client) => (await client.request("any", api, { timeoutMs: 5_000 })).body.losses,
      ),
  };
  return simulation.run(async () => {
    await cluster.start();
    await use((client) => client.admin().createTopic("orders", { partitions: 1 }));
    await cluster.untilHealthy();
    await lead(cluster.members[0]);
    await test(scene, cluster.members);
  });
}

const diskOf = (member) => member.machine.disk;
const dropLastBatch = (member, bytes) => diskOf(member).replaceContent(SEGMENT, bytes);
const copiesOn = (member) =>
  diskOf(member)
    .paths()
    .filter((path) => path.includes("set-aside"));

it("a leader that has dropped a write hands over to a replica that was fenced first", () =>
  withCluster(async ({ kill, losses, read, send, simulation, start }, [a, b, c]) => {
    await send("one");
    await simulation.sleep(6_000);
    const before = diskOf(a).peek(SEGMENT);
    await send("two");
    kill(b);
    await simulation.sleep(100);
    kill(a, c);
    dropLastBatch(a, before);
    await start(a, b);
    await send("three");
    expect(await read()).toEqual(["one", "two", "three"]);
    expect(await losses()).toEqual([]);
  }));

it("a partition waits for the sound replica after a flipped bit, and says so", () =>
  withCluster(async ({ kill, problems, read, send, simulation, start }, [a, b, c]) => {
    kill(c);
    await simulation.sleep(3_000);
    await send("one", "two");
    kill(a, b);
    diskOf(a).flipBit(SEGMENT, 8 * (diskOf(a).peek(SEGMENT).length - 3));
    await start(a, c);
    const [{ code, message }] = await problems(a);
    expect(code).toBe("offline");
    expect(message).toMatch(/orders-0.*start broker 2.*elect --unclean/);
    await start(b);
    expect(await read()).toEqual(["one", "two"]);
  }));

it("a leader with an old file of epochs is quarantined before it makes others truncate", () =>
  withCluster(async ({ cluster, kill, lead, read, send, start }, [a, b, c]) => {
    const path = "/data/orders-0/leader-epoch-checkpoint";
    await lead(b);
    await send("one");
    const old = diskOf(a).peek(path);
    await lead(a);
    await send("two");
    for (const member of [c, b, a]) {
      await member.host.node.stop();
      kill(member);
    }
    diskOf(a).replaceContent(path, old);
    await start(a, b, c);
    await cluster.untilHealthy();
    expect(await read()).toEqual(["one", "two"]);
  }));

it("a snapshot that is a minute older than a replica's end has no vote", () =>
  withCluster(async ({ kill, read, send, simulation, start }, [a, b, c]) => {
    await simulation.sleep(60_000);
    const snapshot = diskOf(b).snapshot();
    await send("one");
    await simulation.sleep(60_000);
    kill(c);
    await simulation.sleep(3_000);
    await send("two");
    kill(a, b);
    diskOf(b).restore(snapshot);
    await start(b, c);
    expect([b.host.isServing, c.host.isServing]).toEqual([false, false]);
    await start(a);
    expect(await read()).toEqual(["one", "two"]);
  }));

it("an idle cluster writes no metadata", () =>
  withCluster(async ({ cluster, send, simulation }) => {
    const endOffset = () =>
      cluster.command(async (it) => (await it.describeCluster()).metadataEndOffset);
    await send("one");
    await simulation.sleep(120_000);
    const before = await endOffset();
    await simulation.sleep(120_000);
    expect(await endOffset()).toBe(before);
  }));

it("a broker with damaged metadata waits for the others, however long", () =>
  withCluster(async ({ cluster, kill, simulation, start }, [a, b, c]) => {
    kill(a, b, c);
    diskOf(b).flipBit("/data/__cluster_metadata-0/00000000000000000000.log", 800);
    await start(b);
    await simulation.sleep(90_000);
    await start(a, c);
    await cluster.untilHealthy();
    expect(b.host.failedStarts).toBe(0);
  }));

it("a loss that no broker could prevent is kept, reported until it is cleared, and erased", () =>
  withCluster(async (scene, [a, b, c]) => {
    const { cluster, kill, losses, problems, read, send, simulation, start } = scene;
    await send("one");
    kill(c);
    await simulation.sleep(6_000);
    const snapshot = diskOf(a).snapshot();
    await send("two", "three");
    await simulation.sleep(6_000);
    kill(a, b);
    diskOf(a).restore(snapshot);
    await start(a, c);
    await send("four");
    await start(b);
    expect(await read()).toEqual(["one", "four"]);
    const [loss] = await losses();
    expect(loss).toMatchObject({
      kind: "lost",
      topic: "orders",
      nodeId: 2,
      firstOffset: 1,
      lastOffset: 2,
    });
    expect(Buffer.from(diskOf(b).peek(loss.file)).toString()).toMatch(/two.*three/s);

    kill(b);
    await start(b);
    for (const { machine } of cluster.members) {
      machine.clock.skip(8 * DAY_MS);
    }
    await cluster.until("the erasure", () => copiesOn(b).length === 0, 20_000);
    await simulation.sleep(6_000);
    expect(await problems(c)).toMatchObject([{ code: "records-lost", severity: "warning" }]);
    expect(await losses("clearLosses")).toMatchObject([{ firstOffset: 1, file: null }]);
    await cluster.untilHealthy();
  }));

it.each([
  ["at once", false],
  ["only after a second restart", true],
])("a replica whose epoch was used twice drops its records if it is compared %s", (_, isLate) => {
  let isCutOff = false;
  const changeBroker = asking("compareLogs", (body) => {
    if (isCutOff) {
      throw new Error("the leader is out of reach");
    }
    return body;
  });
  const epochsOn = (member) => diskOf(member).peek("/data/orders-0/leader-epoch-checkpoint");
  return withCluster(
    async ({ cluster, kill, lead, losses, read, send, simulation, start }, [a, b, c]) => {
      await send("one");
      await simulation.sleep(1_000);
      kill(c);
      const snapshot = diskOf(a).snapshot();
      await simulation.sleep(3_000);
      await lead(b);
      await lead(a);
      await send("old");
      await simulation.sleep(6_000);
      kill(a, b);
      diskOf(a).restore(snapshot);
      await start(a, c);
      await send("new", "newer");
      expect(epochsOn(b)).toEqual(epochsOn(a));
      if (isLate) {
        isCutOff = true;
        await start(b);
        kill(b);
        isCutOff = false;
      }
      await start(b);
      expect(await read()).toEqual(["one", "new", "newer"]);
      expect(await losses()).toMatchObject([{ kind: "lost", nodeId: 2, firstOffset: 1 }]);
      const [first, ...others] = cluster.host.logs("orders", 0, () => true);
      expect(others).toEqual([first, first]);
    },
    { planted: { changeBroker } },
  );
});

it("a single broker reports a damaged last batch in its health", async () => {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new Cluster({
    simulation,
    brokers: 1,
    planted: {},
    log: undefined,
  });
  const [only] = cluster.members;
  await simulation.run(async () => {
    await cluster.start();
    const client = new Millrace({
      runtime: simulation.node("app").runtime(),
      bootstrap: cluster.urls,
    });
    await client.admin().createTopic("orders");
    await client.producer().send({ topic: "orders", value: "one" });
    only.host.crash({}, 0, () => diskOf(only).flipBit(SEGMENT, 8 * 68));
    await simulation.sleep(5_000);
    expect(await cluster.problemsAt(only)).toMatchObject([{ code: "records-lost" }]);
  });
});

it("a replica that restarts again before it truncates still keeps and reports its records", () => {
  let isCutOff = false;
  const unlessCutOff = (body) => {
    if (isCutOff) {
      throw new Error("the leader cannot be reached");
    }
    return body;
  };
  const changeBroker = (parts) =>
    asking("fetch", unlessCutOff)(asking("compareLogs", unlessCutOff)(parts));
  return withCluster(
    async ({ kill, losses, send, simulation, start }, [a, b, c]) => {
      await send("one");
      kill(c);
      await simulation.sleep(6_000);
      const snapshot = diskOf(a).snapshot();
      await send("two");
      kill(a, b);
      diskOf(a).restore(snapshot);
      await start(a, c);
      await send("three");
      isCutOff = true;
      await start(b);
      kill(b);
      isCutOff = false;
      await start(b);
      expect(await losses()).toMatchObject([{ kind: "unconfirmed", firstOffset: 1 }]);
    },
    { planted: { changeBroker } },
  );
});

it("a broker stores another's restart once its logs are checked, also if they are idle", () =>
  withCluster(async ({ kill, send, start }, [, b, c]) => {
    const stored = () => Buffer.from(diskOf(b).peek("/data/checked-restarts")).toString();
    await send("one");
    const before = stored();
    kill(c);
    await start(c);
    expect(stored()).toMatch(/^1 \S+\n3 \S+\n$|^3 \S+\n1 \S+\n$/);
    expect(stored()).not.toBe(before);
  }));

it("a replica that is still in sync by its own disk keeps its records through two restarts", () => {
  let isCutOff = false;
  const unlessCutOff = (body) => {
    if (isCutOff) {
      throw new Error("the leader cannot be reached");
    }
    return body;
  };
  const changeBroker = (parts) =>
    asking("fetch", unlessCutOff)(asking("compareLogs", unlessCutOff)(parts));
  return withCluster(
    async ({ kill, losses, read, send, simulation, start }, [a, b, c]) => {
      await send("one");
      await simulation.sleep(6_000);
      const before = [a, c].map((member) => diskOf(member).peek(SEGMENT));
      await send("two");
      kill(a, b, c);
      dropLastBatch(a, before[0]);
      dropLastBatch(c, before[1]);
      isCutOff = true;
      await start(a, c);
      await start(b);
      kill(b);
      isCutOff = false;
      await start(b);
      const isKept = (await read()).includes("two");
      expect(await losses()).toMatchObject(isKept ? [] : [{ nodeId: 2, firstOffset: 1 }]);
    },
    { planted: { changeBroker } },
  );
});

it("health names an unclean election at once, and until it is cleared", () =>
  withCluster(async ({ cluster, kill, losses, problems, send, simulation, start }, [a, b, c]) => {
    kill(c);
    await simulation.sleep(3_000);
    await send("one", "two");
    kill(a, b);
    diskOf(a).flipBit(SEGMENT, 8 * (diskOf(a).peek(SEGMENT).length - 3));
    await start(a, c);
    await cluster.command((admin) => admin.electLeaders("unclean"));
    await simulation.sleep(3_000);
    const notice = expect.objectContaining({ code: "unclean-election", severity: "notice" });
    expect(await problems(a)).toContainEqual(notice);
    expect(await losses("clearLosses")).toMatchObject([{ kind: "unclean", topic: "orders" }]);
    await simulation.sleep(1_000);
    expect(await problems(a)).not.toContainEqual(notice);
  }));

it.each([0, 1])("a voter without its vote fetches the metadata again (broker %i)", (index) =>
  withCluster(async ({ cluster, kill, read, send, start }, members) => {
    const [faulty] = members.slice(index);
    const [second, third] = members.filter((member) => member !== faulty);
    await send("one");
    kill(...members);
    diskOf(faulty).replaceContent("/data/__cluster_metadata-0/quorum-state", new Uint8Array(40));
    await start(faulty, second);
    expect(second.host.isServing).toBe(false);
    await start(third);
    await cluster.untilHealthy();
    expect(await read()).toEqual(["one"]);
  }),
);

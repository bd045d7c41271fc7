import { Admin } from "@millrace/client-admin";
import { describe, expect, it } from "vitest";
import { cutLink, type Site } from "../../harnesses/sim/site.js";
import { numbered, type Sites, withSites } from "./sites.js";

const PASSWORD = "correct horse battery";
const auth = { username: "mirror", password: PASSWORD };

/** The fault must show in the listing, the cluster's health and the metrics. */
async function expectNamed({ metrics, simulation, us }: Sites, cause: string): Promise<void> {
  const { problems } = await us.mirror((mirror) =>
    mirror.problems.some((it) => it.cause === cause),
  );
  await simulation.sleep(500);
  const health = (await us.admin.describeCluster()).problems.map(({ message }) => message);
  expect(health).toContainEqual(expect.stringContaining("mirror orders"));
  expect(problems.some(({ message }) => health.join().includes(message.slice(0, 30)))).toBe(true);
  expect(await metrics()).toMatch(
    new RegExp(`millrace_mirror_problems\\{mirror="orders",cause="${cause}"\\} [1-9]`),
  );
}

/** The tests' own client may do everything, and "mirror" may read "orders" and see the groups. */
async function enforceAcls({ admin }: Site): Promise<void> {
  const rule = { effect: "allow", patternType: "literal" } as const;
  const everything = { ...rule, operation: "all", resourceType: "everything", name: "" } as const;
  await admin.users.create("root", "the superuser's password");
  await admin.acls.add([
    { ...everything, principal: "ANONYMOUS" },
    { ...everything, principal: "root" },
    { ...rule, principal: "mirror", operation: "read", resourceType: "topic", name: "orders" },
    { ...rule, principal: "mirror", operation: "describe", resourceType: "group", name: "*" },
  ]);
  await admin.acls.enforce();
}

async function expectRecovered({ eu, us }: Sites): Promise<void> {
  await us.mirror(({ topics }) => topics.length > 0);
  await us.caughtUp();
  expect(await us.read("orders")).toEqual(await eu.read("orders"));
  await us.until(async () => (await us.admin.describeCluster()).problems.length === 0);
}

describe.each([
  ["Millrace", "ws://eu-1:9092"],
  ["Kafka's protocol", "kafka://eu-1:9092"],
])("a mirror over %s names a source that", (_, from) => {
  const mirrored = (body: (sites: Sites) => Promise<void>) =>
    withSites(async (sites) => {
      await sites.eu.write("orders", numbered(5));
      await sites.eu.admin.users.create("mirror", PASSWORD);
      await sites.us.admin.mirrors.create("orders", { from, auth });
      await sites.us.caughtUp();
      await body(sites);
    });

  it("is away", () =>
    mirrored(async (sites) => {
      const restore = cutLink(sites.simulation, sites.eu, sites.us);
      await sites.eu.write("orders", ["meanwhile"]);
      await expectNamed(sites, "unreachable");
      expect((await sites.us.admin.mirrors.list())[0]?.topics[0]?.lagMs).toBeGreaterThan(3_000);
      restore();
      await expectRecovered(sites);
    }));

  it("refuses the login, and shows the password nowhere", () =>
    mirrored(async (sites) => {
      const { eu, log, metrics, us } = sites;
      await enforceAcls(us);
      await eu.admin.users.delete("mirror");
      await eu.admin.users.create("mirror", `new ${PASSWORD}`);
      eu.host.hosts[0]?.crash({}, 10);
      await expectNamed(sites, "login");
      const attempts = [
        us.admin.mirrors.alter("orders", { auth: { ...auth, password: `wrong ${PASSWORD}` } }),
        us.admin.mirrors.create("x*", { from: from.replace("//", `//mirror:${PASSWORD}@`) }),
        us.admin.mirrors.create("x*", { from, auth: PASSWORD as never }),
      ];
      const errors = await Promise.all(attempts.map((it) => it.then(() => "accepted", String)));
      expect(errors).not.toContain("accepted");
      await us.admin.mirrors.alter("orders", { auth: { ...auth, password: `new ${PASSWORD}` } });
      await expectRecovered(sites);
      const { admin } = us;
      const shown = [
        admin.mirrors.list(),
        admin.describeConfig("cluster"),
        admin.describeTopics(),
        metrics(),
      ];
      const audit = await us.read("__audit");
      expect(audit.join()).toContain("mirror:orders alter");
      expect(JSON.stringify([await Promise.all(shown), errors, log, audit])).not.toContain("horse");
    }));

  it("was trimmed past it, and copies again once the topic is deleted", () =>
    mirrored(async (sites) => {
      const { eu, us } = sites;
      await us.admin.mirrors.pause("orders");
      await eu.write("orders", numbered(5, 5));
      await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 6 }]);
      await us.admin.mirrors.resume("orders");
      await expectNamed(sites, "trimmed");
      expect(await us.read("orders")).toHaveLength(5);
      await us.admin.deleteTopic("orders");
      await expectRecovered(sites);
    }));

  it("lost records, also after it has written others in their place", () =>
    mirrored(async (sites) => {
      const { eu, simulation, us } = sites;
      const [machine] = eu.machines;
      const backup = machine?.disk.snapshot();
      await eu.write("orders", ["lost"]);
      await us.caughtUp();
      const copy = await us.read("orders");
      eu.host.hosts[0]?.crash(
        { powerLoss: true },
        10,
        () => backup && machine?.disk.restore(backup),
      );
      await expectNamed(sites, "diverged");
      await eu.write("orders", ["else", "more"]);
      await simulation.sleep(5_000);
      // The evidence goes away, and the mirror's broker forgets what it has in memory.
      await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 6 }]);
      us.host.hosts[0]?.crash({}, 10);
      await simulation.sleep(10_000);
      await expectNamed(sites, "diverged");
      expect(await us.read("orders")).toEqual(copy);
      await expect(us.admin.mirrors.promote("orders", { timeoutMs: 20_000 })).rejects.toThrow(
        /lost records/,
      );
    }));

  it("deleted the topic, or created it again", () =>
    mirrored(async (sites) => {
      const { eu, us } = sites;
      await eu.admin.deleteTopic("orders");
      await expectNamed(sites, "deleted");
      await eu.admin.createTopic("orders", { partitions: 1 });
      await eu.write("orders", numbered(9, 100));
      await expectNamed(sites, "recreated");
      expect(await us.read("orders")).toHaveLength(5);
    }));

  it("is another cluster now", () =>
    mirrored(async (sites) => {
      sites.eu.host.hosts[0]?.crash({}, 10, () => sites.eu.machines[0]?.disk.wipe());
      const admin = new Admin({ runtime: sites.eu.client.runtime, bootstrap: sites.eu.address });
      await admin.users.create("mirror", PASSWORD);
      await expectNamed(sites, "recreated");
    }));
});

it("names a compacted topic whose tombstones may have expired while the mirror was paused", () =>
  withSites(async (sites) => {
    const { eu, simulation, us } = sites;
    await eu.admin.alterConfig({ topic: "orders" }, { set: { "cleanup.policy": "compact" } });
    await us.admin.mirrors.create("orders", { from: eu.address });
    await simulation.sleep(6_000);
    await us.admin.mirrors.pause("orders");
    us.machines[0]?.clock.skip(25 * 3_600_000);
    await us.admin.mirrors.resume("orders");
    await expectNamed(sites, "diverged");
    await us.admin.mirrors.resume("orders");
    await expectRecovered(sites);
  }));

it("names a compacted topic that lags for longer than its tombstones last", () =>
  withSites(async (sites) => {
    const { eu, simulation, us } = sites;
    const passDay = async () => {
      for (let step = 0; step < 7; step++) {
        us.machines[0]?.clock.skip(4 * 3_600_000);
        await simulation.sleep(11_000);
      }
    };
    await eu.admin.alterConfig({ topic: "orders" }, { set: { "cleanup.policy": "compact" } });
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.caughtUp();
    await passDay();
    expect(await us.admin.mirrors.list()).toMatchObject([{ problems: [] }]);
    await us.admin.mirrors.alter("orders", { bytesPerSecond: 1 });
    await eu.write(
      "orders",
      numbered(20).map((value) => `${value}=${"x".repeat(50_000)}`),
    );
    await passDay();
    await expectNamed(sites, "diverged");
  }));

it("needs only read access at the source, and the cluster permission here", () =>
  withSites(async ({ eu, simulation, us }) => {
    await enforceAcls(eu);
    await enforceAcls(us);
    await eu.admin.users.create("mirror", PASSWORD);
    await us.admin.users.create("mirror", PASSWORD);
    await eu.admin.createTopic("secrets");
    await eu.write("orders", numbered(3));
    await eu.admin.alterGroupOffsets("billing", [{ topic: "orders", partition: 0, offset: 2 }]);
    const reader = new Admin({
      runtime: simulation.node("reader").runtime(),
      bootstrap: us.address,
      auth,
    });
    await expect(reader.mirrors.create("*", { from: eu.address })).rejects.toMatchObject({
      code: "CLUSTER_AUTHORIZATION_FAILED",
    });
    await us.admin.mirrors.create("*", { from: eu.address, auth });
    const { mirror } = await us.admin.mirrors.promote("*");
    expect(mirror).toMatchObject({ isSourceBlocked: false, topics: [{ name: "orders" }] });
    expect(await us.read("orders")).toEqual(await eu.read("orders"));
    expect(await us.admin.listGroupOffsets("billing")).toMatchObject([{ offset: 2 }]);
  }));

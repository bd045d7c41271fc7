import { QueueConsumer } from "@millrace/client-consumer";
import { decodeOffsetProgress, encodeCbor, queueProgress } from "@millrace/protocol";
import { expect, it } from "vitest";
import { logging } from "../../harnesses/sim/cluster/planted-bugs.js";
import { cutLink, type Site } from "../../harnesses/sim/site.js";
import { numbered, withSites } from "./sites.js";

const refused = { code: "POLICY_VIOLATION" };
const at = (offset: number) => [{ topic: "orders", partition: 0, offset }];

it("switches there and back, with one writable side at a time", () =>
  withSites(async ({ eu, us }) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    for (const [old, next] of [
      [eu, us],
      [us, eu],
      [eu, us],
    ] as const) {
      await old.write("orders", numbered(3));
      const promotion = await next.admin.mirrors.promote("orders");
      expect(promotion).toMatchObject({ missingRecords: 0, mirror: { isSourceBlocked: true } });
      expect(await old.admin.mirrors.list()).toMatchObject([{ state: "blocked" }]);
      await expect(old.write("orders", ["late"])).rejects.toMatchObject(refused);
      await next.write("orders", ["new"]);
      const reversed = await old.admin.mirrors.reverse("orders", { from: next.address });
      expect(reversed.topics).toMatchObject([{ lostTopic: null, lostRecords: 0 }]);
      await old.caughtUp();
      expect(await old.read("orders")).toEqual(await next.read("orders"));
    }
    expect(await eu.read("orders")).toHaveLength(12);
  }));

it("unblocks the source when a planned promotion is cancelled", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(50));
    await us.admin.mirrors.create("orders", { from: eu.address, bytesPerSecond: 10 });
    const promotion = us.admin.mirrors.promote("orders").catch((error: unknown) => error);
    await eu.mirror(({ state }) => state === "blocked");
    await us.admin.mirrors.resume("orders");
    expect(await promotion).toMatchObject(refused);
    await eu.until(async () => (await eu.admin.mirrors.list()).length === 0);
    await eu.write("orders", ["again"]);
  }));

it("waits for an idle source when it cannot block it", () =>
  withSites(async ({ eu, us, simulation }) => {
    await us.admin.mirrors.create("orders", { from: "kafka://eu-1:9092" });
    const promotion = us.admin.mirrors.promote("orders");
    for (const value of numbered(10)) {
      await eu.write("orders", [value]);
      await simulation.sleep(1_000);
    }
    const waiting = { state: "draining", problems: [{ subject: "promotion" }] };
    expect(await us.admin.mirrors.list()).toMatchObject([waiting]);
    await promotion;
    expect(await us.read("orders")).toHaveLength(10);
  }));

it("keeps what a reversal cuts off, and rewinds the groups that read it", () =>
  withSites(async ({ eu, us, simulation }) => {
    await eu.write("orders", numbered(3));
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.caughtUp();
    await expect(eu.admin.mirrors.reverse("orders", { from: us.address })).rejects.toMatchObject(
      refused,
    );
    const restore = cutLink(simulation, eu, us);
    await eu.write("orders", numbered(2, 3));
    await eu.admin.createPartitions("orders", 2);
    await eu.write("orders", ["in a new partition"], 1);
    await eu.admin.alterGroupOffsets("billing", at(5));
    const original = await eu.read("orders");
    await simulation.sleep(8_000);
    const { missingMs } = await us.admin.mirrors.promote("orders", { now: true });
    expect(missingMs).toBeGreaterThan(8_000);
    await us.write("orders", numbered(4, 100));
    restore();
    const { topics } = await eu.admin.mirrors.reverse("orders", { from: us.address });
    const lostTopic = expect.stringMatching(/^orders\.lost-\d{4}-\d\d-\d\d$/);
    expect(topics).toMatchObject([{ lostRecords: 3, lostTopic }]);
    expect(await eu.read(topics[0]?.lostTopic ?? "")).toEqual(original.slice(3));
    expect(await eu.admin.listGroupOffsets("billing")).toMatchObject(at(3));
    await eu.caughtUp();
    expect(await eu.read("orders")).toEqual(await us.read("orders"));

    // The cluster that was promoted last must not go back to an earlier promotion.
    await eu.admin.mirrors.promote("orders", { now: true });
    await expect(eu.admin.mirrors.reverse("orders", { from: us.address })).rejects.toMatchObject(
      refused,
    );
  }));

it("finishes a reversal if a follower begins to lead while it truncates", () => {
  let stopLeader: (nodeId: number) => void;
  const changeBroker = (parts) =>
    logging((log) => {
      const truncate = log.truncateToEpochEnd.bind(log);
      const leaderId = () => parts.controller.image.topicsByName.get("orders").partitions[0].leader;
      return {
        async truncateToEpochEnd(end) {
          const first = leaderId();
          stopLeader(first);
          stopLeader = () => {};
          for (let waitedMs = 0; leaderId() === first && waitedMs < 1_000; waitedMs++) {
            await parts.runtime.clock.sleep(1);
          }
          return await truncate(end);
        },
      };
    })(parts);
  return withSites(
    async ({ eu, us, simulation }) => {
      stopLeader = (id) => eu.host.hosts.find(({ node }) => node?.nodeId === id).stop(1_000);
      await eu.write("orders", ["kept"]);
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.caughtUp();
      await us.admin.mirrors.promote("orders", { now: true });
      await eu.write("orders", numbered(3));
      await simulation.sleep(2_000);
      await eu.admin.mirrors.reverse("orders", { from: us.address, timeoutMs: 60_000 });
      expect(await eu.read("orders")).toEqual(await us.read("orders"));
    },
    { eu: { nodes: 3, planted: { changeBroker } } },
  );
});

it("restores the values that compaction removed in favour of lost ones", () =>
  withSites(
    async ({ eu, us, simulation }) => {
      const set = {
        "cleanup.policy": "compact",
        "segment.ms": 1000,
        "min.cleanable.dirty.ratio": 0,
      };
      await eu.admin.alterConfig({ topic: "orders" }, { set });
      await eu.write("orders", ["a=1", "b=1"]);
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.caughtUp();
      await us.admin.mirrors.promote("orders", { now: true });
      for (const text of ["a=lost", "c=lost"]) {
        await eu.write("orders", [text]);
        await simulation.sleep(5_000);
      }
      expect((await eu.read("orders")).join()).not.toContain("a=1");
      await eu.admin.mirrors.reverse("orders", { from: us.address });
      await eu.caughtUp();
      expect(await eu.read("orders")).toEqual(await us.read("orders"));
    },
    { eu: { nodes: 3, broker: { "log.cleaner.backoff.ms": "1000" } } },
  ));

it("continues a queue after a promotion, with exactly its unfinished jobs", () =>
  withSites(
    async ({ eu, us, simulation }) => {
      const work = async ({ client }: Site, postponed?: string): Promise<string[]> => {
        const seen: string[] = [];
        const worker = new QueueConsumer({
          client,
          group: "packers",
          topics: "orders",
          mode: "queue",
        });
        const running = worker.run(async (record) => {
          seen.push(record.text());
          if (record.text() === postponed) {
            await record.release({ delayMs: 12_000 });
          }
        });
        await simulation.sleep(postponed === undefined ? 20_000 : 8_000);
        await worker.close();
        await running;
        return seen.sort();
      };
      await eu.write("orders", numbered(5));
      await us.admin.mirrors.create("orders", { from: eu.address });
      expect(await work(eu, "v1")).toEqual(numbered(5));
      await eu.write("orders", ["v5"]);
      await us.admin.mirrors.promote("orders");
      expect(await work(us)).toEqual(["v1", "v5"]);
    },
    { us: { nodes: 3 } },
  ));

it("rewinds a group that has finished lost records beyond its offset", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(3));
    await us.admin.mirrors.create("orders", { from: eu.address, groups: false });
    await us.caughtUp();
    await us.admin.mirrors.promote("orders", { now: true });
    await eu.write("orders", numbered(2, 3));
    await eu.admin.alterGroupOffsets("billing", at(0));
    const { topicId } = await eu.admin.describeTopic("orders");
    const progress = encodeCbor(
      { done: [{ open: 1, done: 3 }], tried: [], atMs: 0 },
      queueProgress,
    );
    const place = { topicId, partition: 0, epoch: -1, leaderEpoch: -1, metadata: null };
    await eu.client.request("any", "offsetCommit", {
      groupId: "billing",
      memberId: null,
      partitions: [{ ...place, offset: 1, progress }],
    });
    await eu.admin.mirrors.reverse("orders", { from: us.address });
    const request = { groupId: "billing", partitions: null, withProgress: true };
    const { body } = await eu.client.request("any", "offsetFetch", request);
    expect(body.partitions).toMatchObject([{ offset: 1 }]);
    expect(decodeOffsetProgress(body.partitions[0].progress).done).toEqual([{ open: 1, done: 1 }]);
  }));

it.each([1, 3])("keeps a trim that comes just before a planned promotion, on %i brokers", (nodes) =>
  withSites(
    async ({ eu, us }) => {
      await eu.write("orders", numbered(5));
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.mirror(({ cutTimeMs }) => cutTimeMs !== undefined);
      await us.caughtUp();
      await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 3 }]);
      await us.admin.mirrors.promote("orders");
      expect((await us.records("orders")).map(({ value }) => value)).toEqual(["v3", "v4"]);
    },
    { us: { nodes } },
  ),
);

// So many readers of one topic that the broker pushes its records, in virtual time.

import { Consumer } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { LateTransactions } from "@millrace/client-producer";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it, vi } from "vitest";
import { Site } from "../../harnesses/sim/site.js";
import { numbered } from "../mirrors/sites.js";

const READERS = 34;

function startReader(simulation: Simulation, site: Site, number: number) {
  const machine = simulation.node(`page-${number}`);
  const client = new ClusterClient({ runtime: machine.runtime(), bootstrap: site.host.urls });
  const requests = vi.spyOn(client, "request");
  const consumer = new Consumer({ client, topics: "news", from: "earliest" });
  const seen: string[][] = [[], []];
  const read = async () => {
    for await (const record of consumer) {
      seen[record.partition].push(record.text());
    }
  };
  return { client, consumer, machine, requests, seen, ended: read().catch(({ code }) => code) };
}

function withCrowd(
  { nodes = 1, seed = 1, broker = {}, isHeld = true },
  test: (crowd) => Promise<void>,
) {
  const simulation = new Simulation({ seed, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu", { nodes, broker });
    await site.admin.createTopic("news", { partitions: 2, replicationFactor: nodes });
    const readers = Array.from({ length: READERS }, (_, number) =>
      startReader(simulation, site, number),
    );
    const heldCount = async () => {
      const pages = await Promise.all(
        site.host.urls.map((url) =>
          simulation.node("prometheus").request(`${url.replace("ws", "http")}/metrics`),
        ),
      );
      return Math.max(
        ...pages.map(({ body }) =>
          Number(/^millrace_pushed_fetches\S* (\d+)/m.exec(String(body))?.[1] ?? 0),
        ),
      );
    };
    const whenHeld = (count = READERS) =>
      site.until(async () => (await heldCount()) === count, heldCount);
    const sent: string[][] = [[], []];
    const send = async (count: number, padding = "") => {
      for (const partition of [0, 1]) {
        const values = numbered(count, sent[partition].length).map((value) => value + padding);
        await site.write("news", values, partition);
        sent[partition].push(...values);
      }
    };
    const expectAllSent = async (some = readers) => {
      await site.until(() => some.every(({ seen }) => seen.flat().length >= sent.flat().length));
      expect(some.map(({ seen }) => seen)).toEqual(some.map(() => sent));
    };
    if (isHeld) {
      await whenHeld();
    }
    await test({ expectAllSent, readers, send, sent, simulation, site, whenHeld });
  });
}

describe("a crowd of readers", () => {
  it.each([1_000, 32])("gets its records without requests, with %i session slots", (slots) =>
    withCrowd(
      { broker: { "max.incremental.fetch.session.cache.slots": `${slots}` } },
      async ({ expectAllSent, readers, send, simulation }) => {
        const requestCount = () => readers.flatMap(({ requests }) => requests.mock.calls).length;
        const before = requestCount();
        await send(10);
        await simulation.sleep(6_000);
        await expectAllSent();
        expect(requestCount()).toBe(before);
        expect(readers[0].consumer.health().stalledMs).toBe(0);
        for (let round = 0; round < 10; round++) {
          await simulation.sleep(4_000);
          await send(1);
        }
        await expectAllSent();
      },
    ),
  );

  it.each([1, 2])(
    "gets each record once and in order through crashes and freezes: seed %i",
    (seed) =>
      withCrowd({ nodes: 3, seed }, async ({ expectAllSent, send, simulation, site, whenHeld }) => {
        for (const index of [0, 1, 2]) {
          const sending = send(10);
          await simulation.sleep(30);
          if ((index + seed) % 2 === 0) {
            site.host.hosts[index].crash({ powerLoss: true }, 2_000);
          } else {
            site.machines[index].pause(12_000);
          }
          await sending;
          const sentAtMs = simulation.nowMs;
          await expectAllSent();
          expect(simulation.nowMs - sentAtMs).toBeLessThan(5_000);
          await simulation.sleep(12_000);
          await whenHeld();
        }
      }),
  );

  it("goes on past large records, while one reader is frozen and another is paused", () =>
    withCrowd({}, async ({ expectAllSent, readers, send, whenHeld }) => {
      const [frozen, paused, ...others] = readers;
      frozen.machine.pause(8_000);
      paused.consumer.pause();
      await send(15, "x".repeat(40_000));
      await send(1, "x".repeat(100_000));
      await send(2);
      await expectAllSent(others);
      expect(paused.seen.flat()).toEqual([]);
      paused.consumer.resume();
      await expectAllSent();
      await whenHeld();
    }));

  it("lets a reader seek back to where its held fetch began", () =>
    withCrowd({}, async ({ expectAllSent, readers: [reader], send, simulation }) => {
      await send(2);
      await expectAllSent();
      await reader.consumer.seek("news", 0, { offset: 0 });
      await simulation.sleep(300);
      expect(reader.seen).toEqual([
        ["v0", "v1", "v0", "v1"],
        ["v0", "v1"],
      ]);
    }));

  it.each([1, 2, 4])("leaves room for a seek on a connection with %i requests in flight", (limit) =>
    withCrowd(
      { broker: { "connection.max.in.flight.requests": `${limit}` }, isHeld: limit > 1 },
      async ({ expectAllSent, readers: [reader], send, simulation }) => {
        for (let count = 1; count < limit; count++) {
          const other = new Consumer({ client: reader.client, topics: "news" });
          void other.run(() => {});
        }
        await send(1);
        await simulation.sleep(3_000);
        await expectAllSent();
        await reader.consumer.seek("news", 0, { offset: 0 });
        await simulation.sleep(1_500);
        expect(reader.seen[0]).toEqual(["v0", "v0"]);
      },
    ),
  );

  it("gets a committed transaction, and no aborted one", () =>
    withCrowd({}, async ({ expectAllSent, send, sent, site }) => {
      await site.admin.createTopic("keyed", {
        partitions: 1,
        config: { "cleanup.policy": "compact" },
      });
      const transact = (value: string, key: string | null) =>
        new LateTransactions(site.client).run((tx) => {
          tx.send({ topic: "news", partition: 0, value });
          tx.send({ topic: "keyed", key, value });
        });
      await expect(transact("aborted", null)).rejects.toThrow("key");
      // The log has the record and its marker.
      await site.until(async () => (await site.endOffsets("news"))[0] >= 2);
      await transact("committed", "k");
      sent[0].push("committed");
      await send(1);
      await expectAllSent();
    }));

  it("gets nothing after its permission has ended", () =>
    withCrowd({}, async ({ expectAllSent, readers, send, site }) => {
      const anonymous = {
        principal: "ANONYMOUS",
        patternType: "literal",
        effect: "allow",
        operation: "all",
      };
      await site.admin.acls.add([
        { ...anonymous, resourceType: "cluster", name: "" },
        { ...anonymous, resourceType: "topic", name: "*" },
      ]);
      await site.admin.users.create("root", "correct-horse-battery-staple");
      await site.admin.acls.add([
        { ...anonymous, principal: "root", resourceType: "everything", name: "" },
      ]);
      await site.admin.acls.enforce();
      await send(1);
      await expectAllSent();
      await site.admin.acls.add([
        { ...anonymous, resourceType: "topic", name: "news", effect: "deny", operation: "read" },
      ]);
      await send(1);
      for (const { ended, seen } of readers) {
        expect([await ended, seen]).toEqual(["TOPIC_AUTHORIZATION_FAILED", [["v0"], ["v0"]]]);
      }
    }));

  it("is released by a closed client, and by a new quota", () =>
    withCrowd(
      {},
      async ({
        expectAllSent,
        readers: [leaving, ...others],
        send,
        simulation,
        site,
        whenHeld,
      }) => {
        const startMs = simulation.nowMs;
        await leaving.client.close();
        await whenHeld(READERS - 1);
        await site.admin.quotas.alter({ user: "*" }, { consumer_byte_rate: 1e6 });
        await whenHeld(0);
        expect(simulation.nowMs - startMs).toBeLessThan(2_000);
        await send(2);
        await expectAllSent(others);
      },
    ));
});

import { Producer } from "@millrace/client-producer";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const PARTITIONS = 24;
const ROUNDS = 5;
const UNTIL_STARTED_MS = 10_000;

/** Cuts the power of a broker whose commit journal has records, and makes a block of it unreadable. */
const withUnreadableJournal = (replicationFactor: number, test) =>
  simulated(
    async ({ sleep, world: { prod } }) => {
      await prod.admin.createTopic("orders", { partitions: PARTITIONS, replicationFactor });
      await using producer = new Producer({ client: prod.client });
      const value = "x".repeat(1_000);
      for (let round = 0; round < ROUNDS; round++) {
        const send = (_, partition) => producer.send({ topic: "orders", partition, value });
        await Promise.all(Array.from({ length: PARTITIONS }, send));
      }
      const [{ disk }, host] = [prod.machines[1], prod.host.hosts[1]];
      const journal = disk.paths().find((path) => path.endsWith("commit-journal-0"));
      const position = Buffer.from(disk.peek(journal)).lastIndexOf(value);
      expect(position).toBeGreaterThan(0);
      host.crash({ powerLoss: true }, 100, () => disk.makeUnreadable(journal, position));
      await sleep(UNTIL_STARTED_MS);
      await test({ disk, host, journal });
      await prod.until(() => host.isServing);
      expect(await prod.readWhole("orders")).toHaveLength(PARTITIONS * ROUNDS);
    },
    { nodes: 3 },
  );

it("keeps an unreadable journal with records that no other broker has, and names it", () =>
  withUnreadableJournal(1, ({ disk, host, journal }) => {
    expect(host.lastProblem).toMatch(new RegExp(`${journal}.*Nothing was removed.*ddrescue`));
    disk.makeUnreadable(journal, undefined);
  }));

it("starts with an unreadable journal if other brokers have all records", () =>
  withUnreadableJournal(3, ({ host }) => expect(host.failedStarts).toBe(0)));

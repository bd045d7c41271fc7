// Waiting work has limits with a clear refusal, and large amounts below them are read in pages.

import {
  DeadLetterTopic,
  deadLetterHeaders,
  listLetters,
  settleLetters,
} from "@millrace/client-consumer";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";

const limited = (limits) => ({ planted: { changeBroker: (parts) => ({ ...parts, limits }) } });

/** Calls `add` with one id after the other. Returns the ids that were taken, and the first refusal. */
async function fill(add) {
  const taken = [];
  for (const id of numbered(20)) {
    try {
      await add(id);
      taken.push(id);
    } catch (error) {
      return { taken, refused: id, error };
    }
  }
  return { taken };
}

it("refuses delayed records beyond the limit, until some are cancelled", () =>
  World.run(
    async ({ prod }) => {
      await prod.admin.createTopic("mail");
      const producer = clientOf(prod).producer();
      const send = (recordId) =>
        producer.send({ topic: "mail", value: "", recordId, delayMs: 60_000 });
      const { error, refused, taken } = await fill(send);
      expect(error).toMatchObject({ code: "POLICY_VIOLATION", details: { definite: true } });
      await producer.send({ topic: "mail", value: "without a delay" });
      for (const recordId of taken) {
        expect(await prod.admin.scheduled.cancel({ topic: "mail", recordId })).toBe(true);
      }
      await send(refused);
    },
    limited({ delayedRecords: 2 }),
  ));

it("lets the delayed records of one topic use the room of all partitions of the delay log", () =>
  World.run(
    async ({ prod }) => {
      await prod.admin.createTopic("mail", { partitions: 1 });
      const producer = clientOf(prod).producer();
      const { error, taken } = await fill(async () => {
        await producer.send({ topic: "mail", value: "", delayMs: 60_000 });
        await prod.admin.scheduled.list({ topic: "mail" });
      });
      expect(error.message).toContain("limit of 8 delayed records");
      expect(taken).toHaveLength(8);
    },
    limited({ delayedRecords: 2 }),
  ));

it("refuses delayed records when their index fills the memory, and still delivers and cancels", () => {
  const heap = { liveBytes: 0, limitBytes: 2 ** 30 };
  const processLimits = { openFilesMax: () => undefined, heap: () => heap };
  return World.run(
    async ({ prod, simulation }) => {
      await prod.admin.createTopic("mail", { partitions: 1 });
      const producer = clientOf(prod).producer();
      const send = () => producer.send({ topic: "mail", value: "", delayMs: 10_000 });
      const { id } = await send();
      await Promise.all(numbered(1_100).map(send));
      // This leaves room for an index of 20 kB, of which half counts.
      heap.liveBytes = 0.7 * heap.limitBytes - 10_000;
      await simulation.sleep(1_000);
      await expect(send()).rejects.toMatchObject({
        code: "POLICY_VIOLATION",
        message: expect.stringContaining("memory is nearly full"),
      });
      expect(await prod.admin.scheduled.cancel(id)).toBe(true);
      await simulation.sleep(11_000);
      expect(await prod.endOffsets("mail")).toEqual([1_100]);
      await send();
    },
    { planted: { changeBroker: (parts) => ({ ...parts, processLimits }) } },
  );
});

it("refuses new schedules beyond the limit, and still changes and deletes the others", () =>
  World.run(
    async ({ prod }) => {
      await prod.admin.createTopic("mail");
      const { schedules } = prod.admin;
      const upsert = (id, value = "") =>
        schedules.upsert({ id, topic: "mail", cron: "0 8 * * *", value });
      const { error, refused, taken } = await fill(upsert);
      expect(error).toMatchObject({ code: "POLICY_VIOLATION" });
      for (const id of taken) {
        await upsert(id, "changed");
        await schedules.delete(id);
      }
      await upsert(refused);
      expect(await schedules.list()).toMatchObject([{ id: refused }]);
    },
    limited({ schedules: 2 }),
  ));

async function* pagesOf(client) {
  const source = { client, topic: "dead" };
  const finish = (letters) => settleLetters(source, { action: "drop", letters });
  let page: Awaited<ReturnType<typeof listLetters>> | undefined;
  do {
    page = await listLetters(source, { limit: 3, after: page?.next });
    yield { open: page.letters, finish };
  } while (page.next !== undefined);
}

it("reads dead letters in pages, with a failure's several letters as one", () =>
  World.run(async ({ prod }) => {
    await prod.admin.createTopic("dead", { partitions: 2 });
    const letterOf = (offset, at) => ({
      topic: "dead",
      partition: at % 2,
      value: `v${offset}`,
      headers: [
        { key: deadLetterHeaders.topic, value: "mail" },
        { key: deadLetterHeaders.partition, value: "0" },
        { key: deadLetterHeaders.offset, value: String(offset) },
      ],
    });
    await clientOf(prod).producer().send([0, 1, 2, 3, 4, 5, 6, 0, 0, 3].map(letterOf));
    const seen = [];
    for await (const page of pagesOf(prod.client)) {
      seen.push(page.open.map(({ record }) => record.text()));
      await page.finish(page.open.filter(({ record }) => record.text() !== "v3"));
    }
    expect(seen.map(({ length }) => length)).toEqual([3, 3, 1]);
    expect(seen.flat().sort()).toEqual(numbered(7));
    const { open } = await DeadLetterTopic.read(prod.client, "dead");
    expect(open.map(({ record }) => record.text())).toEqual(["v3"]);
  }));

it("reads the oldest page of dead letters first, across partitions", () =>
  World.run(async ({ prod }) => {
    await prod.admin.createTopic("dead", { partitions: 3 });
    const partitions = [2, 2, 2, 2, 0, 1, 0, 2, 1, 1];
    const letters = partitions.map((partition, index) => ({
      topic: "dead",
      partition,
      value: `v${index}`,
      headers: [{ key: deadLetterHeaders.failedAt, value: String(index) }],
    }));
    await clientOf(prod).producer().send(letters);
    const seen = [];
    for await (const page of pagesOf(prod.client)) {
      seen.push(...page.open.map(({ record }) => record.text()));
      await page.finish(page.open.filter(({ record }) => record.text() !== "v1"));
    }
    expect(seen).toEqual(numbered(10));
    const { open } = await DeadLetterTopic.read(prod.client, "dead");
    expect(open.map(({ record }) => record.text())).toEqual(["v1"]);
  }));

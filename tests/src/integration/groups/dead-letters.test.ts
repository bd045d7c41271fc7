// Whatever a consumer can read fits into its dead-letter topic and back, and is sent back once.

import { randomBytes } from "node:crypto";
import { countCauses, listLetters } from "@millrace/client-consumer";
import { firstRecordIn } from "@millrace/protocol";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { type ConsumerOptions, deadLetterHeaders, originalOf, type RunOptions } from "millrace";
import { Client } from "millrace/internal";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

let broker: TestBroker;
let client: ReturnType<TestBroker["client"]>;
let calls: string[];

beforeEach(async () => {
  broker = await createTestBroker({ topics: ["jobs"] });
  client = broker.client();
  calls = [];
});
afterEach(() => broker.close());

const soon = { timeout: 20_000 };
const refused = Object.assign(new Error("connect failed"), { code: "ECONNREFUSED" });

/** Runs a handler that fails on every record but "good". */
function work(run: RunOptions = {}, options: ConsumerOptions = {}) {
  const consumer = client.consumer({ group: "g", topics: "jobs", from: "earliest", ...options });
  void consumer.run(
    (record) => {
      calls.push(record.text()?.slice(0, 4) ?? "");
      if (record.text() !== "good") {
        throw new TypeError("fetch failed", { cause: refused });
      }
    },
    { deadLetter: "jobs-dead", ...run },
  );
  return consumer;
}

const send = (value: string | Uint8Array, topic = "jobs") =>
  client.producer({ compressToFit: true }).send({ topic, value });
const open = async (topic = "jobs-dead") => (await client.deadLetters(topic)).open;
const dead = (...parameters: string[]) => millrace(["dead", ...parameters, "-b", broker.url]);

async function expectBuried(value: string | Uint8Array): Promise<void> {
  await send(value);
  await send("good");
  await expect.poll(() => calls.at(-1), soon).toBe("good");
  await expect.poll(async () => (await open()).length, soon).toBe(1);
  const [letter] = await open();
  expect(Buffer.from(value).equals(letter?.record.value ?? Buffer.alloc(0))).toBe(true);
}

describe.each([false, true])("with transactional: %s", (transactional) => {
  it("buries a record that fits only when compressed", async () => {
    work({ transactional });
    await expectBuried("lorem ipsum ".repeat(200_000));
  });

  it("raises the limit of a dead-letter topic that is too small", async () => {
    await broker.createTopic("jobs-dead");
    work({ transactional });
    await expectBuried(randomBytes(1_048_400));
  });

  it("lists the letters of a topic that was deleted during the run", async () => {
    work({ transactional });
    await send("good");
    await expect.poll(() => calls, soon).toEqual(["good"]);
    await client.admin().deleteTopic("jobs-dead");
    await send("bad");
    await expect.poll(() => open().catch(() => []), soon).toHaveLength(1);
    await send("bad");
    await expect.poll(() => open(), soon).toHaveLength(2);
  });
});

it("follows a source topic whose limit is raised during the run", async () => {
  await work().ready();
  await client.admin().alterConfig({ topic: "jobs" }, { set: { "max.message.bytes": 3_000_000 } });
  await expectBuried(randomBytes(2_000_000));
});

it("buries a record that only a codec with a long window makes small enough", async () => {
  work();
  await expectBuried(Buffer.concat(Array(8).fill(randomBytes(300_000))));
});

it("keeps the chain of causes", async () => {
  work();
  await expectBuried("bad");
  expect((await open())[0]?.cause).toBe(
    "TypeError: fetch failed; caused by Error: connect failed (ECONNREFUSED)",
  );
});

it("refuses a dead-letter topic that is read by its partitions", async () => {
  const consumer = client.consumer({ partitions: [{ topic: "jobs", partition: 0 }] });
  await expect(consumer.run(() => {}, { deadLetter: "jobs" })).rejects.toMatchObject({
    code: "INVALID_CONFIG_VALUE",
  });
});

it("lets no letter circle among groups whose patterns match their dead-letter topics", async () => {
  const groups = ["a", "b"];
  for (const group of groups) {
    await broker.createTopic(`jobs-dead-${group}`);
    work({ deadLetter: `jobs-dead-${group}` }, { group, topics: "jobs*", commitIntervalMs: 10 });
  }
  await send("bad");
  const committed = async (group: string) =>
    (await client.admin().listGroupOffsets(group)).map(({ offset }) => offset);
  for (const group of groups) {
    await expect.poll(() => committed(group), soon).toEqual([1, 1, 1]);
  }
  // Each group tries the record, and the other group's letter.
  expect(calls).toHaveLength(4);
  expect(await broker.records("jobs-dead-a")).toHaveLength(1);
});

async function writeLetters(topic: string, causes: readonly string[]): Promise<void> {
  await broker.createTopic(topic);
  const headers = (cause: string, offset: number) => [
    { key: deadLetterHeaders.topic, value: "jobs" },
    { key: deadLetterHeaders.partition, value: "0" },
    { key: deadLetterHeaders.offset, value: String(offset) },
    { key: deadLetterHeaders.message, value: cause },
  ];
  const letters = causes.map((cause, at) => ({ topic, value: cause, headers: headers(cause, at) }));
  await client.producer().send(letters);
}

const alternating = (count: number) => Array.from({ length: count }, (_, at) => "ab"[at % 2] ?? "");

describe("the marks of finished letters", () => {
  it("hold for thousands of letters between open ones", async () => {
    await writeLetters("mix", alternating(8_000));
    const letters = await client.deadLetters("mix");
    await letters.finish(letters.open.filter(({ cause }) => cause === "b"));
    expect((await open("mix")).map(({ cause }) => cause)).toEqual(Array(4_000).fill("a"));
  });

  it("are refused as a whole when they cannot fit", async () => {
    await writeLetters("mix", alternating(45_000));
    const letters = await client.deadLetters("mix");
    const chosen = letters.open.filter(({ cause }) => cause === "b");
    expect(() => letters.checkFinish(chosen)).toThrow("OFFSET_METADATA_TOO_LARGE");
    await expect(letters.finish(chosen)).rejects.toThrow("OFFSET_METADATA_TOO_LARGE");
    expect(letters.open).toHaveLength(45_000);
  });

  it("of two operators add up, also for a topic with the longest name", async () => {
    const topic = "d".repeat(249);
    await writeLetters(topic, ["a", "b", "c"]);
    const [one, other] = [await client.deadLetters(topic), await client.deadLetters(topic)];
    await one.finish(one.open.slice(2));
    await other.finish(other.open.slice(0, 1));
    expect((await open(topic)).map(({ cause }) => cause)).toEqual(["b"]);
  });
});

it("counts and searches letters in the broker", async () => {
  await writeLetters("mix", ["order 1 is Unknown", "timeout", "order 22 is Unknown", "timeout"]);
  const source = { client: Client.clusterOf(client), topic: "mix" };
  await client.deadLetters("mix").then((it) => it.finish(it.open.slice(3)));
  expect((await countCauses(source)).causes).toMatchObject([
    { kind: "order # is Unknown", count: 2, source: "jobs", group: null },
    { kind: "timeout", count: 1 },
  ]);
  const found = async (filter) =>
    (await listLetters(source, { filter })).letters.map(({ record }) => record.offset);
  const filters = [
    { text: "22 IS unk" },
    { kind: "order # is Unknown" },
    { kind: "order" },
    { group: "g" },
  ];
  expect(await Promise.all(filters.map(found))).toEqual([[2], [0, 2], [], []]);
  expect((await dead("drop", "mix", "--search", "UNKNOWN", "--yes")).stdout).toContain("2 records");
  expect(await found({})).toEqual([1]);
});

describe("dead replay", () => {
  it("compresses what needs it, and leaves open only what cannot fit", async () => {
    await writeLetters("mix", ["small"]);
    const limit = { set: { "max.message.bytes": 4_000_000 } };
    await client.admin().alterConfig({ topic: "mix" }, limit);
    await send("lorem ipsum ".repeat(200_000), "mix");
    await send(randomBytes(2_000_000), "mix");
    await send("last", "mix");
    const result = await dead("replay", "mix", "--to", "jobs", "--yes");
    expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining("max.message.bytes") });
    const lengths = (await broker.records("jobs")).map(({ value }) => value?.length);
    expect(lengths).toEqual([5, 2_400_000, 4]);
    expect((await open("mix")).map(({ record }) => record.offset)).toEqual([2]);
  });

  it("addresses one group alone", async () => {
    const consumers = [work({}, { group: "a" }), work({}, { group: "b" })];
    await send("bad");
    await expect.poll(() => open().catch(() => []), soon).toHaveLength(2);
    await Promise.all(consumers.map((consumer) => consumer.close()));
    expect(await dead("replay", "jobs-dead", "--group", "a", "--yes")).toMatchObject({ code: 0 });
    expect((await open()).map(({ group }) => group)).toEqual(["b"]);
    await send("good");
    const firstOf = async (group: string) => {
      await using consumer = client.consumer({ group, topics: "jobs" });
      return (await consumer.records().next()).value?.text();
    };
    expect([await firstOf("a"), await firstOf("b")]).toEqual(["bad", "good"]);
  });

  it.each([[[]], [["--all-groups"]]])(
    "names the first record through three replays with %j",
    async (flags) => {
      work();
      const { offset, partition, timestamp } = await send("bad");
      for (const _ of [1, 2, 3]) {
        await expect.poll(() => open().catch(() => []), soon).toHaveLength(1);
        await dead("replay", "jobs-dead", "--yes", ...flags);
      }
      await using consumer = client.consumer({
        topics: "jobs",
        from: "earliest",
        onReplay: "deliver",
      });
      const named = [];
      for await (const { headers } of consumer.records({ until: "end" })) {
        named.push(firstRecordIn(headers, "jobs"));
      }
      const first = { topic: "jobs", partition, offset, timestamp };
      expect(named).toEqual([undefined, first, first, first]);
    },
  );

  it("hides no record to which a handler has copied the address", async () => {
    await writeLetters("mix", ["a"]);
    await broker.createTopic("results");
    const [letter] = await open("mix");
    const replayed = originalOf(letter as NonNullable<typeof letter>, "jobs", { group: "a" });
    await client.producer().send({ ...replayed, topic: "results" });
    const consumer = client.consumer({ group: "b", topics: "results", from: "earliest" });
    expect((await consumer.records().next()).value?.text()).toBe("a");
  });
});

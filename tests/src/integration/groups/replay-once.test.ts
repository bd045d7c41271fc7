// A replay gives a group each failed record once, in the partition of its key.

import { settleLetters } from "@millrace/client-consumer";
import { silentLogger, withBudgets } from "@millrace/runtime";
import { deadLetterHeaders, originalOf, partitionForKey } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { texts, useKeyedTopics } from "../keys/keyed-topics.js";

const keyed = useKeyedTopics();
const keys = [..."abcdefgh"];

/** Stores a record for each key, and its letter from each group. */
async function failures({ groups = ["billing"], isIndexed = false, partition = undefined }) {
  const { broker, client } = keyed;
  const topic = await keyed.create({ "key.index": `${isIndexed}` });
  const dead = `${topic}-dead`;
  await client.admin().createTopic(dead);
  await client.producer().send(keys.map((key) => ({ topic, key, value: key, partition })));
  const records = await broker.records(topic);
  for (const group of groups.filter((name) => name !== "" && name !== "gone")) {
    await client.admin().alterGroupOffsets(group, [{ topic, partition: 0, offset: 0 }]);
  }
  const letterOf = ({ key, offset, partition, timestamp, value }, group) => {
    const story = { topic, partition, offset, recordTimestamp: timestamp, ...(group && { group }) };
    const headers = Object.entries(story).map(([name, field]) => ({
      key: deadLetterHeaders[name],
      value: `${field}`,
    }));
    return { topic: dead, key, value, headers };
  };
  await client
    .producer()
    .send(groups.flatMap((group) => records.map((record) => letterOf(record, group))));
  return {
    topic,
    dead,
    replay: (...options) =>
      millrace(["dead", "replay", dead, "--yes", ...options, "-b", broker.url]),
    replays: async () =>
      (await broker.records(topic)).filter(
        (it) =>
          !records.some(
            ({ offset, partition }) => offset === it.offset && partition === it.partition,
          ),
      ),
    openCount: async () => (await client.deadLetters(dead)).open.length,
  };
}

it("sends a record once, however many groups have failed and commands run", async () => {
  const { openCount, replay, replays } = await failures({
    groups: ["billing", "mailing", "shipping"],
  });
  const results = await Promise.all([1, 2, 3].map(() => replay("--all-groups")));
  expect(results.map(({ code }) => code)).toEqual([0, 0, 0]);
  expect([texts(await replays()).sort(), await openCount()]).toEqual([keys, 0]);
});

it("sends a letter to the group that failed, and to no other", async () => {
  const { openCount, replay, topic } = await failures({});
  expect(await replay()).toMatchObject({ code: 0 });
  const countOf = async (group) => {
    await using consumer = keyed.client.consumer({ group, topics: topic });
    const lists = [];
    await consumer.runBatches((records) => lists.push(records), { until: "end" });
    return lists.flat().length;
  };
  expect([await countOf("billing"), await countOf("revenue"), await openCount()]).toEqual([
    16, 8, 0,
  ]);
});

it.each(["", "gone"])(
  "leaves a letter of the group %j open without --all-groups",
  async (group) => {
    const { dead, openCount, replay, replays, topic } = await failures({ groups: [group] });
    expect(await replay()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("--all-groups"),
    });
    expect([(await replays()).length, await openCount()]).toEqual([0, 8]);
    const [letter] = (await keyed.client.deadLetters(dead)).open;
    expect(() => originalOf(letter, topic)).toThrow(/allGroups/);
    expect(originalOf(letter, topic, { allGroups: true }).headers).toMatchObject([
      { key: "__dlq.replay.first" },
    ]);
    expect(originalOf(letter, "elsewhere").headers).toEqual([]);
    expect(await replay("--all-groups")).toMatchObject({ code: 0 });
    expect([(await replays()).length, await openCount()]).toEqual([8, 0]);
  },
);

it("counts and finishes the letters of other groups on other pages", async () => {
  const { dead, openCount, replays } = await failures({ groups: ["billing", "mailing"] });
  const settle = (isDryRun) =>
    withBudgets(
      ({ defaultLimit, name }) => (name === "dead.page.letters" ? 3 : defaultLimit),
      () =>
        settleLetters(
          { client: Client.clusterOf(keyed.client), topic: dead },
          { action: "replay", isForAll: true, isDryRun },
        ),
    );
  expect([(await settle(true)).count, await openCount()]).toEqual([8, 16]);
  expect([(await settle(false)).count, await openCount()]).toEqual([8, 0]);
  expect(texts(await replays()).sort()).toEqual(keys);
});

it("adds no event to a key, and leaves a letter without a group open", async () => {
  const { openCount, replay, replays, topic } = await failures({
    groups: ["billing", "mailing", ""],
    isIndexed: true,
  });
  expect(await replay("--all-groups")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("8 letters without an existing group"),
  });
  expect([(await replays()).length, await openCount()]).toEqual([16, 8]);
  expect(texts((await keyed.client.key(topic, "a").read()).records)).toEqual(["a"]);
});

it("returns to the partition that the sender has chosen", async () => {
  const { replay, replays } = await failures({ partition: 0 });
  await replay("--group", "billing");
  expect((await replays()).map(({ partition }) => partition)).toEqual(keys.map(() => 0));
});

it("follows a key that added partitions have moved", async () => {
  const { replay, replays, topic } = await failures({});
  await keyed.client.admin().createPartitions(topic, 7, { allowReordering: true });
  await replay();
  expect(
    (await replays()).map(({ key, partition }) => partition === partitionForKey(key, 7)),
  ).toEqual(keys.map(() => true));
});

it.each([[[]], [[""]], [["first"]], [["-1"]]])(
  "sends each of several letters whose offset is %j",
  async (places) => {
    const { dead, replay, replays, topic } = await failures({ groups: [] });
    const { offset, partition } = deadLetterHeaders;
    const headers = [
      { key: deadLetterHeaders.topic, value: topic },
      ...places.flatMap((value) => [partition, offset].map((key) => ({ key, value }))),
    ];
    await keyed.client.producer().send(keys.map((value) => ({ topic: dead, value, headers })));
    await replay("--all-groups");
    expect(texts(await replays()).sort()).toEqual(keys);
  },
);

it.each([true, false])("tells whether --to adds events to keys: %s", async (isIndexed) => {
  const { replay, topic } = await failures({ isIndexed });
  const { code, stderr } = await replay("--to", topic);
  expect([code, stderr.includes("a new event of its key")]).toEqual([0, isIndexed]);
});

it.each([
  { isIndexed: true, warnings: [] },
  { isIndexed: true, group: null, warnings: [] },
  {
    isIndexed: true,
    group: "billing",
    change: { value: "new" },
    warnings: ["changed key or value"],
  },
  { isIndexed: true, group: "billing", warnings: [] },
  { isIndexed: false, warnings: [] },
])(
  "warns a program once if its replays add events: %j",
  async ({ change, group, isIndexed, warnings }) => {
    const { dead, topic } = await failures({ isIndexed });
    const logged = [];
    const logger = { ...silentLogger, warn: (_, text) => logged.push(text), child: () => logger };
    await using client = keyed.broker.client({ logger });
    const { open } = await client.deadLetters(dead);
    await client
      .producer()
      .send(open.map((letter) => ({ ...originalOf(letter, topic, { group }), ...change })));
    expect(logged).toEqual(warnings.map((text) => expect.stringContaining(text)));
    if (isIndexed && change === undefined) {
      expect(texts((await client.key(topic, "a").read()).records)).toEqual(["a"]);
    }
  },
);

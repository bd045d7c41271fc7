// A replay for one group changes nothing for the other readers of its topic.

import { Streams } from "@millrace/streams";
import { createTestBroker } from "@millrace/testing";
import { type Consumer, type ConsumerOptions, deadLetterHeaders, json, originalOf } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

async function valuesOf(consumer: Consumer, count = Number.POSITIVE_INFINITY): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const record of consumer.records({ until: "end" })) {
    if (values.length === count) {
      break;
    }
    values.push(record.text());
  }
  return values;
}

/** A key has the values 1 and 2. The group `mailer` has read both, and 1 is a dead letter. */
async function scene(letterGroups = ["mailer"]) {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const client = broker.client();
  await client.admin().createTopic("rows", { config: { "cleanup.policy": "compact" } });
  await client.admin().createTopic("rows-dead");
  await client.producer().send(["1", "2"].map((value) => ({ topic: "rows", key: "a", value })));
  const headers = [
    { key: deadLetterHeaders.topic, value: "rows" },
    ...letterGroups.map((value) => ({ key: deadLetterHeaders.group, value })),
  ];
  await client.producer().send({ topic: "rows-dead", key: "a", value: "1", headers });
  const run = (line: string, input = "") =>
    millrace([...line.split(" "), "-b", broker.url], { input });
  const read = async (options: ConsumerOptions = {}, count?: number) => {
    await using consumer = client.consumer({ topics: "rows", from: "earliest", ...options });
    return await valuesOf(consumer, count);
  };
  await read(mailer);
  return { broker, client, read, run };
}

const mailer = { group: "mailer" };
const REPLAY = "dead replay rows-dead --yes";

it("reaches no other reader", async () => {
  const { broker, client, read, run } = await scene();
  expect((await run(REPLAY)).stderr).toMatch(/Kafka's clients/);
  expect(await read(mailer)).toEqual(["1"]);
  expect(await read()).toEqual(["1", "2"]);
  expect(await read({ group: "other" })).toEqual(["1", "2"]);
  expect(await read({ onReplay: "deliver" })).toEqual(["1", "2", "1"]);
  expect(await run("consume rows --from earliest --until-end")).toMatchObject({
    stdout: "1\n2\n",
    stderr: expect.stringContaining("--replays"),
  });
  const response = await fetch(`${broker.url.replace("ws", "http")}/v1/topics/rows`);
  expect(await response.json()).toMatchObject({ records: [{ offset: 0 }, { offset: 1 }] });
  await using table = client.table("rows", { value: json() });
  await table.ready();
  expect(table.get("a")).toBe(2);
});

it("is skipped in a rebuild, also across a restart and a second reset", async () => {
  const { read, run } = await scene();
  await run(REPLAY);
  await read(mailer);
  for (let round = 0; round < 2; round++) {
    await run("groups reset-offsets mailer --to earliest --yes");
    expect(await read(mailer, 1)).toEqual(["1"]);
  }
  expect(await read(mailer)).toEqual(["2"]);
});

it("comes again after a seek only until the group has committed it", async () => {
  const { client, run } = await scene();
  await run(REPLAY);
  await using consumer = client.consumer({ ...mailer, topics: "rows", autoCommit: false });
  expect(await valuesOf(consumer)).toEqual(["1"]);
  consumer.seek("rows", 0, 2);
  expect(await valuesOf(consumer)).toEqual(["1"]);
  await consumer.commit();
  consumer.seek("rows", 0, 0);
  expect(await valuesOf(consumer)).toEqual(["1", "2"]);
});

it("still arrives after a move past it was undone", async () => {
  const { read, run } = await scene();
  await run(REPLAY);
  await run("groups reset-offsets mailer --to latest --yes");
  await run("groups reset-offsets mailer --to offset:2 --yes");
  expect(await read(mailer)).toEqual(["1"]);
});

it("keeps its meaning through an export to another topic", async () => {
  const { read, run } = await scene();
  await run(REPLAY);
  await run("topics create copy");
  const { stdout } = await run("consume rows --from earliest --until-end --replays --json");
  await run("produce copy --input-format records", stdout);
  expect(await read({ topics: "copy" })).toEqual(["1", "2"]);
  expect(await read({ topics: "copy", ...mailer })).toEqual(["1", "2", "1"]);
});

it("is what a replay for all becomes if the key has a newer value", async () => {
  const { read, run } = await scene();
  expect(await run("dead replay rows-dead --all-groups --yes")).toMatchObject({
    code: 0,
    stderr: expect.stringContaining("newer value"),
  });
  expect([await read(), await read(mailer)]).toEqual([["1", "2"], ["1"]]);
});

it("leaves an outdated letter without a group open, until --to names its topic", async () => {
  const { read, run } = await scene([]);
  expect(await run("dead replay rows-dead --yes")).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("newer value"),
  });
  expect(await read()).toEqual(["1", "2"]);
  await run("dead replay rows-dead --to rows --yes");
  expect(await read()).toEqual(["1", "2", "1"]);
});

it("neither holds up nor changes the table of a stream application", async () => {
  const { broker, client, read, run } = await scene();
  await run(REPLAY);
  await Promise.all(["in", "out"].map((topic) => broker.createTopic(topic)));
  await client.producer().send({ topic: "in", key: "a", value: "0" });
  const app = new Streams({ client, name: "app", commitIntervalMs: 10 });
  app
    .stream("in")
    .join(app.table("rows"), (_, row) => row)
    .to("out");
  const stop = new AbortController();
  const running = app.run({ signal: stop.signal });
  await expect.poll(() => read({ topics: "out" })).toEqual(["2"]);
  stop.abort();
  await running;
});

it("hides neither a replay of 0.6.0 nor a record that has copied a replay's headers", async () => {
  const { client } = await scene();
  const [letter] = (await client.deadLetters("rows-dead")).open;
  const replay = originalOf(letter, "rows", { group: "mailer" });
  const headers = [{ key: "__dlq.replay.for", value: "rows/mailer" }];
  await client
    .producer()
    .send([replay, { ...replay, value: "copied" }, { ...replay, value: "earlier", headers }]);
  const reader = client.consumer({ topics: "rows", from: "earliest" });
  expect(await valuesOf(reader)).toEqual(["1", "2", "copied", "earlier"]);
});

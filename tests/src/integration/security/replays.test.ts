// A replay has the operator's rights, so a letter's header alone must not choose its target.

import { deadLetterHeaders } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { alice, clientOf, enforceAcls, PASSWORD, startWithAlice, useScene } from "./scene.js";

useScene();

async function scene(deadLetterTopic: string, user = "alice") {
  const server = await startWithAlice();
  const client = clientOf(server, { auth: alice });
  for (const topic of ["payments", deadLetterTopic]) {
    await client.admin().createTopic(topic);
  }
  await client.producer().send(
    ["orders", "payments"].map((source) => ({
      topic: deadLetterTopic,
      value: source,
      headers: [{ key: deadLetterHeaders.topic, value: source }],
    })),
  );
  const env = { MILLRACE_USER: user, MILLRACE_PASSWORD: PASSWORD };
  const replay = (...more: string[]) =>
    millrace(
      ["dead", "replay", deadLetterTopic, "--all-groups", "--yes", ...more, "-b", server.url],
      { env },
    );
  const endOf = async (topic: string) =>
    (await client.admin().listOffsets(topic, "latest"))[0].offset;
  const ends = () => Promise.all(["orders", "payments"].map(endOf));
  return { client, replay, ends };
}

it("sends a letter only to the topic that its dead-letter topic is named after", async () => {
  const { ends, replay } = await scene("orders-dead");
  expect(await replay()).toMatchObject({ code: 1, stderr: expect.stringContaining("payments") });
  expect(await ends()).toEqual([1, 0]);
  expect(await replay("--to", "orders")).toMatchObject({ code: 0 });
  expect(await ends()).toEqual([2, 0]);
});

it("replays a dead-letter topic of any name to the sources that the operator names", async () => {
  const { ends, replay } = await scene("failures");
  expect(await replay("--allow", "payments")).toMatchObject({ code: 1 });
  expect(await ends()).toEqual([0, 1]);
  expect(await replay("--allow", "payments", "--allow", "orders")).toMatchObject({ code: 0 });
  expect(await ends()).toEqual([1, 1]);
});

it.each([
  ["orders-dead", "the dead-letter topic itself"],
  ["", "it is empty"],
])("refuses the target %j", async (target, reason) => {
  const { replay } = await scene("orders-dead");
  expect(await replay("--to", target)).toMatchObject({
    code: 64,
    stderr: expect.stringContaining(reason),
  });
});

it("lists a record without a source, leaves it open, and replays the others", async () => {
  const { client, ends, replay } = await scene("orders-dead");
  await client.producer().send({ topic: "orders-dead", value: "stray" });
  const listed = { code: 1, stderr: expect.stringMatching(/without a source topic \(\d+@\d+\)/) };
  expect(await replay()).toMatchObject(listed);
  expect(await ends()).toEqual([1, 0]);
  expect(await replay("--allow", "payments")).toMatchObject(listed);
  expect(await ends()).toEqual([1, 1]);
  expect((await client.deadLetters("orders-dead")).open).toHaveLength(1);
  expect((await replay()).stderr).toContain("none of its open records");
});

it("sends a letter that its source confirms to its own group, if its writers could repeat it anyway", async () => {
  const { client, ends, replay } = await scene("failures");
  await enforceAcls(client);
  const topic = "payments";
  await client.producer().send({ topic, value: "paid" });
  await client.admin().alterGroupOffsets("shop", [{ topic, partition: 0, offset: 0 }]);
  const letter = (value: string, offset: number, recordTimestamp: number) => {
    const story = { topic, partition: 0, offset, group: "shop", recordTimestamp };
    const headers = Object.entries(story).map(([name, fact]) => ({
      key: deadLetterHeaders[name as keyof typeof story],
      value: String(fact),
    }));
    return { topic: "failures", value, headers };
  };
  await client
    .producer()
    .send([letter("paid", 0, 1), letter("forged", 0, 2), letter("paid", 99_999, 3)]);
  for (const [operation, resourceType, name] of [
    ["write", "topic", "failures"],
    ["read", "topic", topic],
    ["read", "group", "shop"],
  ] as const) {
    expect(await ends()).toEqual([0, 1]);
    await client.admin().acls.add([
      {
        principal: "bob",
        effect: "allow",
        operation,
        resourceType,
        name,
        patternType: "literal",
      },
    ]);
    expect((await replay()).stderr).toContain("--allow");
  }
  expect(await ends()).toEqual([0, 2]);
  await using consumer = client.consumer({
    topics: topic,
    from: { offset: 1 },
    onReplay: "deliver",
  });
  const { value: record } = await consumer.records().next();
  expect([record?.text(), record?.header("__dlq.replay.for")]).toEqual(["paid", "payments/shop"]);

  const rights = [
    { operation: "write", resourceType: "topic", patternType: "prefixed", name: "fail" },
  ] as const;
  await client.admin().tokens.create({ rights });
  await client.producer().send(letter("paid", 0, 4));
  await replay();
  expect(await ends()).toEqual([0, 2]);
});

it("needs no right beyond the two topics and the marks", async () => {
  const { client, ends, replay } = await scene("orders-dead", "bob");
  await client.admin().users.create("bob", PASSWORD);
  await enforceAcls(client);
  const name = "millrace-dead-letters-orders-dead";
  const right = { principal: "bob", effect: "allow", operation: "all" } as const;
  await client.admin().acls.add([
    { ...right, resourceType: "topic", patternType: "prefixed", name: "orders" },
    { ...right, resourceType: "group", patternType: "literal", name },
  ]);
  expect((await replay("--allow", "payments")).stderr).toMatch(/bob lacks.*"write".*payments/);
  expect(await ends()).toEqual([1, 0]);
});

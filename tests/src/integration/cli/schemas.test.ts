// `millrace schemas`, and registered records in `produce` and `consume`.

import { createTestBroker } from "@millrace/testing";
import { Millrace } from "millrace";
import { afterAll, expect, it } from "vitest";
import { runInProcess } from "../../support/cli/in-process.js";
import { millrace } from "../../support/cli/millrace.js";

const broker = await createTestBroker();
const client = new Millrace(broker.url);

afterAll(async () => {
  await client.close();
  await broker.close();
});

const run = (line: string, ...input: (string | Uint8Array)[]) =>
  runInProcess([...line.split(" "), "-b", broker.url], input);
const consume = async (line: string) =>
  (await run(`consume ${line} --from earliest --until-end`)).stdout;
const avro = (type: string) =>
  JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type }] });

async function topicWith(topic: string, schema?: string): Promise<void> {
  await client.admin().createTopic(topic, { partitions: 1 });
  if (schema !== undefined) {
    expect((await run(`schemas register ${topic}-value -`, schema)).error).toBeUndefined();
  }
}

it("registers, lists, prints, checks, configures and deletes", async () => {
  const utf16 = Buffer.from(`\ufeff${avro("int")}\r\n`, "utf16le");
  expect(JSON.parse((await run("schemas register a - --json", utf16)).stdout)).toMatchObject({
    version: 1,
  });
  expect((await run("schemas list")).stdout).toMatch(/^a +1 +\d+ +AVRO$/m);
  expect(JSON.parse((await run("schemas get a")).stdout)).toEqual(JSON.parse(avro("int")));
  const check = (type: string) =>
    millrace(["schemas", "check", "a", "-", "-b", broker.url], { input: avro(type) });
  expect(await check("long")).toMatchObject({ code: 0 });
  expect(await check("string")).toMatchObject({ code: 1, stdout: expect.stringContaining("id") });
  expect((await run("schemas config a --compatibility none")).stdout).toBe("NONE\n");
  expect(await check("string")).toMatchObject({ code: 0 });
  expect((await run("schemas register a -", '{"type":"string"}')).error).toMatchObject({
    code: "USAGE",
  });
  expect((await run("schemas delete a --permanent --yes")).error).toBeUndefined();
  expect(await client.schemas.subjects()).not.toContain("a");
});

it.each([
  ["avro", avro("long")],
  ["protobuf", 'syntax = "proto3"; message Order { int64 id = 1; }'],
  ["json", '{"type":"object","properties":{"id":{"type":"integer"}}}'],
])(
  "encodes and decodes %s, stops at a line that does not match, and copies exactly",
  async (topic, schema) => {
    await topicWith(topic, schema);
    const line = '{"id":9007199254740993}';
    const { error } = await run(`produce ${topic}`, `${line}\n{"id":"x"}\n${line}\n`);
    expect(error).toMatchObject({ exitCode: 65, message: expect.stringMatching(/Line 2.*id/) });
    expect(await consume(topic)).toBe(`${line}\n`);
    const json = await consume(`${topic} --json`);
    expect(json).toContain(`"decoded":{"value":${line}}`);
    await run(`produce ${topic} -i records`, json);
    const [first, copy] = await broker.records(topic);
    expect([copy?.value, copy?.headers]).toEqual([first?.value, first?.headers]);
    expect(await consume(`${topic} --json --raw`)).not.toContain("decoded");
  },
);

it("leaves an unregistered topic alone, even if its bytes begin like an id", async () => {
  await topicWith("plain");
  const { id } = await client.schemas.register("other", { schemaType: "AVRO", schema: '"int"' });
  const value = Uint8Array.of(0, 0, 0, 0, id, 2);
  await client.producer().send({ topic: "plain", value });
  expect(await run("consume plain --from earliest --until-end")).toMatchObject({
    stdout: `${Buffer.from(value).toString()}\n`,
    stderr: "",
  });
});

it("reads a nested message whose writer counts a map's entry type", async () => {
  // The file below as a descriptor, in which M nests LEntry, A and B.
  const descriptor =
    "IlsKAU0SFAoBbBgBIAMoCzIJLk0uTEVudHJ5GiQKBkxFbnRyeRIJCgNrZXkYASgJEgsKBXZhbHVlGAIoCToCOAEaDAoBQRIHCgFhGAEoBRoMCgFCEgcKAWIYASgF";
  const register = (schema: string) =>
    client.schemas.register("nested-value", { schemaType: "PROTOBUF", schema });
  await topicWith("nested");
  const asText = await register(
    "message M { map<string, string> l = 1; message A { optional int32 a = 1; } message B { optional int32 b = 1; } }",
  );
  const found = await client.schemas.find("nested-value", {
    schemaType: "PROTOBUF",
    schema: descriptor,
  });
  expect(found?.id).toBe(asText.id);

  // Confluent's JavaScript client counts like the text.
  const fromJavaScript = await fetch(
    `${broker.url.replace("ws", "http")}/subjects/nested-value/versions`,
    {
      method: "POST",
      headers: { "confluent-client-version": "javascript/1.10.1" },
      body: JSON.stringify({ schemaType: "PROTOBUF", schema: descriptor }),
    },
  );
  expect(await fromJavaScript.json()).toEqual({ id: asText.id });

  const { id } = await register(descriptor);
  const records = [id, asText.id].map((each) => ({
    topic: "nested",
    value: Uint8Array.of(0, 0, 0, 0, each, 4, 0, 2, 8, 5),
  }));
  await client.producer().send(records);
  expect(await run("consume nested --from earliest --until-end")).toMatchObject({
    stdout: '{"a":5}\n{"b":5}\n',
    stderr: expect.stringMatching(
      `^warning: schema ${asText.id}: a record is read as M.B, [^\n]*\n$`,
    ),
  });
});

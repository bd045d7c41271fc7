// `produce` converts CSV by the topic's schema, and names the cause of input that does not fit.

import { createTestBroker } from "@millrace/testing";
import { afterAll, describe, expect, it } from "vitest";
import { runInProcess } from "../../support/cli/in-process.js";

const broker = await createTestBroker();
const client = broker.client();
let topicCount = 0;

afterAll(() => broker.close());

const run = (line: string, input = "") =>
  runInProcess([...line.split(" "), "-b", broker.url], [input]);

async function topicWith(value: unknown, key?: unknown): Promise<string> {
  const topic = `topic-${topicCount++}`;
  await broker.createTopic(topic, { partitions: 1 });
  for (const [part, schema] of Object.entries({ value, key }).filter(([, each]) => each)) {
    const text = typeof schema === "string" ? schema : JSON.stringify(schema);
    const type = /^"|^\[/.test(text) ? " --type avro" : "";
    expect((await run(`schemas register ${topic}-${part} -${type}`, text)).error).toBeUndefined();
  }
  return topic;
}

/** Returns the stored values as JSON lines, or the error's message and hint. */
async function produce(topic: string, options: string, input: string): Promise<string> {
  const { error } = await run(`produce ${topic} ${options}`.trim(), input);
  return error === undefined
    ? (await run(`consume ${topic} --from earliest --until-end`)).stdout.trimEnd()
    : `${error.message} ${error.hint}`;
}

const closed = (properties) => ({ type: "object", properties, additionalProperties: false });
const record = (types) => ({
  type: "record",
  name: "Row",
  fields: Object.entries(types).map(([name, type]) => ({ name, type })),
});
const CSV = "-i csv --header-row";

describe("CSV fields", () => {
  it.each([
    [
      "JSON Schema",
      {
        ...closed({
          id: { $ref: "#/definitions/id" },
          zip: { type: "string" },
          total: { anyOf: [{ type: "number" }, { type: "null" }] },
          paid: { type: "boolean" },
          tags: { type: "array" },
        }),
        definitions: { id: { type: "integer" } },
      },
    ],
    [
      "Avro",
      record({
        id: "long",
        zip: "string",
        total: ["null", "double"],
        paid: "boolean",
        tags: { type: "array", items: "int" },
      }),
    ],
    [
      "Protobuf",
      `syntax = "proto3"; message Row {
        int64 id = 1; string zip = 2; double total = 3; bool paid = 4; repeated int32 tags = 5; }`,
    ],
  ])("get the types of %s", async (_, schema) => {
    const input = 'id,zip,total,paid,tags\n9007199254740993,01067,12.5,TRUE,"[1,2]"\n';
    expect(await produce(await topicWith(schema), CSV, input)).toBe(
      '{"id":9007199254740993,"zip":"01067","total":12.5,"paid":true,"tags":[1,2]}',
    );
  });

  it("become Avro's decimals and times", async () => {
    const total = ["null", { type: "bytes", logicalType: "decimal", precision: 20, scale: 2 }];
    const schema = record({ total, at: { type: "long", logicalType: "timestamp-millis" } });
    const rows = "1200;1970-01-01 01:00:01+01\n1.234.567.890.123.456,7;5\n;5\n";
    const topic = await topicWith(schema);
    expect((await produce(topic, CSV, `total;at\n${rows}`)).split("\n")).toEqual([
      '{"total":"1200.00","at":1000}',
      '{"total":"1234567890123456.70","at":5}',
      '{"total":null,"at":5}',
    ]);
    expect(await produce(topic, CSV, "total,at\n1.2E+15,5\n")).toMatch(/"total".*all its digits/);
    expect(await produce(topic, CSV, "total,at\n1,2026-03-02 14:30\n")).toMatch(/"at".*its zone/);
  });

  it("become Protobuf's well-known types", async () => {
    const topic = await topicWith(`syntax = "proto3";
      import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
      message Row { google.protobuf.Timestamp at = 1; google.protobuf.Int32Value n = 2; }`);
    expect(await produce(topic, CSV, "at,n\n2026-03-02 14:30:00+01,0\n,\n")).toBe(
      '{"at":"2026-03-02T13:30:00Z","n":0}',
    );
  });

  it("are null, absent or text when they are empty", async () => {
    const types = { a: ["integer", "null"], b: "integer", c: "string", d: "integer" };
    const schema = closed(
      Object.fromEntries(Object.entries(types).map(([name, type]) => [name, { type }])),
    );
    expect(await produce(await topicWith(schema), CSV, "a,b,c,d\n,,,4.0\n")).toBe(
      '{"a":null,"c":"","d":4}',
    );
  });

  it("choose a branch of a union and of a oneof", async () => {
    const union = await topicWith(record({ n: ["int", "double"] }));
    expect(await produce(union, CSV, "n\n1\n1.5\n")).toBe('{"n":{"int":1}}\n{"n":{"double":1.5}}');
    const oneof = await topicWith(
      'syntax = "proto3"; message M { oneof o { string a = 1; string b = 2; } }',
    );
    expect(await produce(oneof, CSV, "a,b\n,x\n")).toBe('{"b":"x"}');
  });

  it("become keys and whole values", async () => {
    const topic = await topicWith('"int"', '"string"');
    expect(await produce(topic, "-i csv --key-column 1", '007,+5\n"""a""",6\n')).toBe("5\n6");
    const { stdout } = await run(`consume ${topic} --from earliest --until-end --json`);
    expect(stdout).toMatch(/"decoded":{"key":"007".*"decoded":{"key":"a"/s);
  });

  it.each([
    ["12,5", "", '{"n":12.5,"m":"x"}'],
    ["1.234,5", "", '{"n":1234.5,"m":"x"}'],
    ["1,234.5", "", '{"n":1234.5,"m":"x"}'],
    ["1 234 567", "", '{"n":1234567,"m":"x"}'],
    ["1.250", " --decimal-mark ,", '{"n":1250,"m":"x"}'],
    ["1.250", " --decimal-mark .", '{"n":1.250,"m":"x"}'],
    ["1.250", "", "--decimal-mark"],
    ["1,250", "", "--decimal-mark"],
    ["1.5", " --decimal-mark ,", 'Line 2: Column "n": "1.5" is not a number'],
    ["12 EUR", "", 'Line 2: Column "n": "12 EUR" is not a number'],
  ])("read the number %s%s", async (field, option, expected) => {
    const topic = await topicWith(closed({ n: { type: "number" }, m: { type: "string" } }));
    expect(await produce(topic, CSV + option, `n;m\n${field};x\n`)).toContain(expected);
  });
});

describe("lines of JSON", () => {
  const schema = closed({ id: { type: "integer" }, code: { enum: ["a-1"], pattern: "a\\-1" } });

  it.each([
    ['{"id":1}\n   \n\n{"id":2}\n', '{"id":1}\n{"id":2}'],
    ['{"id":1,"remarks":"x"}\n', 'the property "remarks"'],
    ['{"code":"b"}\n', '["a-1"]'],
    ['[\n  {"id":1}\n]\n', "continues on the next line"],
    ['[{"id":1}]\n', "jq -c '.[]'"],
    ["id,code\n", "--input-format csv"],
  ])("%j are stored, or their fault is named", async (input, expected) => {
    expect(await produce(await topicWith(schema), "", input)).toContain(expected);
  });
});

it("a schema file may have comments and trailing commas, and an error names its line", async () => {
  const topic = await topicWith('// exported\n{"type": "object", "title": "a//b,]", /* x */\n}');
  expect((await client.schemas.get(`${topic}-value`)).schema).toBe(
    '{"type":"object","title":"a//b,]"}',
  );
  const { error } = await run("schemas register broken -", '\n{\n"type" "object"}');
  expect(error.message).toContain("line 3");
});

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { runInProcess } from "../../support/cli/in-process.js";

let broker: TestBroker;
let topicCount = 0;
beforeAll(async () => {
  broker = await createTestBroker();
});
afterAll(() => broker.close());

const run = (argv: string[], chunks?: (string | Uint8Array)[]) =>
  runInProcess([...argv, "--bootstrap", broker.url], chunks);

async function newTopic(partitions = 1, config = {}) {
  const name = `t${topicCount++}`;
  await broker.createTopic(name, { partitions, config });
  return name;
}

async function produce(input: string | Uint8Array | Uint8Array[], flags = "", config = {}) {
  const topic = await newTopic(1, config);
  const argv = ["produce", topic, ...flags.split(" ").filter(Boolean)];
  const result = await run(argv, Array.isArray(input) ? input : [input]);
  const records = await broker.records(topic);
  return { ...result, records, pairs: records.map((each) => [each.keyText(), each.text()]) };
}

const utf16 = (text: string) => Buffer.from(text, "utf16le");
const forms: Record<string, (text: string) => Buffer> = {
  plain: (text) => Buffer.from(text),
  "no last line feed": (text) => Buffer.from(text.trimEnd()),
  "blank last lines": (text) => Buffer.from(`${text}\n \r\n`),
  "UTF-8 with a mark and CRLF": (text) => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`),
  "UTF-16LE": (text) => utf16(`\ufeff${text.replaceAll("\n", "\r\n")}`),
  "UTF-16BE": (text) => utf16(`\ufeff${text}`).swap16(),
};

describe.each([
  ["lines", "-k ,", "42,Köln\n43,東京\n"],
  ["csv", "-i csv --key-column 1", '42;Köln\n"43";"東京"\n'],
  ["tsv", "-i tsv --key-column id --value-column city", "id\tcity\n42\tKöln\n43\t東京\n"],
  ["records", "-i records", '{"key":"42","value":"Köln"}\n{"key":"43","value":"東京"}\n'],
])("produce reads %s", (_, flags, text) => {
  it.each(Object.entries(forms))("as %s, whole and byte by byte", async (_, save) => {
    const bytes = save(text);
    for (const input of [bytes, Array.from(bytes, (byte) => Uint8Array.of(byte))]) {
      expect(await produce(input, flags)).toMatchObject({
        error: undefined,
        pairs: [
          ["42", "Köln"],
          ["43", "東京"],
        ],
      });
    }
  });
});

describe("lines", () => {
  it.each([
    ["61000aff00", "", ["6100", "ff00"]],
    ["fffe0d410a", "--encoding binary", ["fffe0d41"]],
    ["610062006300", "--delimiter \\0", ["61", "62", "63"]],
    ["efbbbf610a0a", "--encoding binary", ["efbbbf61", ""]],
    ["0a", "", [""]],
  ])("keep the bytes %s", async (hex, flags, values) => {
    const { records } = await produce(Buffer.from(hex, "hex"), flags);
    expect(records.map(({ value }) => Buffer.from(value ?? []).toString("hex"))).toEqual(values);
  });

  it("are converted from a named encoding", async () => {
    const { pairs } = await produce(Buffer.from([0xf6, 0x80, 0x0a]), "--encoding windows-1252");
    expect(pairs).toEqual([[null, "ö€"]]);
  });

  it.each(['"Smith, Ann",paid\r\n', '"7","paid"\r\n', "42;12,50\r\n43;7\r\n", "1,a\r2,b\r"])(
    "refuse %j, which a comma would split wrongly",
    async (text) => {
      expect(await produce(text, "-k ,")).toMatchObject({
        error: { exitCode: 65, message: expect.stringContaining("Line 1:") },
        pairs: [],
      });
      expect((await produce(text, "-k , -i lines")).error).toBeUndefined();
    },
  );

  it("keep JSON after the key, and count the odd lines", async () => {
    const { pairs, stderr } = await produce('"a",{"b":"c;d"}\n\nbare\n', "-k ,");
    expect(pairs).toEqual([
      ['"a"', '{"b":"c;d"}'],
      [null, ""],
      [null, "bare"],
    ]);
    expect(stderr).toMatch(/empty.*line 2.*\n.*separator.*line 3/);
  });

  it("stay values with --json, which points to the record format", async () => {
    const line = '{"topic":"a","partition":0,"offset":0,"timestamp":1,"key":"k","value":"v"}';
    const { pairs, stderr, stdout } = await produce(line, "--json");
    expect(pairs).toEqual([[null, line]]);
    expect(JSON.parse(stdout)).toMatchObject({ records: 1, failed: 0 });
    expect(stderr).toContain("--input-format records");
  });
});

describe("CSV", () => {
  it.each([
    ['"Smith, Ann",paid\r\n', "1", ["Smith, Ann", "paid"]],
    ["42;12,50\r\n43;7\r\n", "1", ["42", "12,50"]],
    ['ID, Name\n7, "Smith, Ann"\n', "id", ["7", '{"ID":"7","Name":"Smith, Ann"}']],
    ["sep=;\n42;12,50\n", "1", ["42", "12,50"]],
    ['a,"say ""hi""\nagain",007\n', "1", ["a", '["say \\"hi\\"\\nagain","007"]']],
    ["name, id,\r,,\rAnn,007,\r", "id", ["007", '{"name":"Ann","id":"007"}']],
  ])("reads %j", async (text, column, first) => {
    const { error, pairs } = await produce(text, `-i csv --key-column ${column}`);
    expect([error, pairs[0]]).toEqual([undefined, first]);
  });

  it.each([
    ["42;12,50\n", "", 1, 0],
    ['a,"b\r\nc"\r\nd,e,f\r\n', "", 3, 1],
    ['a,b\nc,"d\ne,f\n', "", 2, 1],
    ['a,b\nc,d"e\ne,f\n', "", 2, 1],
    ["a,b\nK\xf6ln,c\n", "", 2, 1],
    ["Orders,\nid,city\n", "--header-row", 2, 0],
    ["id,id\n1,2\n", "--header-row", 1, 0],
    ["id,city\n1,2\n", "--key-column town", 1, 0],
  ])("refuses %j and names the line", async (text, flags, line, stored) => {
    const { error, pairs } = await produce(Buffer.from(text, "latin1"), `-i csv ${flags}`);
    expect(error).toMatchObject({
      exitCode: 65,
      message: expect.stringContaining(`Line ${line}:`),
    });
    expect(pairs).toHaveLength(stored);
  });

  it("has options that other formats refuse", async () => {
    expect((await produce("a,b\n", "--key-column 1")).error).toMatchObject({ code: "USAGE" });
  });
});

it.each([
  ["csv", "a,b\n"],
  ["json", '{"a":1}'],
  ["records", '{"value":"a"}\n'],
])("refuses %s in UTF-16 without a mark, and takes it with --encoding", async (format, text) => {
  const refused = await produce(utf16(text), `-i ${format}`);
  expect(refused).toMatchObject({ error: { exitCode: 65 }, pairs: [] });
  expect((await produce(utf16(text), `-i ${format} --encoding utf-16le`)).pairs).toHaveLength(1);
});

it("keeps the NUL bytes that pad a field of a table", async () => {
  const { pairs } = await produce(
    "id,city\n42,Bonn\0\0\n",
    "-i csv --key-column id --value-column city",
  );
  expect(pairs).toEqual([["42", "Bonn\0\0"]]);
});

describe("a file's name", () => {
  async function produceFile(name: string, text: string, flags = "") {
    const folder = await mkdtemp(join(tmpdir(), "millrace-input-"));
    onTestFinished(() => rm(folder, { recursive: true }));
    await writeFile(join(folder, name), text);
    return await produce("", `--file ${join(folder, name)} ${flags}`);
  }

  it.each([
    ['{\n  "id": 1,\n  "to": "a } b"\n}\n', ['{"id":1,"to":"a } b"}']],
    ['[\n  {"id": 1},\n  [2]\n]', ['{"id":1}', "[2]"]],
    ["[[1]\n,[2]]", ["[1]", "[2]"]],
    ['{"id":1}\r\n\r\n{"id":2}{"id":3}', ['{"id":1}', '{"id":2}', '{"id":3}']],
    ["[1,2]\n[3,4]\n", ["[1,2]", "[3,4]"]],
    ['9007199254740993 "a b" null', ["9007199254740993", '"a b"', "null"]],
  ])("makes JSON of %j", async (text, values) => {
    const { error, pairs, stderr } = await produceFile("event.JSON", text);
    expect([error, pairs.map(([, value]) => value)]).toEqual([undefined, values]);
    expect(stderr).toContain("read as JSON");
  });

  it("names the line of a value that is cut short", async () => {
    const { error, pairs } = await produceFile("events.json", '{"id":1}\n{"id":\n');
    expect([error?.message.slice(0, 7), pairs.length]).toEqual(["Line 2:", 1]);
  });

  it("points to the record format for the output of consume --json", async () => {
    const line = '{"topic":"a","partition":0,"offset":0,"timestamp":1,"key":"k","value":"v"}';
    expect((await produceFile("dump.json", line)).stderr).toContain("--input-format records");
  });

  it("yields to an option of lines", async () => {
    expect((await produceFile("a.json", "k:{}\n", "-k :")).pairs).toEqual([["k", "{}"]]);
  });

  it("asks how to read a table", async () => {
    const text = "id,city\n7,Köln\n";
    expect(await produceFile("a.csv", text)).toMatchObject({ error: { code: "USAGE" }, pairs: [] });
    const { pairs } = await produceFile("a.csv", text, "--key-column id --value-column city");
    expect(pairs).toEqual([["7", "Köln"]]);
    expect((await produceFile("a.csv", text, "-i lines")).pairs).toHaveLength(2);
  });
});

describe("a failed produce", () => {
  it("stops at a record that is too large, and says what is stored", async () => {
    const large = Buffer.from(crypto.getRandomValues(new Uint8Array(5_000))).toString("base64");
    const { error, pairs } = await produce(`a\n${large}\nc\n`, "", { "max.message.bytes": "1000" });
    expect(pairs).toEqual([[null, "a"]]);
    expect(error).toMatchObject({
      message: expect.stringMatching(/^Line 2: /),
      hint: expect.stringMatching(/Stored: 1 record\. Not stored: line 2\. .* line 2 /),
    });
  });

  it("names the items of a JSON array, which can share a line", async () => {
    const large = Buffer.from(crypto.getRandomValues(new Uint8Array(5_000))).toString("base64");
    const refused = await produce(`[1,2,"${large}",4]`, "-i json", { "max.message.bytes": "1000" });
    expect(refused.error?.hint).toContain("Stored: 2 records. Not stored: item 3.");
    const malformed = await produce("[1,2,x,4]", "-i json");
    expect(malformed.error?.hint).toContain("No record after that of item 2 was sent.");
  });

  it("takes the keys of a JSON array from a field, and stops at an item without one", async () => {
    const items = ['{"by":{"id":"Köln"}}', '{"by":{"id":7}}'];
    for (const unfit of ["{}", "null", '{"by":{"id":null}}', '{"by":{"id":9007199254740993}}']) {
      const { error, pairs } = await produce(`[${items},${unfit}]`, "-i json --key-field by.id");
      expect(error?.message).toContain("Item 3 has no usable field");
      expect(pairs).toEqual([
        ["Köln", items[0]],
        ["7", items[1]],
      ]);
    }
    expect((await produce("[]", "-i json --key-column id")).error?.hint).toContain("--key-field");
  });

  it("takes the keys of JSON lines from a field, and says why a line has none", async () => {
    const line = '{"_id": {"$oid": "a1"}}';
    for (const [unfit, hint] of [
      ["{}", "missing"],
      ["text", "not JSON"],
      ['{"_id":{"$oid":9007199254740993}}', "2^53"],
    ]) {
      const { error, pairs } = await produce(`${line}\n${unfit}\n`, "--key-field _id.$oid");
      expect(error?.hint).toContain(hint);
      expect(pairs).toEqual([["a1", line]]);
    }
  });

  it("skips blank lines between JSON lines that have keys", async () => {
    const { error, pairs } = await produce('{"id":1}\r\n\r\n \n{"id":2}\r\n', "--key-field id");
    expect(error).toBeUndefined();
    expect(pairs.map(([key]) => key)).toEqual(["1", "2"]);
  });

  it("lists the lines that the broker refused", async () => {
    const { error, pairs } = await produce("a\nb\n", "", { "cleanup.policy": "compact" });
    expect(pairs).toEqual([]);
    expect(error?.hint).toContain("Nothing was stored");
  });

  it("stops at a partition that the topic lacks, unless keys choose", async () => {
    const input = '{"value":"a"}\n{"value":"b","partition":3}\n{"value":"c"}\n';
    const { error, pairs } = await produce(input, "-i records");
    expect(pairs).toEqual([[null, "a"]]);
    expect(error?.hint).toContain("--repartition");
    expect((await produce(input, "-i records --repartition")).pairs).toHaveLength(3);
  });

  it.each([
    [[], false],
    [["--record-id", "{line}"], true],
    [["--record-id", "{value}"], true],
  ])(
    "with %j, stores each record once by the advice for a missing partition",
    async (ids, warns) => {
      const topic = await newTopic(2);
      const lines = [0, 1, 2, 3].map(
        (partition) => `{"value":"v${partition}","partition":${partition}}\n`,
      );
      const argv = ["produce", topic, "-i", "records"];
      const { hint } = (await run([...argv, ...ids], lines)).error;
      expect(hint.includes("only for records that no run has stored")).toBe(warns);
      const rest = lines.slice(Number(/Stored: (\d+)/.exec(hint)[1]));
      const nextIds = /(--record-id) '?(rest-\{line\})/.exec(hint)?.slice(1) ?? ids;
      await run([...argv, ...nextIds, "--partition", "0"], rest);
      const values = (await broker.records(topic)).map((record) => record.text());
      expect(values.sort()).toEqual(["v0", "v1", "v2", "v3"]);
    },
  );
});

it("any records survive consume into produce", async () => {
  const text = fc.string({ unit: "binary" });
  const utf8 = text.map((each) => new TextEncoder().encode(each));
  const bytes = fc.option(fc.oneof(fc.uint8Array(), utf8));
  const record = fc.record({
    partition: fc.nat(2),
    timestamp: fc.nat(1_700_000_000_000),
    key: bytes,
    value: bytes,
    headers: fc.array(fc.record({ key: text, value: bytes }), { maxLength: 3 }),
  });
  const plain = (data: Uint8Array | null) => data && [...data];
  const contentOf = async (topic: string) =>
    (await broker.records(topic)).map(({ headers, key, offset, partition, timestamp, value }) => [
      [partition, offset, timestamp, plain(key), plain(value)],
      headers.map((header) => [header.key, plain(header.value)]),
    ]);
  const producer = broker.client().producer();
  await fc.assert(
    fc.property(fc.array(record, { minLength: 1, maxLength: 30 }), async (records) => {
      const settings = { "retention.ms": "-1" };
      const [topic, copy] = [await newTopic(3, settings), await newTopic(3, settings)];
      await producer.send(records.map((each) => ({ ...each, topic })));
      const { stdout } = await run([
        "consume",
        topic,
        "--from",
        "earliest",
        "--until-end",
        "--json",
      ]);
      expect((await run(["produce", copy, "-i", "records"], [stdout])).error).toBeUndefined();
      const copied = await contentOf(copy);
      expect(copied).toHaveLength(records.length);
      expect(copied).toEqual(await contentOf(topic));
    }),
    { numRuns: 30 },
  );
});

describe("times and durations", () => {
  it("are converted in --set", async () => {
    await run(["topics", "create", "week", "--set", "retention.ms=7d"]);
    expect((await run(["topics", "describe", "week", "--json"])).stdout).toContain("604800000");
    const refused = await run(["topics", "alter", "week", "--set", "retention.ms=1M"]);
    expect(refused.stderr).toContain("minutes or months");
  });

  it("are shown in the plan of reset-offsets", async () => {
    const topic = await newTopic();
    const stamps = [1_772_409_599_000, 1_772_409_600_000];
    const producer = broker.client().producer();
    await producer.send(stamps.map((timestamp) => ({ topic, timestamp, value: "" })));
    const plan = (to: string, ...more: string[]) =>
      run(["groups", "reset-offsets", "g", "-t", topic, "--dry-run", "--to", to, ...more]);
    expect(JSON.parse((await plan("timestamp:1772409600", "--json")).stdout)).toMatchObject({
      timestamp: stamps[1],
      partitions: [{ newOffset: 1 }],
    });
    expect((await plan("1772409600")).stderr).toMatch(/2026-03-0[12] \d\d:\d\d:00 (UTC|[+-])/);
    expect((await plan("2026-06-31")).stderr).toContain("does not exist");
  });
});

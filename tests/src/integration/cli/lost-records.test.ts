import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  firstRecordHeader,
  formatIdMark,
  RECORD_MARK_HEADER,
  RecordBatchBuilder,
  readBatchHeader,
  transactionMarker,
} from "@millrace/protocol";
import { createNodeRuntime } from "@millrace/runtime/node";
import { Millrace } from "millrace";
import { afterAll, beforeAll, expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { scratchFolder } from "../../support/command/scratch.js";
import { BrokerProcess } from "../../support/process/broker-process.js";

const SEGMENT = "00000000000000000000.log";
const root = scratchFolder("lost-records");
const data = join(root, "data");
const file = join(root, "copy", SEGMENT);
let broker: BrokerProcess;
let client: Millrace;

const run = (...words) => millrace([...words, "-b", broker.url]);
const writeNote = (note) => writeFileSync(join(root, "copy", "note.json"), JSON.stringify(note));

async function read(topic) {
  const lines = [];
  for await (const record of client
    .consumer({ topics: topic, from: "earliest" })
    .records({ until: "end" })) {
    lines.push(`${record.partition} ${record.text()} ${record.timestamp}`);
  }
  return lines;
}

/** A plain record, then a committed and an aborted transaction, each with its marker. */
function segment() {
  const { compute } = createNodeRuntime();
  const batch = (value, timestamp, producer) => {
    const builder = new RecordBatchBuilder();
    builder.append({ key: null, value, timestamp });
    return builder.build({ compute, ...producer });
  };
  const transaction = (value, producerId, isCommit) => {
    const producer = { producerId, producerEpoch: 0 };
    return [
      batch(value, producerId, { ...producer, isTransactional: true, baseSequence: 0 }),
      transactionMarker({ ...producer, isCommit, timestampMs: 9, coordinatorEpoch: 0 }, compute),
    ];
  };
  const batches = [
    batch("plain", 1),
    ...transaction("committed", 2, true),
    ...transaction("aborted", 3, false),
  ].map((bytes) => Buffer.from(bytes));
  for (const [offset, bytes] of batches.entries()) {
    bytes.writeBigInt64BE(BigInt(offset));
  }
  return Buffer.concat(batches);
}

beforeAll(async () => {
  broker = await BrokerProcess.start({ dataDirectory: data });
  client = new Millrace(broker.url);
  await client.admin().createTopic("orders", { partitions: 2, config: { "retention.ms": -1 } });
  mkdirSync(join(root, "copy"));
  writeFileSync(file, segment());
}, 120_000);

afterAll(async () => {
  await client?.close();
  await broker?.kill();
});

it("sends a copy's committed records to the partition that its note names", async () => {
  writeNote({ topic: "orders", partition: 1 });
  expect((await run("log", "resend", file)).code).toBe(64);
  expect((await run("log", "resend", file, "--dry-run")).stdout).toContain("2 records to orders-1");
  expect(await read("orders")).toEqual([]);
  expect(await run("log", "resend", file, "--yes")).toMatchObject({ code: 0 });
  expect(await read("orders")).toEqual(["1 plain 1", "1 committed 2"]);
});

it("sends no record twice, also from another copy of it", async () => {
  const other = join(root, "other");
  cpSync(join(root, "copy"), other, { recursive: true });
  for (const path of [file, join(other, SEGMENT)]) {
    const { stdout } = await run("log", "resend", path, "--yes", "--json");
    expect(JSON.parse(stdout)).toMatchObject({ records: 0, stored: 2, isSent: false });
  }
  expect(await read("orders")).toHaveLength(2);
});

it("skips what the producer has repeated, but not an equal record with another sequence number", async () => {
  await client.admin().createTopic("payments", { partitions: 1, config: { "retention.ms": -1 } });
  await client.producer().send({ topic: "payments", value: "pay", timestamp: 5 });
  const dump = () => readFileSync(join(data, "payments-0", SEGMENT));
  await expect.poll(() => dump().length > 0 && dump()[16], { timeout: 30_000 }).toBe(2);
  const { baseSequence, producerEpoch, producerId } = readBatchHeader(dump(), 0);
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: "pay", timestamp: 5 });
  builder.append({ key: null, value: "pay", timestamp: 5 });
  const { compute } = createNodeRuntime();
  const copy = join(root, "copy", "payments.log");
  writeFileSync(copy, builder.build({ compute, baseSequence, producerEpoch, producerId }));
  writeNote({ topic: "payments", partition: 0 });
  const { stdout } = await run("log", "resend", copy, "--yes", "--json");
  expect(JSON.parse(stdout)).toMatchObject({ records: 1, stored: 1 });
  expect(await read("payments")).toEqual(["0 pay 5", "0 pay 5"]);
});

it("leaves a transaction without its marker out, and says so", async () => {
  const bytes = readFileSync(file);
  const secondAt = 12 + bytes.readInt32BE(8);
  const cut = join(root, SEGMENT);
  writeFileSync(cut, bytes.subarray(0, secondAt + 12 + bytes.readInt32BE(secondAt + 8)));
  const words = ["log", "resend", cut, "--topic", "orders", "--dry-run", "--json"];
  const left = await run(...words);
  expect([left.code, JSON.parse(left.stdout)]).toMatchObject([1, { records: 1, unfinished: 1 }]);
  expect(JSON.parse((await run(...words, "--unfinished")).stdout)).toMatchObject({ records: 2 });
});

it.each([
  [{ topic: "__consumer_offsets", partition: 0 }, "internal topic"],
  [null, "--topic"],
])("refuses a copy with the note %j", async (note, reason) => {
  writeNote(note);
  const { code, stderr } = await run("log", "resend", file, "--yes");
  expect([code, stderr]).toEqual([64, expect.stringContaining(reason)]);
});

it("reads a note with a byte order mark and CRLF", async () => {
  const note = '\uFEFF{\r\n"topic": "orders",\r\n"partition": 1\r\n}\r\n';
  writeFileSync(join(root, "copy", "note.json"), note);
  expect((await run("log", "resend", file, "--dry-run")).stdout).toContain("to orders-1");
});

it.each([
  [{ sizeBytes: 9999 }, "but the broker wrote 9999"],
  [{ firstOffset: 7 }, "describes 00000000000000000007.log"],
  [{ version: 2 }, "unknown version 2"],
  [{ topicId: "ea03edc0-056e-4418-9745-4db7f09181b5" }, "another topic orders"],
  [{ partition: 7 }, "has partitions 0 to 1"],
])("sends nothing if the note has %j", async (fields, reason) => {
  writeNote({ topic: "orders", partition: 0, ...fields });
  const before = await read("orders");
  const { code, stderr } = await run("log", "resend", file, "--yes");
  expect([code === 0, stderr]).toEqual([false, expect.stringContaining(reason)]);
  expect(stderr).not.toContain("were sent");
  expect(await read("orders")).toEqual(before);
});

it("refuses an empty copy", async () => {
  const empty = join(root, "empty.log");
  writeFileSync(empty, "");
  const { code, stderr } = await run("log", "resend", empty, "--topic", "orders", "--yes");
  expect([code, stderr]).toEqual([1, expect.stringContaining("is empty")]);
});

it("keeps a record's own id, so that the topic stores it once", async () => {
  const { topicId } = await client.admin().createTopic("ids", { partitions: 1 });
  const builder = new RecordBatchBuilder();
  const id = { key: "__record.id", value: "a" };
  builder.append({ key: null, value: "own", timestamp: Date.now(), headers: [id] });
  const headers = [id, { key: "__record.copy", value: "" }];
  builder.append({ key: null, value: "forwarded", timestamp: Date.now(), headers });
  const copy = join(root, "copy", "ids.log");
  writeFileSync(copy, builder.build({ compute: createNodeRuntime().compute }));
  writeNote({ topic: "ids", partition: 0, topicId });
  await client.producer().send({ topic: "ids", value: "own", recordId: "a" });
  const { stdout } = await run("log", "resend", copy, "--yes", "--json");
  expect(JSON.parse(stdout)).toMatchObject({ records: 2, duplicates: 1 });
  const values = (await read("ids")).map((line) => line.split(" ")[1]);
  expect(values).toEqual(["own", "forwarded"]);
});

it("stores every unique job of an id again, as the topic did at first", async () => {
  const { topicId } = await client.admin().createTopic("prices", { partitions: 1 });
  const builder = new RecordBatchBuilder();
  const headers = [
    { key: "__record.id", value: "sku" },
    { key: RECORD_MARK_HEADER, value: formatIdMark("sku", { rule: "replace" }) },
  ];
  for (const value of ["11", "12"]) {
    builder.append({ key: null, value, timestamp: Date.now(), headers });
  }
  const copy = join(root, "copy", "prices.log");
  writeFileSync(copy, builder.build({ compute: createNodeRuntime().compute }));
  writeNote({ topic: "prices", partition: 0, topicId });
  const { stdout } = await run("log", "resend", copy, "--yes", "--json");
  expect(JSON.parse(stdout)).toMatchObject({ records: 2, duplicates: 0 });
  expect((await read("prices")).map((line) => line.split(" ")[1])).toEqual(["11", "12"]);
});

it("keeps the identity of a replay, by which its steps and its writes are known", async () => {
  const { topicId } = await client.admin().createTopic("agents", { partitions: 1 });
  const first = firstRecordHeader({ topic: "agents", partition: 0, offset: 7, timestamp: 1 });
  const builder = new RecordBatchBuilder();
  builder.append({ key: null, value: "retry", timestamp: Date.now(), headers: [first] });
  const copy = join(root, "copy", "agents.log");
  writeFileSync(copy, builder.build({ compute: createNodeRuntime().compute }));
  writeNote({ topic: "agents", partition: 0, topicId });
  await run("log", "resend", copy, "--yes");
  await using consumer = client.consumer({ topics: "agents", from: "earliest" });
  const { value: record } = await consumer[Symbol.asyncIterator]().next();
  expect(record.header(first.key)).toBe(Buffer.from(first.value).toString());
});

it("lists and clears no loss on a sound broker", async () => {
  expect(await run("cluster", "losses", "--json")).toMatchObject({ code: 0, stdout: "[]\n" });
  expect((await run("cluster", "losses", "--clear")).stderr).toContain("No loss");
});

it("repairs a voter's metadata only with --only-copy", async () => {
  const member = join(root, "member");
  cpSync(data, member, { recursive: true, filter: (path) => !/lock|journal/.test(path) });
  const metadata = join(member, "__cluster_metadata-0");
  const bytes = readFileSync(join(metadata, SEGMENT));
  bytes[70] ^= 1;
  writeFileSync(join(metadata, SEGMENT), bytes);
  writeFileSync(join(metadata, "quorum-state"), "");
  const words = [
    "log",
    "repair",
    member,
    "--topic-partition",
    "__cluster_metadata-0",
    "--apply",
    "-y",
  ];
  const refused = await millrace(words);
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining("--only-copy")]);
  expect(readFileSync(join(metadata, SEGMENT))).toEqual(bytes);
  expect((await millrace([...words, "--only-copy"])).stdout).toContain("is repaired");
});

import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RecordBatchBuilder, transactionMarker } from "@millrace/protocol";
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

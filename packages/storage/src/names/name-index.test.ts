import { createHash } from "node:crypto";
import { keyedRecordNames } from "@millrace/protocol";
import { crc32c, StallMonitor } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { expect, it, vi } from "vitest";
import { verifyDirectory } from "../index.js";
import { createLog, TOPIC_ID, wrapFiles } from "../testdata/harness.js";
import { everything, NamedLog, numbered } from "../testdata/named-log.js";
import { NameHash } from "./entries.js";
import { planMerge } from "./merge.js";
import { PAGE_BYTES } from "./run-format.js";
import { RunWriter } from "./run-writer.js";

vi.setConfig({ testTimeout: 120_000 });

type Node = ReturnType<Simulation["node"]>;

function onNode(test: (node: Node) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const node = simulation.node("broker");
  node.disk.useWindowsRules();
  return simulation.run(() => test(node));
}

const filesOf = ({ disk }: Node) => disk.paths().filter((path) => path.includes(".names"));

async function findingsOf(node: Node): Promise<string[]> {
  const severities: string[] = [];
  for await (const item of verifyDirectory(node.runtime(), { path: "/data" })) {
    severities.push(...(item.kind === "finding" ? [item.finding.severity] : []));
  }
  return severities;
}

it("finds one of 100,000 names in a few pages, also beside a name with 20,000 records", () =>
  onNode(async (node) => {
    const first = await NamedLog.open(node.runtime(), 7_000);
    for (let batch = 0; batch < 100; batch++) {
      await first.append([...numbered(1_000, 1_000 * batch), ...new Array(200).fill("busy")]);
    }
    await first.settle();
    await first.manager.close();
    expect(filesOf(node).length).toBeLessThan(8);
    expect(await findingsOf(node)).toEqual([]);

    let pages = 0;
    const fileSystem = wrapFiles(node.runtime().fileSystem, (file) => ({
      read(target, position) {
        pages += file.path.endsWith(".names") ? target.length / PAGE_BYTES : 0;
        return file.read(target, position);
      },
    }));
    const named = await NamedLog.open({ ...node.runtime(), fileSystem });
    expect(await named.find(["name-1001"])).toEqual([[1_201]]);
    expect(await named.find(["busy"], { from: 60_000, limit: 2 })).toEqual([[61_000, 61_001]]);
    expect(pages).toBeLessThan(60);
    expect(named.readBytes).toBe(0);
    await named.check([...numbered(2_000, 99_000), ...numbered(1_000), "busy"]);
    const passed = numbered(20_000, 200_000).filter((name) =>
      named.index.mayHave([named.hashOf(name)], everything),
    );
    expect(passed.length).toBeLessThan(20 * filesOf(node).length);
  }));

it("builds a file again after damage to any page, after its loss, and after it is cut short", () =>
  onNode(async (node) => {
    const names = numbered(600);
    const use = async (append = false) => {
      const named = await NamedLog.open(node.runtime(), 1_000);
      await (append ? named.append(names) : named.check(names));
      await named.settle();
      await named.manager.close();
      return named.readBytes;
    };
    await use(true);
    const [path] = filesOf(node);
    const { length } = node.disk.peek(path);
    for (let at = 20; at < length; at += PAGE_BYTES) {
      node.disk.flipBit(path, 8 * at);
      expect(await findingsOf(node)).toEqual(["hint"]);
      expect(await use()).toBeGreaterThan(0);
      node.disk.replaceContent(path, node.disk.peek(path).slice(0, at));
      expect(await use()).toBeGreaterThan(0);
    }
    node.disk.loseFile(path);
    expect(await use()).toBeGreaterThan(0);
    expect(await use()).toBe(0);
  }));

it("lets `log verify` find a whole file that lacks a name", () =>
  onNode(async (node) => {
    const named = await NamedLog.open(node.runtime());
    await named.index.load();
    await named.append(["a", "b"], { told: ["a"] });
    await named.settle();
    await named.manager.close();
    expect(await findingsOf(node)).toEqual(["damage"]);
  }));

it("reads only the records that a query needs, and filters and counts by time", () =>
  onNode(async (node) => {
    const named = await NamedLog.open(node.runtime(), 10_000);
    await named.append([...numbered(999), "a"], { timestamp: 10_000 });
    await named.append(["a"], { timestamp: 20_000 });
    expect(await named.find(["a"], { from: 1_000 })).toEqual([[1_000]]);
    expect(named.readBytes).toBeLessThan(200);
    for (const _ of ["tables", "runs"]) {
      expect(await named.find(["a"], { sinceMs: 10_000 })).toEqual([[999, 1_000]]);
      expect(await named.find(["a"], { sinceMs: 10_001 })).toEqual([[1_000]]);
      expect(named.index.ages(0, { ...everything, sinceMs: 15_000 })).toEqual([
        { timeMs: 19_000, count: 1 },
      ]);
      await named.settle();
    }
  }));

it("forgets what a full disk takes back, answers meanwhile, and reports that it cannot store", () =>
  onNode(async (node) => {
    const stalls = new StallMonitor(node.runtime());
    const named = await NamedLog.open({ ...node.runtime(), stalls });
    await named.append(numbered(5));
    node.disk.setCapacity(node.disk.usedBytes);
    await named.check(numbered(5));
    const refused = numbered(500, 5);
    await expect(named.append(refused, { told: refused })).rejects.toMatchObject({
      code: "STORAGE_FULL",
    });
    await node.runtime().clock.sleep(4_000);
    await named.manager.names.maintain();
    expect(stalls.list()).toMatchObject([{ operation: "storing a name index" }]);
    node.disk.setCapacity(2 ** 30);
    await named.append(["other"]);
    await named.settle();
    await named.check([...numbered(10), "other"]);
    expect(stalls.list()).toEqual([]);
  }));

it("keeps the memory and the open files of many logs within one bound", () =>
  onNode(async (node) => {
    const { manager } = await NamedLog.open(node.runtime(), 10_000);
    manager.names.limits.tableBytes = 20_000;
    const logs: NamedLog[] = [];
    for (let partition = 0; partition < 100; partition++) {
      const named = new NamedLog(manager, await createLog(manager, {}, partition));
      await named.append(numbered(200));
      await named.index.cover(0);
      expect(manager.names.sizeBytes).toBeLessThan(50_000);
      logs.push(named);
    }
    const before = node.disk.openFileCount;
    for (const named of logs) {
      await named.check(["name-7"]);
    }
    expect(node.disk.openFileCount - before).toBeLessThan(70);
  }));

it("stays within its memory while look-ups read more pages than the caches hold", () =>
  onNode(async (node) => {
    const named = await NamedLog.open(node.runtime(), 2_000);
    const { names } = named.manager;
    names.limits.tableBytes = 64 * 1024;
    names.filterCache.bytesMax = 8 * PAGE_BYTES;
    names.entryCache.bytesMax = 4 * PAGE_BYTES;
    let peakBytes = 0;
    for (let first = 0; first < 60_000; first += 500) {
      await named.append(numbered(500, first));
      const offsets = [0, 0.25, 0.5, 1].map((share) => share * first);
      const found = await named.find([...offsets.map((offset) => `name-${offset}`), "absent"]);
      expect(found).toEqual([...offsets.map((offset) => [offset]), []]);
      peakBytes = Math.max(peakBytes, named.index.sizeBytes);
    }
    // Names wait at twice the limit, and the last ones before that can double a table.
    expect(peakBytes).toBeLessThanOrEqual(2.5 * names.limits.tableBytes + 12 * PAGE_BYTES);
    await named.manager.close();
    expect(names.sizeBytes).toBe(0);
  }));

it("has no file open when a log is deleted during a write, and leaves its successor nothing", () =>
  onNode(async (node) => {
    const old = await NamedLog.open(node.runtime());
    await old.append(numbered(9));
    await old.settle();
    await old.append(numbered(9));
    await old.check(numbered(9));
    await old.manager.deleteLog(old.log);
    await expect(old.find(["name-1"])).rejects.toMatchObject({ code: "KAFKA_STORAGE_ERROR" });
    await createLog(old.manager);
    await old.manager.close();
    expect([filesOf(node), node.disk.openFileCount, old.manager.names.sizeBytes]).toEqual([
      [],
      0,
      0,
    ]);
  }));

it("keeps few runs, and rewrites each entry a few times", () => {
  const runs = [];
  let [written, most] = [0, 0];
  for (let from = 0; from < 2_000; from++) {
    runs.push({ from, to: from + 1, count: from % 2 === 0 ? 2_000 : 0, maxSecond: 1 });
    for (let group = planMerge(runs, 0); group.length > 0; group = planMerge(runs, 0)) {
      const count = group.reduce((sum, run) => sum + run.count, 0);
      runs.splice(runs.indexOf(group[0]), group.length, {
        ...group[0],
        to: group.at(-1).to,
        count,
      });
      written += count;
    }
    most = Math.max(most, runs.length);
  }
  expect(most).toBeLessThan(30);
  expect(written / 2_000_000).toBeLessThan(7);
});

it("writes the bytes of version 1", () =>
  onNode(async (node) => {
    const seed = Uint8Array.from({ length: 16 }, (_, at) => at);
    // SipHash's reference vector for the empty input begins a3 81 7f 04 ba 25 a8 e6.
    const hash = new NameHash(seed).of(new Uint8Array(0), 5);
    expect(hash.toString(16)).toBe("e6a8047f81a5");
    const owner = { schemeId: 1, seed, topicId: TOPIC_ID, partition: 2, salt: 3 };
    const range = { from: 40, to: 50, firstEpoch: 4, lastEpoch: 5, lastBatchCrc: 6 };
    const plan = { ...owner, ...range, count: 1, minSecond: 7, maxSecond: 7 };
    const file = await node.runtime().fileSystem.open("/run", "createNew");
    const writer = new RunWriter({ file, compute: { crc32c }, plan });
    await writer.add(Float64Array.of(hash, 42, 7));
    await writer.finish();
    const bytes = Buffer.from(node.disk.peek("/run"));
    expect(bytes.toString("hex", 2 * PAGE_BYTES, 2 * PAGE_BYTES + 16)).toBe(
      "e6a8047f81a500000000000200000007",
    );
    expect(createHash("sha256").update(bytes).digest("hex")).toMatchInlineSnapshot(
      `"cca50e284182dfeb8be72f884a43aa350d8cadcccc7f1972d11fc05d42d02f02"`,
    );
  }));

it("finds a name's last record in a log that is not indexed yet", () =>
  onNode(async (node) => {
    const named = await NamedLog.open(node.runtime());
    await named.append(["a", "b", "a", ...numbered(20)]);
    const last = (name, before) => named.index.findLast(named.hashOf(name), before);
    expect([await last("a", 99), await last("b", 1), await last("c", 99)]).toEqual([
      2,
      undefined,
      undefined,
    ]);
  }));

it("shrinks when compaction has removed most of its records", () =>
  onNode(async (node) => {
    const config = { "cleanup.policy": "compact", "segment.bytes": "100000" };
    const named = await NamedLog.open(node.runtime(), 1_000_000, config);
    const indexBytes = () =>
      filesOf(node).reduce((sum, path) => sum + node.disk.peek(path).length, 0);
    for (let batch = 0; batch < 80; batch++) {
      await named.append(new Array(1_000).fill("busy"));
    }
    await named.settle();
    const before = indexBytes();
    for (let batch = 0; batch < 8; batch++) {
      await named.append(new Array(1_000).fill("late"));
    }
    await named.manager.cleaner.clean({ nowMs: 5_000 });
    await named.settle();
    await named.settle();
    await named.check(["busy"]);
    expect(indexBytes()).toBeLessThan(before / 5);
  }));

it("marks missing records whose placeholder reaches into an indexed range", () =>
  onNode(async (node) => {
    const config = { "cleanup.policy": "compact", "segment.bytes": "2000" };
    const named = await NamedLog.open(node.runtime(), 1_000, config);
    named.scheme = keyedRecordNames;
    for (let batch = 0; batch < 30; batch++) {
      await named.append(["busy"]);
    }
    await named.index.cover(5);
    await named.manager.cleaner.clean({ nowMs: 5_000 });
    const missing = named.manager.names.hash.of(new Uint8Array(0), keyedRecordNames.missingKind);
    expect((await named.index.find([missing], everything)).get(0)).toEqual([4]);
    await named.settle();
    await named.manager.close();
    expect(await findingsOf(node)).toEqual([]);
  }));

it("keeps few names of deleted records in a table that is never full or idle", () =>
  onNode(async (node) => {
    const named = await NamedLog.open(node.runtime(), 60_000);
    const { index, log, manager } = named;
    await index.load();
    for (let round = 0; round < 50; round++) {
      const names = numbered(100, 100 * round);
      await named.append(names, { told: names, timestamp: 90_000 });
      await log.deleteRecordsBefore(Math.max(0, log.logEndOffset - 150));
      await manager.names.maintain();
      await named.check(numbered(300, 100 * round - 200), { sinceMs: 90_000 });
    }
    expect(named.readBytes).toBe(0);
    expect(index.tableBytes).toBeLessThan(20_000);
    expect(manager.names.sizeBytes).toBe(index.tableBytes);
    await named.settle();
    await named.check(numbered(300, 4_700));
    await manager.close();
    expect(await findingsOf(node)).toEqual([]);
  }));

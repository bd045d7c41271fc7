// The copies of removed records, and their reports to the controller.

import { losses, lossKey } from "@millrace/controller";
import { RecordBatchBuilder } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { afterEach, expect, it, vi } from "vitest";
import { SetAside } from "./set-aside.js";

const DAY_MS = 86_400_000;
const topicId = "01234567-89ab-cdef-0123-456789abcdef";

afterEach(() => vi.restoreAllMocks());

/** Returns a log that has one batch with these values. */
function logWith(...values) {
  const builder = new RecordBatchBuilder();
  for (const value of values) {
    builder.append({ key: null, value, timestamp: 1 });
  }
  const chunks = [builder.build({ compute: { crc32c } })];
  const id = { topic: "orders", topicId, partition: 0 };
  return { ...id, latestEpoch: 3, logEndOffset: values.length, read: async () => ({ chunks }) };
}

function withBroker(test) {
  const simulation = new Simulation({ seed: 1 });
  const runtime = simulation.node("broker").runtime();
  const table = new Map();
  vi.spyOn(losses, "all").mockReturnValue(table);
  const submit = vi.fn(async (_, { added, erased }) => {
    for (const key of erased) {
      table.delete(key);
    }
    for (const loss of added) {
      table.set(lossKey(loss), loss);
    }
  });
  const controller = { nodeId: 1, image: { topicsById: new Map([[topicId, {}]]) }, submit };
  const logs = { path: "/data", isDiskFull: false };
  const start = (options) => {
    const setAside = new SetAside({ runtime, controller, logs, ...options });
    return {
      async keep(log, kind) {
        await setAside.keep(log, { kind, firstOffset: 0, leaderId: 2 });
        await simulation.sleep(1_000);
      },
      tend: (laterMs = 0) => setAside.tend(runtime.clock.nowMs() + laterMs),
    };
  };
  const read = async ({ file }) => Buffer.from(await runtime.fileSystem.readFile(file)).toString();
  return simulation.run(async () => {
    await runtime.fileSystem.createDirectory(logs.path);
    await test({ disk: simulation.node("broker").disk, logs, read, start, submit, table });
  });
}

it("keeps an earlier copy when a truncation starts at the same epoch and offset", () =>
  withBroker(async ({ read, start, table }) => {
    await start().keep(logWith("one", "two"), "lost");
    await start().keep(logWith("other"), "unconfirmed");
    const [lost, unconfirmed] = table.values();
    expect(await read(lost)).toMatch(/one.*two/s);
    expect(await read(unconfirmed)).toContain("other");

    await start().tend(2 * DAY_MS);
    expect([...table.values()]).toEqual([lost]);
    await expect(read(unconfirmed)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect(await read(lost)).toMatch(/one.*two/s);
  }));

it("ends the notice after a day if a full disk has prevented the copy", () =>
  withBroker(async ({ logs, start, table }) => {
    logs.isDiskFull = true;
    const broker = start();
    await broker.keep(logWith("one"), "unconfirmed");
    await broker.tend();
    expect([...table.values()]).toMatchObject([{ kind: "unconfirmed", file: null }]);
    await broker.tend(2 * DAY_MS);
    expect(table.size).toBe(0);
  }));

it("keeps room for lost records", () =>
  withBroker(async ({ start, table }) => {
    const broker = start({ bytesMax: 200 });
    for (const [partition, kind] of ["unconfirmed", "unconfirmed", "lost"].entries()) {
      await broker.keep({ ...logWith("one"), partition }, kind);
    }
    expect([...table.values()].map(({ file }) => file !== null)).toEqual([true, false, true]);
  }));

it("erases a copy with a damaged note after a week", () =>
  withBroker(async ({ disk, read, start, table }) => {
    await start().keep(logWith("one"), "lost");
    const [lost] = table.values();
    disk.flipBit(lost.file.replace(/[^/]+$/, "note.json"), 0);
    await start().tend(6 * DAY_MS);
    expect([...table.values()]).toEqual([lost]);
    expect(await read(lost)).toContain("one");
    await start().tend(8 * DAY_MS);
    await expect(read(lost)).rejects.toMatchObject({ code: "NOT_FOUND" });
  }));

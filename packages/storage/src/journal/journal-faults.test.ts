import { crc32c } from "@millrace/runtime";
import { expect, it } from "vitest";
import { createLog, valuesOf } from "../testdata/harness.js";
import { appendBatches, withLog } from "../testdata/log-scene.js";
import {
  decodeJournalEntries,
  encodeJournalFrame,
  JOURNAL_FRAME_HEADER_BYTES,
  journalEntryBytes,
} from "./commit-journal-format.js";

it("replays the other logs when the directory of one is gone", () =>
  withLog({ storage: { syncsAtOnceMax: 1 } }, async ({ log, manager, restart, runtime }) => {
    const others = await Promise.all([1, 2, 3, 4].map((each) => createLog(manager, {}, each)));
    await Promise.all([...others, log].map((each) => appendBatches(each, 3)));
    expect(log.recoveryPoint).toBeLessThan(3);
    await runtime.fileSystem.removeDirectory("/data/events-4");
    await runtime.fileSystem.syncDirectory("/data");
    expect((await valuesOf(await restart())).size).toBe(3);
  }));

it("decodes no entry that is cut short or of an unknown kind", () => {
  const entry = { kind: "forget", name: "events-0" } as const;
  const frame = encodeJournalFrame([entry], journalEntryBytes(entry), {
    salt: 1,
    compute: { crc32c },
  });
  const body = frame.subarray(JOURNAL_FRAME_HEADER_BYTES);
  expect(decodeJournalEntries(body)).toEqual([entry]);
  expect(decodeJournalEntries(body.subarray(0, -1))).toBeUndefined();
  expect(decodeJournalEntries(body.with(0, 99))).toBeUndefined();
});

import { encodeRecordValue, MAX_MESSAGE_BYTES_DEFAULT, openRecordValue } from "@millrace/protocol";
import { expect, it } from "vitest";
import { WaitingRecords } from "../waiting/waiting-records.js";
import {
  CHECKPOINT_OFFSETS_MAX,
  checkpointKind,
  finishedBy,
  pageIn,
  pagesOf,
  storedForm,
} from "./checkpoint.js";
import { LiveRecords } from "./live-records.js";

it("tells a replica that missed tombstones of every finished record, however many wait", () => {
  const first = 2 ** 40;
  const end = first + 2 * CHECKPOINT_OFFSETS_MAX + 10;
  const [leader, returned] = [new WaitingRecords(), new WaitingRecords()];
  for (let offset = first; offset < end; offset++) {
    for (const index of [leader, returned]) {
      index.add({ offset, dueAtMs: 0, section: 1, sizeBytes: 1 });
    }
  }
  const finished = [first + 5, first + CHECKPOINT_OFFSETS_MAX + 5, end - 1];
  for (const offset of finished) {
    leader.remove(offset);
  }

  const found: number[] = [];
  const pages = [...pagesOf(leader, [], end)];
  expect(pages.pop()).toBe(pages[0]);
  for (const [number, written] of pages.entries()) {
    const bytes = encodeRecordValue(checkpointKind, storedForm(written));
    expect(bytes.length).toBeLessThan(MAX_MESSAGE_BYTES_DEFAULT);
    const stored = openRecordValue(bytes).body.as(checkpointKind.body, "checkpoint");
    // A release without pages reads only these fields.
    expect(stored.endOffset).toBe(number === 0 ? written.endOffset : 0);
    found.push(...finishedBy(pageIn(stored), returned));
    expect(finishedBy(pageIn(stored), leader)).toEqual([]);
  }
  expect(found).toEqual(finished);
});

it("lets a new leader skip records only by all pages of one checkpoint", () => {
  const index = new WaitingRecords();
  const end = 10 * (CHECKPOINT_OFFSETS_MAX + 5);
  for (let offset = 10; offset < end; offset += 10) {
    index.add({ offset, dueAtMs: 0, section: 1, sizeBytes: 1 });
  }
  const older = [...pagesOf(index, [end - 3, 15, end + 1], end)];
  const newer = [...pagesOf(index, [15], end + 50)];
  const nextOffsets = (pages) => {
    const live = LiveRecords.listedIn(pages);
    return live && [11, 0, 16, end - 9, end + 7].map((offset) => live.nextFrom(offset));
  };

  expect(nextOffsets([...older, ...newer])).toEqual([15, 10, 20, end + 50, end + 50]);
  expect(nextOffsets([...older, newer[0]])).toEqual([15, 10, 20, end - 3, end + 7]);
  expect(nextOffsets([older[0], newer[1]])).toBeUndefined();
  expect(nextOffsets(older.map((page) => ({ ...page, replay: undefined })))).toBeUndefined();
});

it("reads the stored bytes of a page", () => {
  const text = (name) => [0x60 + name.length, ...Buffer.from(name)];
  const page = [...text("endOffset"), 9, ...text("waiting"), 0x81, 4];
  const replay = [...text("replay"), 0xa2, ...text("from"), 9, ...text("others"), 0x81, 7];
  const read = (...body) =>
    pageIn(openRecordValue(Uint8Array.of(0x83, 2, 0, ...body)).body.as(checkpointKind.body, ""));
  const released = { number: 0, startOffset: 0, endOffset: 9, waiting: [4] };
  expect(read(0xa2, ...page)).toEqual(released);
  expect(read(0xa3, ...page, ...replay)).toEqual({ ...released, replay: { from: 9, others: [7] } });
});

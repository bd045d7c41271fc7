import { encodeRecordValue, MAX_MESSAGE_BYTES_DEFAULT, openRecordValue } from "@millrace/protocol";
import { expect, it } from "vitest";
import { WaitingRecords } from "../waiting/waiting-records.js";
import { CHECKPOINT_OFFSETS_MAX, checkpointKind, checkpointOf, finishedBy } from "./checkpoint.js";

it("stores the longest checkpoint in one batch, and declares no waiting record finished", () => {
  const first = 2 ** 40;
  const end = first + CHECKPOINT_OFFSETS_MAX + 10;
  const [leader, returned] = [new WaitingRecords(), new WaitingRecords()];
  for (let offset = first; offset < end; offset++) {
    for (const index of [leader, returned]) {
      index.add({ offset, dueAtMs: 0, section: 1, sizeBytes: 1 });
    }
  }
  leader.remove(first + 5);

  const bytes = encodeRecordValue(checkpointKind, checkpointOf(leader, end));
  expect(bytes.length).toBeLessThan(MAX_MESSAGE_BYTES_DEFAULT);
  const checkpoint = openRecordValue(bytes).body.as(checkpointKind.body, "checkpoint");
  expect(finishedBy(checkpoint, returned)).toEqual([first + 5]);
  expect(finishedBy(checkpoint, leader)).toEqual([]);
});

// A follower's truncations, and the changes of leader that overtake them.

import { RecordBatchBuilder } from "@millrace/protocol";
import { crc32c } from "@millrace/runtime";
import { expect, it, vi } from "vitest";
import { ReplicaFollower } from "./replica-follower.js";

const nothing = new Uint8Array();
const response = { errorCode: 0, logStartOffset: 0, recordsLength: 0, divergingEndOffset: -1 };
const leaderStart = { offset: 5, producers: [] };

/** Returns a follower that has sent a fetch. Its log is empty, and starts at offset 10. */
function following({ uploadedOffset } = {}) {
  const log = {
    logStartOffset: 10,
    logEndOffset: 10,
    uploadedOffset,
    producers: { before: () => [] },
    truncateFullyAndStartAt: vi.fn(async () => undefined),
    appendAsFollower: vi.fn(),
  };
  const askLocalStart = async () => leaderStart;
  const follower = new ReplicaFollower({ log, leaderEpoch: 1, highWatermark: 0, askLocalStart });
  follower.wanted();
  return { follower, log };
}

it("starts again, once, if its log would leave a hole behind the tier", async () => {
  const { follower, log } = following({ uploadedOffset: 7 });
  const [first, second] = [follower.take(response, nothing), follower.take(response, nothing)];
  expect([await first, second]).toEqual(["ask", "ask"]);
  expect(log.truncateFullyAndStartAt.mock.calls).toEqual([[leaderStart.offset, []]]);
});

it("keeps its log if the leader changes while it asks where to start", async () => {
  const { follower, log } = following({ uploadedOffset: 7 });
  const step = follower.take(response, nothing);
  expect(follower.isAsking).toBe(true);
  follower.end();
  await step;
  expect(log.truncateFullyAndStartAt).not.toHaveBeenCalled();
});

it("appends nothing of a former leader, even after a truncation for its batch", async () => {
  const { follower, log } = following();
  const builder = new RecordBatchBuilder();
  for (let offset = 0; offset < 20; offset++) {
    builder.append({ key: null, value: "v", timestamp: 1 });
  }
  const batch = builder.build({ compute: { crc32c } });
  const take = () => follower.take({ ...response, recordsLength: batch.length }, batch);
  const overtaken = take();
  follower.end();
  expect([await overtaken, await take()]).toEqual(["wait", "wait"]);
  expect(log.appendAsFollower).not.toHaveBeenCalled();
});

import { expect, it } from "vitest";
import { CUT_BYTES_MAX } from "./cut-machine.js";
import { CutStore } from "./cut-store.js";

it("refuses a cut above its limit, and stores nothing of it", async () => {
  const submitted = [];
  const store = new CutStore({ shards: { add: () => ({ submit: (it) => submitted.push(it) }) } });
  const jobs = new Uint8Array(2048);
  const pages = Array.from({ length: CUT_BYTES_MAX / jobs.length }, (_, number) => ({
    number,
    jobs,
  }));
  const place = { groupId: "q", topicId: "0b7e5c1e-3f52-4c55-9d0a-6a1f4b2c8e91", partition: 0 };
  const cut = {
    number: 1,
    timeMs: 0,
    storedMs: 0,
    hold: "none",
    isFinal: false,
    topics: [],
    committing: [],
    positions: [{ ...place, isQueue: true, offset: 0, metadata: null, progress: null, pages }],
    ownGroups: [],
    scheduleId: null,
    schedule: [],
  };
  await expect(store.write("m", { revision: 0, cut })).rejects.toMatchObject({
    code: "MESSAGE_TOO_LARGE",
  });
  expect(submitted).toEqual([]);
});

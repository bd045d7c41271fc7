import { expect, it } from "vitest";
import { pageWith } from "../../queues/jobs/job-page.js";
import { ParkedJobs } from "../../queues/jobs/parked-jobs.js";
import { QueueWindow } from "../../queues/jobs/queue-window.js";
import { positionOf, windowOf } from "../../queues/storage/queue-progress.js";
import { CUT_BYTES_MAX } from "./cut-machine.js";
import { CutStore } from "./cut-store.js";

const clock = { nowMs: () => 0, monotonicMs: () => 0 };
const place = {
  topicId: "0b7e5c1e-3f52-4c55-9d0a-6a1f4b2c8e91",
  partition: 0,
  isQueue: true,
  metadata: null,
};
const pagesOf = (count, jobs) => Array.from({ length: count }, (_, number) => ({ number, jobs }));

function write(positions) {
  const submitted = [];
  const store = new CutStore({
    shards: { add: () => ({ submit: (it) => ({ revision: submitted.push(it) }) }) },
    // The cluster has every feature's mark.
    controller: { image: { configs: { get: () => new Map([["enabled", "true"]]) } } },
  });
  const cut = {
    number: 1,
    timeMs: 0,
    storedMs: 0,
    hold: "none",
    isFinal: false,
    topics: [],
    committing: [],
    positions: positions.map((position, index) => ({
      ...place,
      groupId: `q${index}`,
      ...position,
    })),
    ownGroups: [],
    scheduleId: null,
    schedule: [],
  };
  return { submitted, written: store.write("m", { revision: 0, cut }) };
}

it("refuses a cut above its limit, and stores nothing of it", async () => {
  const pages = pagesOf(CUT_BYTES_MAX / 2048, new Uint8Array(2048));
  const { submitted, written } = write([{ offset: 0, progress: null, pages }]);
  await expect(written).rejects.toMatchObject({ code: "MESSAGE_TOO_LARGE" });
  expect(submitted).toEqual([]);
});

it("stores a cut with eight million ranked jobs, and loses none of them", async () => {
  const ranked = Array.from({ length: 256 }, (_, offset) => ({
    offset,
    attempts: 0,
    interruptions: 0,
    subqueue: 5,
  }));
  const pages = pagesOf(4_000, pageWith(0, ranked).jobs);
  const backlog = new QueueWindow(4_000 * 256, [], undefined, new ParkedJobs(pages));
  const { written } = write(
    Array.from({ length: 8 }, () => ({ ...positionOf(backlog, clock), pages })),
  );
  const { positions } = (await written).cut;
  expect((await written).shortenedQueues).toEqual(["q0", "q1"]);
  for (const position of positions.slice(0, 2)) {
    const { next, parked } = windowOf(position, clock, () => expect.unreachable());
    expect(parked.count).toBe(next);
  }
  expect(positions.slice(2).every((position) => position.pages === pages)).toBe(true);
}, 30_000);

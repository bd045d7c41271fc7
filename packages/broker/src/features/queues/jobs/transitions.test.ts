import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { countByState, endOf, firstIn } from "./job-states.js";
import { one, QueueWindow } from "./queue-window.js";
import { changeJobs, completeRemoval, holdBack, removeJob } from "./transitions.js";

const violation = expect.objectContaining({ name: "InvariantViolation" });
const record = (offset) => ({ offset, key: null, value: null, timestamp: 1 });
const offsets = { finished: 0, locked: 1, released: 2, parked: 3, undelivered: 4 };

/** Has one job in each place. The locked and the released one have 2 attempts and 1 interruption. */
function windowOfAll() {
  const tried = { attempts: 2, interruptions: 1, untilMs: 100 };
  const window = new QueueWindow(3, [
    { ...one(1), ...tried, holder: "worker" },
    { ...one(2), ...tried, holder: undefined },
  ]);
  holdBack(window, one(3), [{ offset: 3, attempts: 0, interruptions: 0, subqueue: 7 }], 0);
  return window;
}

it.each([
  ["deliver", { undelivered: "locked 1 0", released: "locked 3 1" }],
  ["claim", { locked: "locked 2 1", released: "locked 2 1" }],
  ["renew", { locked: "locked 2 1", released: "locked 2 0" }],
  ["giveBack", { locked: "released 1 1", released: "released 1 0" }],
  ["release", { locked: "released 2 1", released: "released 2 1" }],
  ["interrupt", { locked: "released 2 2" }],
  ["retryNow", { released: "released 2 1" }],
  ["accept", { locked: "finished", released: "finished" }],
  ["reject", { locked: "finished", released: "finished" }],
  ["remove", { undelivered: "finished", locked: "finished", released: "finished" }],
  ["skip", { undelivered: "finished", released: "finished" }],
])("%s gives the state, attempts and interruptions %j, and refuses other jobs", (event, after) => {
  for (const [place, offset] of Object.entries(offsets)) {
    const window = windowOfAll();
    const change = () => changeJobs(window, one(offset), { event, holder: "worker", untilMs: 5 });
    if (place in after) {
      change();
      const job = window.find(offset);
      const state = job?.holder ? "locked" : "released";
      expect(job ? `${state} ${job.attempts} ${job.interruptions}` : "finished").toBe(after[place]);
    } else {
      expect(change, place).toThrow(violation);
      expect(window.ranges).toEqual(windowOfAll().ranges);
    }
  }
});

it("refuses a lock without a holder, a job in two places, and an unrequested removal", () => {
  const window = windowOfAll();
  expect(() => changeJobs(window, one(4), { event: "deliver" })).toThrow(violation);
  expect(() => holdBack(window, one(1), [], 0)).toThrow(violation);
  expect(() => window.parked.holdBack([{ offset: 3, attempts: 0 }], 0)).toThrow(violation);
  expect(() => completeRemoval(window, 2)).toThrow(violation);
});

it("gives the counts, the lists and a job's answer the same state", () => {
  const window = windowOfAll();
  const firsts = (nowMs) =>
    ["waiting", "running", "retrying"].map((state) => firstIn(window, state, 0, nowMs));
  expect(countByState(window, 99)).toEqual({ waiting: 1, running: 1, retrying: 1 });
  expect(firsts(99)).toEqual([3, 1, 2]);
  expect(countByState(window, 100)).toEqual({ waiting: 2, running: 1, retrying: 0 });
  expect(firsts(100)).toEqual([2, 1, Number.POSITIVE_INFINITY]);
  for (const offset of [1, 2, 3]) {
    removeJob(window, record(offset));
    expect(endOf(window, record(offset))).toBe("removed");
  }
  expect(countByState(window, 100)).toEqual({ waiting: 0, running: 0, retrying: 0 });
  expect(window.pendingRemovals()).toEqual([offsets.locked]);
});

it("is the only module that changes the jobs of a window", () => {
  const root = new URL("..", import.meta.url);
  const changes = /window\.(set|replaceAll)\(|parked\.(holdBack|change)\(|removed\.addPending\(/;
  const changing = readdirSync(root, { recursive: true })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /(?<!\.test)\.ts$/.test(path))
    .filter((path) => changes.test(readFileSync(new URL(path, root), "utf8")));
  expect(changing).toEqual(["jobs/transitions.ts"]);
});

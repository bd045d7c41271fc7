import { readFileSync } from "node:fs";
import { priorityIn } from "@millrace/protocol";
import { expect, it } from "vitest";
import { ParkedJobs } from "../jobs/parked-jobs.js";
import { PrioritySubqueues } from "./priority-subqueues.js";

const file = new URL("../../../../../protocol/vectors/ranked-jobs.json", import.meta.url);
const vector = JSON.parse(readFileSync(file, "utf8"));

const headersOf = (text) => [{ key: "__job.priority", value: Buffer.from(text) }];
const recordAt = (offset) => {
  const { key, priority } = vector.records[offset];
  return { offset, key: key && Buffer.from(key), headers: headersOf(priority) };
};

it("writes the vector of a page with ranked jobs", () => {
  const parked = new ParkedJobs();
  const subqueues = new PrioritySubqueues(parked, {
    isSet: true,
    mustWait: () => true,
    noteEnds() {},
  });
  for (const offset of vector.records.keys()) {
    const subqueue = subqueues.subqueueOfRetry(recordAt(offset));
    parked.holdBack([{ offset, attempts: 0, interruptions: 0, subqueue }], 0);
  }
  expect(subqueues.confirm(subqueues.next(), recordAt)).toBe(false);
  expect(Buffer.from(parked.pages[0].jobs).toString("hex")).toBe(vector.page);
});

it("reads that vector in the order of its priorities", () => {
  const parked = new ParkedJobs([{ number: 0, jobs: Buffer.from(vector.page, "hex") }]);
  const mustWait = (offset, _, subqueue) => parked.holdsBackBefore(subqueue, offset);
  const subqueues = new PrioritySubqueues(parked, {
    isSet: true,
    mayServe: () => true,
    noteEnds() {},
    yieldsTurn: () => false,
    mustWait,
  });
  const started = [];
  for (let subqueue = subqueues.next(); subqueue !== undefined; subqueue = subqueues.next()) {
    if (subqueues.confirm(subqueue, recordAt)) {
      started.push(parked.take(parked.oldestHeldBack(subqueue)).first);
    }
  }
  expect(started).toEqual([1, 2, 0]);
});

it.each(["", "-1", "1024", "1.5", "1e2", " 1", "00001"])("takes the header %j for none", (text) => {
  expect(priorityIn(headersOf(text))).toBeUndefined();
});

import { expect, it } from "vitest";
import { History } from "./history.js";
import { judge } from "./judge.js";

const at = (seconds) => ({ fromMs: 1_000 * seconds, toMs: 1_000 * seconds + 5 });

/** May's report is done. June's has the same id and a delay, and is removed. */
function problemsWith({ call, deadLetters = [], run = {} }) {
  const history = new History();
  const calls = [
    { ...at(1), kind: "add", name: "May", duplicate: false },
    { ...at(5), kind: "add", name: "June", delayMs: 9_000, replaces: true, duplicate: false },
    { ...at(7), kind: "remove", hasChanged: true },
    ...(call ? [call] : []),
  ];
  history.calls.push(...calls.map((it) => ({ id: "report", caller: "app", ...it })));
  history.runs.push({ ...at(2), name: "May", jobId: "report", outcome: "done", ...run });
  return judge(history, {
    atMs: 60_000,
    deadLetters: new Set(deadLetters),
    keepsIds: true,
    offsets: new Map([["May", [0]]]),
    partitionOf: () => 0,
  });
}

const may = { kind: "result", state: "done", name: "May" };
const counts = { delayed: 0, retrying: 0, running: 0, waiting: 0 };

it.each([
  ["May's result", may, 5, 8],
  ["a removal as the result", { kind: "result", state: "removed" }, 7, 6],
  ["a delayed job", { kind: "job", state: "delayed" }, 7, 8],
  ["an unknown id", { kind: "job", state: "unknown" }, 1, 4],
  ["a removal of nothing", { kind: "remove", hasChanged: false }, 4, 6],
  ["a duplicate", { kind: "add", name: "July", duplicate: true }, 1, 0],
  ["an empty queue", { kind: "counts", counts }, 4, 6],
])("allows %s only while it is true", (_, call, right, wrong) => {
  expect(problemsWith({ call: { ...call, ...at(right) } })).toEqual([]);
  expect(problemsWith({ call: { ...call, ...at(wrong) } })[0]).toContain(`app: ${call.kind}`);
});

it.each([
  ["app: add", { call: { ...at(8), kind: "add", name: "July", delayMs: 1, duplicate: false } }],
  ["May starts", { run: at(8) }],
  ["its handler saw", { run: { jobId: "other" } }],
  ["dead letters of June", { deadLetters: ["June"] }],
  ["the cluster was healthy", { call: { ...at(8), kind: "job", error: "timed out" } }],
])("reports a fault as '%s'", (text, change) => {
  expect(problemsWith(change)[0]).toContain(text);
});

it.each([
  ["before", 4, 0],
  ["beside", 8, 1],
  ["after", 9, 1],
])("judges the retry of a job %s its replacement", (_, seconds, faults) => {
  const history = new History();
  const add = { id: "page", caller: "app", kind: "add", duplicate: false };
  history.calls.push(
    { ...add, ...at(1), name: "draft" },
    { ...add, ...at(3), name: "final", delayMs: 100, replaces: true },
  );
  history.runs.push(
    { ...at(2), name: "draft", jobId: "page", outcome: "retrying" },
    { ...at(seconds), name: "draft", jobId: "page", outcome: "done" },
    { fromMs: 6_000, toMs: 8_900, name: "final", jobId: "page", outcome: "done" },
  );
  const offsets = new Map(Object.entries({ draft: [0], final: [1] }));
  const ending = { atMs: 60_000, deadLetters: new Set(), keepsIds: true, offsets };
  const problems = judge(history, { ...ending, partitionOf: () => 0 });
  expect(problems).toHaveLength(faults);
});

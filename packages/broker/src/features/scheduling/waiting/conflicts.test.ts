import { labelOf, sentKey } from "@millrace/protocol";
import { expect, it } from "vitest";
import { judgeRecords, judgeSchedules } from "./conflicts.js";

const send = { kind: "record", checksum: 1 };
const replace = { ...send, isReplacement: true };
const after = (offset, timestamp = 50) => ({ ...replace, followed: { offset, timestamp } });
const cancel = { kind: "cancellation" };
const receipt = { kind: "receipt", checksum: 1 };

const removal = { label: { ...labelOf("receipt", "id"), isRemoval: true } };
const dropped = { label: { ...labelOf("receipt", "id"), isDuplicate: true } };

const entriesOf = (kinds) =>
  kinds.map(({ kind, ...fields }, offset) => ({
    offset,
    envelopeKey: sentKey(new Uint8Array(16).fill(offset + 1)),
    topicId: "topic",
    partition: 0,
    dueAtMs: 100,
    label: labelOf(kind, "id"),
    ...fields,
  }));

const summaryOf = ({ doubt, holder, losers }) =>
  [
    `holder ${holder?.offset}`,
    ...losers.map(({ entry, outcome = "finished" }) => `${entry.offset} ${outcome}`),
    ...(doubt ? ["doubt"] : []),
  ].join(", ");

it.each([
  [[send, send], {}, "holder 0, 1 duplicate"],
  [[send, { ...send, checksum: 2 }], {}, "holder 0, 1 differing_duplicate"],
  [[send, replace, replace], {}, "holder 2, 0 replaced, 1 replaced"],
  [[send, cancel, send], {}, "holder 2, 0 cancelled, 1 finished"],
  [[send, cancel], { hasLeft: ({ offset }) => offset === 0 }, "holder 0, 1 finished"],
  [[send, replace], { hasLeft: ({ offset }) => offset === 0 }, "holder 1"],
  [[receipt, send], {}, "holder 1, doubt"],
  [[receipt, send], { isInTopic: () => true }, "holder 0, 1 duplicate"],
  [[receipt, send], { isInTopic: () => false }, "holder 1, 0 finished"],
  [[receipt, send], { nowMs: 100 }, "holder 1"],
  [[removal, send], { isInTopic: () => false }, "holder 1"],
  [[removal, dropped], {}, "holder 1"],
  [[removal, receipt], {}, "holder 1, 0 finished"],
  [[receipt, removal, removal], {}, "holder 0, 1 finished"],
  [[receipt, replace], {}, "holder 1"],
  [[replace, after(1)], {}, "holder 0, 1 replaced"],
  [[after(1), replace, after(1)], {}, "holder 1, 0 replaced, 2 replaced"],
  [[replace, after(1)], { hasLeft: ({ offset }) => offset === 0 }, "holder 1"],
  [[replace, after(1, 100)], {}, "holder 1"],
  [[after(1), after(1), after(2)], {}, "holder 2, 0 replaced, 1 replaced"],
  [[after(2), after(1)], {}, "holder 0, 1 replaced"],
  [[send, after(1)], {}, "holder 1, 0 replaced"],
])("judges the entries of one record id, case %#", (kinds, circumstances, expected) => {
  const followedBy = ({ followed }) => followed;
  const usual = { nowMs: 0, followedBy, hasLeft: () => false, isInTopic: () => undefined };
  expect(summaryOf(judgeRecords(entriesOf(kinds), { ...usual, ...circumstances }))).toBe(expected);
});

it("keeps the newest schedule of each topic", () => {
  const schedule = { kind: "schedule" };
  const entries = entriesOf([schedule, { ...schedule, topicId: "other" }, schedule]);
  expect(summaryOf(judgeSchedules(entries))).toBe("holder undefined, 0 finished");
});

import { blankEntry } from "@millrace/controller";
import { expect, it } from "vitest";
import { OwnCluster } from "./own-cluster.js";
import { assertTransition, stateAfter } from "./phases.js";
import { blankMirror } from "./topics.js";

it.each([
  ["a promotion", "copying sealing writable"],
  ["a consistent promotion", "copying saving cutting copying writable"],
  ["a cancelled block", "writable blocked writable"],
  ["a reversal after a planned promotion", "writable blocked saving cutting copying"],
  ["a reversal after a forced promotion", "writable saving cutting copying"],
  ["a lost topic", "receiving receiving writable"],
])("allows the phases of %s", (_name, path) => {
  const phases = path.split(" ");
  for (const [index, phase] of phases.slice(1).entries()) {
    expect(() => assertTransition("t", phases[index], phase)).not.toThrow();
  }
});

it.each([
  ["writable", "copying"],
  ["blocked", "cutting"],
  ["saving", "copying"],
  ["cutting", "writable"],
  ["copying", "blocked"],
])("refuses the step from %s to %s", (from, to) => {
  expect(() => assertTransition("t", from, to)).toThrow("by the table");
});

it("lets an operator cancel a promotion only while the source drains", () => {
  expect(stateAfter("resume", "draining")).toBe("running");
  expect(stateAfter("resume", "promoting")).toBeUndefined();
  expect(stateAfter("delete", "draining")).toBeUndefined();
});

it("submits no forbidden step, and leaves a stale revision to the controller", async () => {
  const submitted = [];
  const submit = async (_name, request) => submitted.push(request.revision);
  const own = new OwnCluster({ controller: { image: { configs: new Map() }, submit } });
  const topics = [{ topicId: "t", entry: { ...blankEntry, phase: "cutting" } }];
  await expect(own.store(blankMirror, { topics })).rejects.toThrow("by the table");
  await own.store({ ...blankMirror, revision: 7 }, { topics });
  expect(submitted).toEqual([7]);
});

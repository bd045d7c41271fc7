import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { SubjectIds } from "./subject-ids.js";

function scene() {
  const state = { nowMs: 0, subjects: ["orders-value"], isDown: false, lookUps: 0 };
  const executeAsNode = async () => {
    state.lookUps++;
    if (state.isDown) {
      throw new MillraceError("NOT_COORDINATOR");
    }
    return JSON.stringify(state.subjects);
  };
  const clock = { monotonicMs: () => state.nowMs, setTimer: () => ({ cancel() {} }) };
  return { ids: new SubjectIds({ executeAsNode }, clock), state };
}

it("accepts an id only for its subject, and asks again after two seconds", async () => {
  const { ids, state } = scene();
  expect(await ids.has("payments-value", 1)).toBe(false);
  expect(await ids.has("orders-value", 1)).toBe(true);
  state.subjects = [];
  expect([await ids.has("orders-value", 1), state.lookUps]).toEqual([true, 2]);
  state.nowMs = 2_000;
  expect(await ids.has("orders-value", 1)).toBe(false);
});

it("keeps a known id while the registry is down, and lets the producer repeat another", async () => {
  const { ids, state } = scene();
  await ids.has("orders-value", 1);
  Object.assign(state, { isDown: true, nowMs: 2_000 });
  expect(await ids.has("orders-value", 1)).toBe(true);
  await expect(ids.has("orders-value", 2)).rejects.toMatchObject({ code: "LEADER_NOT_AVAILABLE" });
});

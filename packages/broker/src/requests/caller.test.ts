import { createAbortController } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { createCaller } from "./caller.js";

const brokerWith = (runtime: unknown) =>
  ({ logins: { isRequired: false }, runtime }) as Parameters<typeof createCaller>[0];
const anonymous = { user: undefined, remoteAddress: "client:1" };

describe("a caller without a connection", () => {
  it("ends its long polls and appends when its signal aborts", () => {
    const runtime = new Simulation({ seed: 1 }).node("broker").runtime();
    const controller = createAbortController();
    const caller = createCaller(brokerWith(runtime), { ...anonymous, signal: controller.signal });
    const called: string[] = [];
    caller.waits.add(() => called.push("poll"));
    caller.whenClosed(() => called.push("subscribed"));
    caller.whenClosed(() => called.push("unsubscribed"))();
    expect([caller.isOpen, caller.sender.isGone]).toEqual([true, false]);
    controller.abort(new Error("the client has disconnected"));
    expect([caller.isOpen, caller.sender.isGone]).toEqual([false, true]);
    expect(called).toEqual(["poll", "subscribed"]);
  });

  it("yields after 10 ms of work, or when the work has waited", async () => {
    let nowMs = 0;
    const clock = { monotonicMs: () => nowMs, defer: (callback: () => void) => callback() };
    const steps = createCaller(brokerWith({ clock }), anonymous).steps();
    nowMs = 9;
    expect(steps.next()).toBeUndefined();
    nowMs = 10;
    await expect(steps.next()).resolves.toBeUndefined();
    expect(steps.next()).toBeUndefined();
    await expect(steps.next(true)).resolves.toBeUndefined();
  });
});

import { ModelClock } from "@millrace/models/coordinator";
import { type Logger, silentLogger } from "@millrace/runtime";
import { describe, expect, it, vi } from "vitest";
import { EventLoopWatch } from "./event-loop-watch.js";

function watched() {
  const warnings: number[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (fields) => warnings.push((fields as { lateMs: number }).lateMs),
  };
  const clock = new ModelClock();
  const setTimer = vi.spyOn(clock, "setTimer");
  const watch = new EventLoopWatch(clock, logger);
  watch.start();
  const fire = (lateMs: number) => {
    const [intervalMs = 0] = setTimer.mock.lastCall ?? [];
    clock.pause(intervalMs + lateMs);
    clock.turn();
  };
  return { clock, fire, warnings, watch };
}

describe("the watch on the event loop", () => {
  it("warns of each stall of more than half a second, with its length", () => {
    const { fire, warnings } = watched();
    for (const lateMs of [0, 3, 500, 501, 20, 12_000, 0]) {
      fire(lateMs);
    }
    expect(warnings).toEqual([501, 12_000]);
  });

  it("ends when it is stopped", () => {
    const { clock, fire, warnings, watch } = watched();
    watch.stop();
    expect(clock.timerCount).toBe(0);
    fire(9_000);
    expect(warnings).toEqual([]);
  });
});

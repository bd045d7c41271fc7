import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { AbortSource } from "../abort.js";
import { AllFailed, type Attempt, inTurn, NEXT_ATTEMPT_DELAY_MS } from "./in-turn.js";

/** Attempts that end after so many milliseconds: with their number, or an error for a negative one. */
async function run(durationsMs: readonly number[], abortAtMs?: number) {
  const { simulation, runtime } = createSimRuntime();
  const { clock } = runtime;
  const source = new AbortSource();
  const discarded: number[] = [];
  const startedAtMs: number[] = [];
  const attempts = durationsMs.map(
    (ms, index): Attempt<number> =>
      async () => {
        startedAtMs.push(Math.round(clock.monotonicMs()));
        await clock.sleep(Math.abs(ms));
        if (ms < 0) {
          throw new Error(`attempt ${index}`);
        }
        return index;
      },
  );
  const outcome = await simulation.run(async () => {
    if (abortAtMs !== undefined) {
      clock.setTimer(abortAtMs, () => source.abort(new Error("enough")));
    }
    const { signal } = source;
    const discard = (value: number): void => void discarded.push(value);
    const result = await inTurn(attempts, { clock, signal, discard }).catch((error) => error);
    await clock.sleep(60_000);
    return result;
  });
  expect(source.listenerCount).toBe(0);
  return { outcome, startedAtMs, discarded };
}

describe("attempts in turn", () => {
  it("end with the first success, and begin the next one when the last has failed", async () => {
    const { outcome, startedAtMs } = await run([-100, -50, 20, 10]);
    expect(outcome).toBe(2);
    expect(startedAtMs).toEqual([0, 100, 150]);
  });

  it("try spares while the last one is silent, and ignore their failures", async () => {
    const { simulation, runtime } = createSimRuntime();
    const { clock } = runtime;
    const spare = () =>
      clock.monotonicMs() < 2_500 ? Promise.reject(new Error("down")) : Promise.resolve("back");
    const options = { clock, signal: new AbortSource().signal, spares: () => [spare] };
    await simulation.run(async () => {
      expect(await inTurn([() => new Promise(() => {})], options)).toBe("back");
      expect(Math.round(clock.monotonicMs())).toBe(3 * NEXT_ATTEMPT_DELAY_MS);
    });
  });

  it("begin the next one beside a silent one, and discard what comes too late", async () => {
    const { outcome, startedAtMs, discarded } = await run([5_000, 30, 10]);
    expect(outcome).toBe(1);
    expect(startedAtMs).toEqual([0, NEXT_ATTEMPT_DELAY_MS]);
    expect(discarded).toEqual([0]);
  });

  it("say why each of them failed", async () => {
    const { outcome } = await run([-3_000, -10]);
    expect(outcome).toBeInstanceOf(AllFailed);
    expect(outcome.errors.map(({ message }: Error) => message)).toEqual(["attempt 1", "attempt 0"]);
  });

  it("begin nothing more once their signal has aborted", async () => {
    const { outcome, startedAtMs } = await run([-500, -500, -500], 600);
    expect(outcome).toBeInstanceOf(AllFailed);
    expect(startedAtMs).toHaveLength(2);
  });
});

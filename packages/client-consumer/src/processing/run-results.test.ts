import { expect, it } from "vitest";
import { AttemptStopped } from "../attempts/handler-calls.js";
import { PartitionState } from "../partitions/partition-state.js";
import { RunResults } from "./run-results.js";

it("gives up an append behind another one whose last commit keeps failing", async () => {
  const state = new PartitionState("orders", "id", 0);
  const outlet = {
    collect: async () => ({ bytes: 1, hasAppends: true }),
    async tryCommit([, ...others]) {
      if (others.length === 0) {
        throw new Error("the client is closed");
      }
      return new Map(others.map((output) => [output, "later"]));
    },
  };
  let [commit, last, turns] = [undefined, Promise.resolve(), 0];
  const journal = {
    commitWith: (wrapped) => (commit = wrapped.commit),
    commitSoon() {},
    flush: () => (last = last.then(() => commit(state.results.all())).catch(() => undefined)),
  };
  const defer = (task) => (++turns < 100 ? setImmediate(task) : expect.unreachable("it spins"));
  const results = new RunResults(
    { journal, runtime: { clock: { defer } }, config: { outlet: { results: () => outlet } } },
    { signal: AbortSignal.abort() },
  );
  await results.begin();
  const tasks = [0, 1].map((offset) => ({
    record: { offset },
    partitionState: state,
    generation: state.generation,
  }));
  const [, second] = await Promise.allSettled(tasks.map((task) => results.collect(task)));
  expect(second.reason).toBeInstanceOf(AttemptStopped);
  expect(tasks.map(({ isCommitting }) => isCommitting)).toEqual([true, false]);
  expect(state.results.all()).toHaveLength(1);
});

// Steps that postpone, release or reject their job.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const orders = defineQueue("orders", { steps: true, result: json(), retry: { attempts: 2 } });
const outcomes = {
  postpone: (job) => job.postpone({ delayMs: 300 }),
  release: (job) => job.release(),
  reject: (job) => job.reject(new Error("refused")),
};

/** Runs one job on two workers, and retries it if it fails. */
async function resultOf({ client, connect, sleep }, handler) {
  const queue = client.queue(orders);
  for (const _ of [0, 1]) {
    void connect().queue(orders).work(handler);
  }
  const { jobId } = await queue.add({});
  await sleep(30_000);
  await queue.retry(jobId);
  return await queue.result(jobId, { timeoutMs: "1m" });
}

it.each(Object.keys(outcomes))(
  "a step that calls %s runs again, and a slow one beside it runs once",
  (name) =>
    simulated(async (scene) => {
      const calls = { charge: 0, mail: 0 };
      const result = await resultOf(scene, (job) =>
        Promise.all([
          job.step("charge", () => scene.sleep(5_000, calls.charge++).then(() => "charged")),
          job.step("mail", async () => {
            await scene.sleep(100);
            return calls.mail++ === 0 ? await outcomes[name](job) : "sent";
          }),
        ]),
      );
      expect([result, calls]).toEqual([["charged", "sent"], { charge: 1, mail: 2 }]);
    }),
);

it("steps that postpone one after another behind a limiter use no try", () =>
  simulated(async (scene) => {
    const tries = [];
    let last = Promise.resolve();
    const limited = (work) => {
      const turn = last.then(work);
      last = turn.catch(() => undefined);
      return turn;
    };
    const result = await resultOf(scene, (job) =>
      Promise.all(
        ["a", "b", "c"].map((name) =>
          job.step(name, ({ attempt }) =>
            limited(() => (tries.push(attempt) <= 3 ? outcomes.postpone(job) : name)),
          ),
        ),
      ),
    );
    expect([result, tries]).toEqual([["a", "b", "c"], Array(6).fill(1)]);
  }));

it("a step runs again if it postpones in a callback that has lost its async context", () =>
  simulated(async (scene) => {
    const callbacks = [];
    void scene.sleep(10_000).then(() => callbacks.pop()());
    let calls = 0;
    const result = await resultOf(scene, (job) =>
      job.step("mail", () =>
        calls++ > 0
          ? "sent"
          : new Promise((resolve) => callbacks.push(() => resolve(outcomes.postpone(job)))),
      ),
    );
    expect(result).toBe("sent");
  }));

it("a step is stored if the handler postpones beside it", () =>
  simulated(async (scene) => {
    let [calls, deliveries] = [0, 0];
    const result = await resultOf(scene, async (job) => {
      const charge = job.step("charge", () => scene.sleep(5_000).then(() => ++calls));
      await scene.sleep(100);
      if (deliveries++ === 0) {
        await outcomes.postpone(job);
      }
      return await charge;
    });
    expect([result, calls, deliveries]).toEqual([1, 1, 2]);
  }));

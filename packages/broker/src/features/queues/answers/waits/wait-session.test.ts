import { createSimRuntime } from "@millrace/simulation";
import { expect, it, vi } from "vitest";
import { checkWait } from "./check-wait.js";
import { WaitSession } from "./wait-session.js";

// Each check finds its job unfinished.
vi.mock("./check-wait.js");

it("asks about every wait, although the leader answers more slowly than the ticks come", async () => {
  const { simulation, node } = createSimRuntime();
  const runtime = node.runtime();
  const asked = new Set();
  const session = new WaitSession({
    broker: { runtime },
    async ended(_partition, offsets) {
      for (const offset of offsets) {
        asked.add(offset);
      }
      await runtime.clock.sleep((500 * offsets.length) / 2_000);
      return [];
    },
  });
  const added = Array.from({ length: 4_000 }, (_, offset) => ({
    waitId: offset,
    jobId: `job-${offset}`,
    record: { partition: 0, offset },
  }));
  await simulation.run(async () => {
    session.change({ added, dropped: [] });
    await runtime.clock.sleep(5_000);
    session.close();
  });
  expect(asked.size).toBe(4_000);
});

it("tells the client of the records that it has found, as soon as they fill a response", async () => {
  const { simulation, node } = createSimRuntime();
  const runtime = node.runtime();
  vi.mocked(checkWait).mockImplementation((_reader, wait) => {
    wait.record = { partition: 0, offset: wait.waitId };
    return Promise.resolve(undefined);
  });
  const session = new WaitSession({ broker: { runtime } });
  session.wake = vi.fn();
  const added = Array.from({ length: 1_500 }, (_, waitId) => ({
    waitId,
    jobId: `job-${waitId}`,
    record: null,
  }));
  await simulation.run(async () => {
    session.change({ added, dropped: [] });
    await runtime.clock.sleep(100);
    expect(session.wake).toHaveBeenCalled();
    expect(session.hasResponse).toBe(true);
    expect(session.takeResponse().updated).toHaveLength(1_000);
    expect(session.hasResponse).toBe(false);
    session.close();
  });
});

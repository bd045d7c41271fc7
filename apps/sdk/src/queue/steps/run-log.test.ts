import { expect, it } from "vitest";
import { RunLog } from "./run-log.js";

it("stores the 10,000 calls of a loop that leaves its worker in each round", async () => {
  const key = { append: () => Promise.resolve({ version: "v" }) };
  const log = new RunLog(key, { jobId: "job", place: "place", nowMs: () => 0 });
  for (let round = 0; round < 5_000; round++) {
    const pause = { name: `pause-${round}`, kind: "sleep" };
    await log.append(() => ({ type: "done", name: `poll-${round}`, kind: "step" }));
    await log.append(() => ({ type: "wait", waits: [{ ...pause, untilMs: 1 }] }));
    await log.append(() => ({ type: "done", ...pause }));
  }
  await expect(
    log.append(() => ({ type: "done", name: "more", kind: "step" })),
  ).rejects.toMatchObject({ code: "INVALID_RECORD" });
});

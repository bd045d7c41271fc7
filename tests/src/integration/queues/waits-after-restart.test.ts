// After a restart a client sends all its waits again, and the broker looks at them together.

import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reports = defineQueue("reports", { result: json(), retry: { attempts: 1 } });

it("ends the waits of the jobs that have moved meanwhile, and keeps the others", () =>
  simulated(async ({ client, connect, sleep, world }) => {
    const queue = client.queue(reports);
    await queue.ready();
    const ids = Array.from({ length: 500 }, (_, index) => `report-${index}`);
    await Promise.all(ids.map((id, index) => queue.add(index, { id })));
    const ends = {};
    for (const id of ids) {
      const note = (end) => Object.assign(ends, { [id]: end?.code ?? end });
      queue.result(id, { timeoutMs: "1h" }).then(note, note);
    }
    await sleep(2_000);

    const app = world.simulation.node("app-0");
    app.pause(10_000);
    world.prod.host.hosts[0].crash({ powerLoss: true }, 1_000);
    await sleep(5_000);
    const other = connect();
    await other.queue(reports).remove("report-400");
    const worker = other.queue(reports).worker();
    void worker.run(({ data }) =>
      data > 1
        ? new Promise(() => {})
        : data === 0
          ? "done"
          : Promise.reject(new Error("no paper")),
    );
    await sleep(5_000);
    await sleep(20_000);
    expect(ends).toEqual({
      "report-0": "done",
      "report-1": "JOB_FAILED",
      "report-400": "JOB_REMOVED",
    });

    await worker.close({ timeoutMs: 0 });
    void other.queue(reports).work(({ data }) => data, { concurrency: 50 });
    await sleep(60_000);
    expect(Object.keys(ends)).toHaveLength(ids.length);
    expect(ends["report-499"]).toBe(499);
  }));

// A job is found by its id for as long as it is unfinished, whatever the topic's window is.

import { ClusterClient } from "@millrace/client-core";
import { createTestBroker } from "@millrace/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const topic = "jobs";

async function scene() {
  const broker = await createTestBroker({ topics: [{ name: topic, partitions: 2 }, "dead"] });
  onTestFinished(() => broker.close());
  const client = broker.client();
  const { queues } = client.admin();
  const join = async (group = "workers") => {
    const worker = client.consumer({ group, topics: topic, mode: "queue" });
    await worker.ready();
    return worker;
  };
  const send = (recordId, fields = {}) =>
    client.producer().send({ topic, recordId, value: "x", ...fields });
  const stateOf = async (recordId, group = "workers") =>
    (await queues.job(group, { topic, recordId })).state;
  return { broker, client, join, send, stateOf };
}

it("finds waiting and retrying jobs after the window, behind a backlog", async () => {
  const { broker, client, join, send, stateOf } = await scene();
  expect(await stateOf("no queue yet")).toBe("unknown");
  const records = (await join()).records();
  await send("retrying");
  await (await records.next()).value.release({ delayMs: "5h" });
  await records.return();
  await client.admin().queues.pause("workers");
  const filler = { topic, partition: 0, value: "waiting ".repeat(1_000) };
  await client.producer().send(Array.from({ length: 1_500 }, () => filler));
  await send("waiting", { partition: 0 });
  await broker.advance("2h");
  expect(await client.admin().findRecord({ topic, recordId: "waiting" })).toBeUndefined();
  const states = await Promise.all(["retrying", "waiting", "wait"].map((id) => stateOf(id)));
  expect(states).toEqual(["retrying", "waiting", "unknown"]);
});

it("asks once for an unknown id, however long the backlog is", async () => {
  const { client, join, stateOf } = await scene();
  await (await join()).close();
  const value = "x".repeat(8_000);
  await client
    .producer()
    .send(Array.from({ length: 3_000 }, (_, at) => ({ topic, value, recordId: `job-${at}` })));
  using requests = vi.spyOn(ClusterClient.prototype, "request");
  expect(await stateOf("never sent")).toBe("unknown");
  expect(requests.mock.calls.map(([, api]) => api)).toEqual(["findJob"]);
});

it("shows the outcome of a replay, to its own queue only", async () => {
  const { broker, join, send, stateOf } = await scene();
  let isBroken = true;
  const handle = () => (isBroken ? Promise.reject(new Error("broken")) : undefined);
  for (const group of ["workers", "others"]) {
    void (await join(group)).run(handle, { deadLetter: "dead", retry: { attempts: 1 } });
  }
  await send("a");
  await expect
    .poll(() => Promise.all([stateOf("a"), stateOf("a", "others")]))
    .toEqual(["failed", "failed"]);
  isBroken = false;
  await millrace([
    "dead",
    "replay",
    "dead",
    "--group",
    "workers",
    "--yes",
    "--bootstrap",
    broker.url,
  ]);
  await expect.poll(() => stateOf("a")).toBe("done");
  expect(await stateOf("a", "others")).toBe("failed");
});

it("follows a debounced id from one job to the next", async () => {
  const { broker, join, send, stateOf } = await scene();
  const records = (await join()).records();
  for (let burst = 0; burst < 2; burst++) {
    await send("page", { delayMs: "1m", replace: true });
    expect(await stateOf("page")).toBe("delayed");
    await broker.advance("1m");
    const { value: job } = await records.next();
    expect(await stateOf("page")).toBe("running");
    await job.accept();
    expect(await stateOf("page")).toBe("done");
  }
});

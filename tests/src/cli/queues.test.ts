// Queues and delayed records on the command line.

import { createTestBroker } from "@millrace/testing";
import { expect, it } from "vitest";
import { millrace } from "./millrace.js";

it("delays, lists and cancels records, and drains a queue", async () => {
  await using broker = await createTestBroker();
  await broker.client().admin().createTopic("emails", { partitions: 1 });
  const run = (line: string, input = "") =>
    millrace([...line.split(" "), "--bootstrap", broker.url], { input });
  await run("produce emails", "a\nb\nc\n");
  const delayed = await run("produce emails --delay 2h", "later\n");
  expect([delayed.code, delayed.stderr]).toEqual([0, expect.stringContaining("scheduled list")]);
  expect((await run("produce emails --deliver-at 10m", "x\n")).code).toBe(64);
  const { records, total } = JSON.parse((await run("scheduled list emails --json")).stdout);
  expect([total, records[0].value]).toEqual([1, "later"]);
  expect((await run(`scheduled cancel ${records[0].id}`)).code).toBe(0);
  expect((await run(`scheduled cancel ${records[0].id}`)).code).toBe(1);

  expect((await run("consume emails --queue")).code).toBe(64);
  expect((await run("consume emails --queue -g mailers --max 1")).stdout).toBe("a\n");
  expect((await run("groups describe mailers")).stdout).toMatch(
    /Waiting.*\n +emails +0 +1 +2 +0 +0 /,
  );
  const metrics = await (await fetch(`${broker.url.replace("ws", "http")}/metrics`)).text();
  expect(metrics).toContain(
    'millrace_queue_records{group="mailers",topic="emails",state="waiting"} 2',
  );
  expect((await run("consume emails --queue -g mailers --until-end")).stdout).toBe("b\nc\n");
  await run("produce emails --deliver-at 2020-01-01", "overdue\n");
  expect((await run("consume emails --queue -g mailers --max 1")).stdout).toBe("overdue\n");
});

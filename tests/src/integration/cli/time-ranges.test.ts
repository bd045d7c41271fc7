// A range of time on the command line, in a log whose timestamps are out of order.

import { createTestBroker } from "@millrace/testing";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

it("has every record of the range, whereas a group stops at the first later one", async () => {
  await using broker = await createTestBroker();
  await broker.client().admin().createTopic("events", { partitions: 1 });
  const startMs = Date.now() - 86_400_000;
  const at = (minutes: number): number => startMs + minutes * 60_000;
  const records = [0, 10, 120, 11, -5, 12, 20].map((minutes) => ({
    topic: "events",
    value: `${minutes}`,
    timestamp: at(minutes),
  }));
  await broker.client().producer().send(records);
  const [from, until] = [10, 20].map((minutes) => new Date(at(minutes)).toISOString());
  const run = async (...more: string[]) =>
    (
      await millrace([
        "consume",
        "events",
        "--from",
        from,
        "--until",
        until,
        "-b",
        broker.url,
        ...more,
      ])
    ).stdout;
  expect(await run()).toBe("10\n11\n12\n");
  expect(await run("--max", "2")).toBe("10\n11\n");
  expect(await run("--group", "billing")).toBe("10\n");
  const command = ["consume", "events", "--until", until, "-b", broker.url];
  expect((await millrace(command)).stderr).toBe("");
  const { stderr } = await millrace(command, { isTerminal: true });
  expect(stderr).toContain("to the end of the topic");
});

// Holds the table of a queue's settings against the CLI and the brokers.

import { queueSettings } from "@millrace/controller";
import { createTestBroker } from "@millrace/testing";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const examples = {
  paused: "true",
  rateLimit: "5/2000",
  maxRunning: "7",
  maxRunningPerKey: "3",
  prioritized: "true",
  keepUnfinished: "true",
  limitPerKey: "5/2000",
  pausedKeys: "acme,-b",
  lockMs: "90000",
};

it("sets and resets each setting with its declared command", async () => {
  expect(Object.keys(examples)).toEqual(Object.keys(queueSettings));
  await using broker = await createTestBroker();
  for (const [name, { command, off, parse }] of Object.entries(queueSettings)) {
    for (const text of [examples[name], off]) {
      const words = command("mails", text).split(" ").slice(1);
      const { code, stdout } = await millrace([...words, "--json", "-b", broker.url]);
      expect(code, words.join(" ")).toBe(0);
      // Off is not the default of `keepUnfinished`, so it is shown.
      const expected = name === "keepUnfinished" ? text === "true" : parse(text);
      expect(JSON.parse(stdout)[name]).toEqual(
        name === "pausedKeys" && text ? text.split(",") : expected,
      );
    }
  }
});

// What a failed run keeps, and how it goes on.

import { silentLogger } from "@millrace/runtime";
import { defineQueue, json } from "millrace";
import { createTestBroker } from "millrace/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const retry = { attempts: 1 };
const agents = defineQueue("agents", { steps: true, result: json(), retry });
const pages = defineQueue("pages", { result: json(), retry });
const fail = (message: string) => Promise.reject(new Error(message));

/** Starts a worker, and adds the job "run". `calls` has the names of the steps that have run. */
async function start(handler) {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const warnings = [];
  const warn = (fields) => void warnings.push(fields);
  const client = broker.client({ logger: { ...silentLogger, warn } });
  const queue = client.queue(agents);
  const [calls, ids] = [[], new Set()];
  const step = (job, name, work = () => name) =>
    job.step(name, ({ id }) => {
      calls.push(name);
      ids.add(id);
      return work();
    });
  void queue.work((job) => handler(job, step.bind(null, job)));
  void client.queue(pages).work(({ data }) => data);
  await queue.add({}, { id: "run" });
  const end = () => queue.result("run", { timeoutMs: "20s" }).catch(({ message }) => message);
  const cli = (...words) => millrace([...words, "--bootstrap", broker.url]);
  return { broker, calls, cli, end, ids, queue, warnings };
}

describe("a retry from a step", () => {
  it("passes a caught failure, which a plain retry names as stored", async () => {
    let isUp = false;
    const { broker, calls, end, ids, queue } = await start(async (job, step) => {
      await step("plan");
      const answer = await step("ask", () => (isUp ? "summary" : fail("503"))).catch(
        async (error) => {
          await step("show-failure");
          throw error;
        },
      );
      // The second delivery of the retry must not forget again.
      await job.sleep("pause", 50);
      return answer;
    });
    expect(await end()).toMatch(/503$/);
    isUp = true;
    expect(await queue.retry("run")).toBe(true);
    expect(await end()).toMatch(/503 .*stored error.*from: "ask"/);
    expect(await queue.retry("run", { from: "ask" })).toBe(true);
    expect([await end(), calls, ids.size]).toEqual([
      "summary",
      ["plan", "ask", "show-failure", "ask"],
      3,
    ]);
    const { steps } = await queue.job("run", { steps: true });
    expect(steps.map(({ name }) => name)).toEqual(["plan", "ask", "pause"]);
    expect(await queue.retry("run", { from: "ask" })).toBe(false);
    const stored = (await broker.records("agents-steps")).map((it) =>
      JSON.parse(it.header("__step")),
    );
    expect(stored.filter(({ version }) => version !== 1)).toEqual([
      {
        version: 2,
        jobId: "run",
        type: "forget",
        name: "ask",
        number: 4,
        place: expect.any(String),
      },
    ]);
  });

  it("keeps the steps that began before it or with it, and counts for one retry", async () => {
    const answers = ["{", "{", "{}"];
    const asked = Promise.withResolvers();
    const { calls, end, queue } = await start(async (_, step) => {
      const charge = step("charge", () => asked.promise);
      await step("plan");
      const [text] = await Promise.all([step("ask", () => answers.shift()), step("mail")]);
      asked.resolve();
      await charge;
      return await step("parse", () => JSON.parse(text));
    });
    for (const options of [{ from: "ask" }, {}, { from: "ask" }]) {
      expect(await end()).toContain("JSON");
      calls.length = 0;
      await queue.retry("run", options);
      await end();
      expect(calls).toEqual(options.from ? ["ask", "parse"] : ["parse"]);
    }
    expect(await end()).toEqual({});
  });

  it.each([
    ["the children", (job) => job.children("later", pages, [1])],
    ["the finished wait", (job) => job.sleep("later", 1)],
  ])("is refused if it would forget %s", async (subject, call) => {
    const { end, queue } = await start(async (job, step) => {
      await step("ask");
      await call(job);
      return await step("last", () => fail("503"));
    });
    await end();
    const refusal = (text) => ({
      code: "INVALID_CONFIG_VALUE",
      message: expect.stringContaining(text),
    });
    await expect(queue.retry("run", { from: "ask" })).rejects.toMatchObject(
      refusal(`${subject} "later"`),
    );
    await expect(queue.retry("run", { from: "asc" })).rejects.toMatchObject(refusal('"asc"'));
    expect(await queue.retry("run", { from: "last" })).toBe(true);
  });

  it("lists what it forgets on the command line, and asks", async () => {
    let text = "{";
    const { cli, end } = await start(async (_, step) => {
      await step("plan");
      const answer = await step("ask", () => text);
      return await step("parse", () => JSON.parse(answer));
    });
    await end();
    text = "7";
    const words = ["queues", "retry", "agents", "run", "--from", "ask"];
    const { code, stderr } = await cli(...words);
    expect([code, stderr]).toEqual([
      64,
      expect.stringMatching(/ask \(done\)\s+parse \(failed\).*--yes/s),
    ]);
    expect(JSON.parse((await cli(...words, "--yes", "--json")).stdout)).toEqual({
      retried: 1,
      forgotten: ["ask", "parse"],
    });
    expect(await end()).toBe(7);
  });
});

describe("a step's error", () => {
  it("keeps its plain fields and its cause, and no nested object", async () => {
    const cause = Object.assign(new TypeError("reset"), { code: "ECONNRESET", token: "secret" });
    const fields = {
      body: "x".repeat(5_000),
      status: 402,
      isFinal: true,
      request: { token: "secret" },
    };
    const seen = [];
    const { broker, end } = await start(async (job, step) => {
      const declined = Object.assign(new Error("declined", { cause }), fields);
      const error = await step("charge", () => Promise.reject(declined)).catch((it) => it);
      seen.push([{ ...error }, { ...error.cause, message: error.cause.message }]);
      await job.sleep("pause", 50);
    });
    await end();
    const expected = [
      { name: "Error", status: 402, isFinal: true },
      { name: "TypeError", message: "reset", code: "ECONNRESET" },
    ];
    expect([seen[0], seen.at(-1)]).toEqual([expected, expected]);
    const stored = (await broker.records("agents-steps")).map((it) => it.header("__step"));
    expect(stored.join()).not.toContain("secret");
  });

  it("says that a step has run whose value cannot be stored", async () => {
    const { end } = await start((_, step) => step("count", () => Number.NaN));
    expect(await end()).toMatch(/"count" has run, and a retry .* repeats it/);
  });
});

it.each([
  ["a renamed step once", ["charge-card", "approval"], 1],
  ["no added or moved step", ["check", "approval", "charge"], 0],
  ["no removed step", ["approval"], 0],
])("logs %s", async (_, deployed, count) => {
  let names = ["charge", "approval"];
  const { broker, queue, warnings } = await start(async (job, step) => {
    for (const name of names) {
      await (name === "approval" ? job.waitFor(name) : step(name));
    }
    return null;
  });
  await queue.add({}, { id: "other" });
  await broker.drain(agents, { timeoutMs: "20s" });
  names = deployed;
  await Promise.all(["run", "other"].map((id) => queue.notify(id, "approval")));
  await Promise.all(["run", "other"].map((id) => queue.result(id)));
  expect(warnings.filter(({ stored }) => stored === "charge")).toHaveLength(count);
});

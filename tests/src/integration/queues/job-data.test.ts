// The data of a job: in its state, and after a program has corrected it.

import { inspect } from "node:util";
import { defineQueue, json, originalOf } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { simulated } from "../sdk/sdk-world.js";

it.each([10, 10_000])(
  "the state of a job with %i bytes shows its data, and not the stored value",
  (size) =>
    simulated(async ({ client }) => {
      const queue = client.queue(defineQueue("mails", { data: z.object({ text: z.string() }) }));
      await queue.ready();
      const data = { text: "x".repeat(size) };
      await client.producer().send([
        {
          topic: "mails",
          recordId: "good",
          key: "ada",
          value: JSON.stringify({ note: "secret", ...data }),
        },
        { topic: "mails", recordId: "bad", value: "no JSON" },
      ]);
      const state = await queue.job("good");
      expect(state).toMatchObject({ data, value: expect.any(Uint8Array) });
      expect(JSON.parse(JSON.stringify(state))).toEqual({ ...state, key: "ada", value: undefined });
      expect(inspect(state)).not.toContain("Uint8Array");
      expect(inspect(state)).toContain('key: <bytes of "ada">');
      expect(await queue.job("bad")).not.toHaveProperty("data");
      for (const id of ["later", undefined]) {
        const { jobId } = await queue.add(data, { id, delayMs: "1h" });
        expect(await queue.job(jobId)).toMatchObject({ state: "delayed", data });
      }
    }),
);

it("the states of jobs that share a batch cost their own data, or none of it", () =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("pages", { data: json() }));
    const texts = Array.from({ length: 100 }, (_, at) => String(at).padEnd(1_000, "x"));
    const added = await Promise.all(texts.map((text) => queue.add(text)));
    const fetchedBytes = async () => {
      const { topics } = await client.admin().describeStats({ include: ["topics"] });
      return topics.find(({ name }) => name === "pages").fetchedBytes;
    };
    const statesWith = (options) =>
      Promise.all(added.map(({ jobId }) => queue.job(jobId, options)));
    expect((await statesWith({})).map(({ data }) => data)).toEqual(texts);
    expect(await fetchedBytes()).toBe(0);
    for (const state of await statesWith({ data: false })) {
      expect(state).toMatchObject({ state: "waiting", valueBytes: 1_002 });
      expect(state).not.toHaveProperty("data");
    }
    await expect(queue.job("a", { data: "no" })).rejects.toThrow("data");
  }));

it("a corrected job keeps its id, and a job with its forwarded headers does not take it", () =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("invoices", { result: json(), retry: { attempts: 1 } }));
    const seen = [];
    void queue.work((job) =>
      seen.push(job) && job.data < 0 ? Promise.reject(new Error("negative")) : job.data,
    );
    await queue.add(-5, { id: "invoice" });
    await sleep(2_000);
    const [letter] = (await client.deadLetters("invoices-dead")).open;
    for (const value of ["-6", "5"]) {
      await client.producer().send({ ...originalOf(letter, "invoices"), value });
      await sleep(2_000);
    }
    await client.producer().send({ topic: "invoices", value: "7", headers: seen[2].headers });
    await sleep(2_000);
    expect(seen.map(({ jobId }) => jobId === "invoice")).toEqual([true, true, true, false]);
    expect(await queue.job("invoice")).toMatchObject({ state: "done", data: 5, result: 5 });
  }));

it("a job's data, progress and result keep a large integer, and an Error is refused", () =>
  simulated(async ({ client }) => {
    const id = 9_007_199_254_740_993n;
    const queue = client.queue(defineQueue("tweets", { result: json() }));
    await expect(queue.add({ cause: new Error("declined") })).rejects.toMatchObject({
      code: "INVALID_RECORD",
    });
    const { jobId } = await queue.add({ id });
    void queue.work((job) => {
      expect(() => job.progress({ seen: new Set([1]) })).toThrow("a Set");
      job.progress({ id });
      return { data: job.data };
    });
    expect(await queue.result(jobId)).toEqual({ data: { id } });
    const [record] = await client.consumer({ topics: "tweets", from: "earliest" }).poll();
    expect(record.json()).toEqual({ id });
  }));

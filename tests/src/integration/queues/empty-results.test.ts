import { defineQueue, json, nullable } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { simulated } from "../sdk/sdk-world.js";

it.each([
  ["z.void()", z.void(), undefined, undefined],
  ["a nullable validator", nullable(z.string().optional()), undefined, undefined],
  ["a default", z.string().default("none"), undefined, "none"],
  ["an optional text that is empty", z.string().optional(), "", ""],
  ["an optional text that is null", z.string().nullish(), null, null],
])("stores the result of %s", (_, result, returned, read) =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("emails", { result }));
    void queue.work(() => returned);
    const { jobId } = await queue.add("welcome");
    expect(await queue.result(jobId)).toBe(read);
    expect(await queue.result(jobId)).toBe(read);
  }),
);

it.each([
  ["a validator that demands one", z.string()],
  ["json()", json()],
])("fails a job without a result under %s", (_, result) =>
  simulated(async ({ client }) => {
    const queue = client.queue(defineQueue("emails", { result }));
    void queue.work(() => {});
    const { jobId } = await queue.add("welcome");
    await expect(queue.result(jobId)).rejects.toMatchObject({ code: "JOB_FAILED" });
  }),
);

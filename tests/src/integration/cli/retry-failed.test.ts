// Each command that runs failed jobs again keeps their ids.

import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { useKeyedTopics } from "../keys/keyed-topics.js";

const keyed = useKeyedTopics();

it.each([
  ["by-queue", "queues retry by-queue --failed"],
  ["by-group", "dead replay by-group-dead --group by-group --yes"],
  ["for-all", "dead replay for-all-dead --yes"],
  ["to-itself", "dead replay to-itself-dead --to to-itself --yes"],
])("keeps the ids of the queue %s in %s", async (name, command) => {
  const queue = keyed.client.queue(defineQueue(name, { retry: { attempts: 1 } }));
  const ids = [await queue.add(1), await queue.add(2, { id: "own" })].map(({ jobId }) => jobId);
  const done = [];
  const worker = queue.worker();
  void worker.run(({ jobId, offset }) =>
    offset < 2 ? Promise.reject(new Error("down")) : done.push(jobId),
  );
  await expect.poll(async () => (await queue.counts()).failed).toBe(2);
  const result = await millrace([...command.split(" "), "--bootstrap", keyed.broker.url]);
  expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining(" 2 ") });
  const states = () => Promise.all(ids.map(async (id) => (await queue.job(id)).state));
  await expect.poll(states).toEqual(["done", "done"]);
  await worker.close();
  expect(done.sort()).toEqual(ids);
});

it("fails for an id that no failed job has, and refuses a bare list of ids", async () => {
  const queue = keyed.client.queue(defineQueue("unknown-ids"));
  await queue.add(1, { id: "waits" });
  const command = "queues retry unknown-ids --failed waits --bootstrap".split(" ");
  expect(await millrace([...command, keyed.broker.url])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("has the id waits"),
  });
  await expect(queue.retryFailed(["waits"])).rejects.toThrow("{ jobIds: [...] }");
});

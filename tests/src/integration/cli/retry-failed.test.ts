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

it("leaves a superseded job failed, also if another group has failed on its record", async () => {
  const { client } = keyed;
  const queue = client.queue(defineQueue("prices", { retry: { attempts: 1 } }));
  const stored = [];
  const worker = queue.worker();
  void worker.run(({ data, offset }) =>
    offset < 2 ? Promise.reject(new Error("down")) : stored.push(data),
  );
  const run = (command) => millrace([...command.split(" "), "--bootstrap", keyed.broker.url]);
  const open = async () => (await client.deadLetters("prices-dead")).open.length;
  for (const [at, data] of ["a1", "b1", "a2", "b2"].entries()) {
    await queue.add(data, { id: data[0], key: data[0], unique: true });
    await expect
      .poll(async () => (await queue.job(data[0])).state)
      .toBe(at < 2 ? "failed" : "done");
  }
  const audit = client.consumer({ group: "audit", topics: "prices", from: "earliest" });
  const options = { deadLetter: "prices-dead", retry: { attempts: 1 } };
  void audit.run(({ offset }) => (offset === 0 ? Promise.reject(new Error("no")) : 0), options);
  await expect.poll(open).toBe(3);

  const retried = await run("queues retry prices --failed --json");
  expect(JSON.parse(retried.stdout)).toEqual({ retried: 0, superseded: 2 });
  const replayed = await run("dead replay prices-dead --yes --json");
  expect(replayed).toMatchObject({ code: 0, stderr: expect.stringContaining("--only-superseded") });
  expect(JSON.parse(replayed.stdout)).toMatchObject({ sent: 1, superseded: 2 });
  expect((await run("dead replay prices-dead --key b --superseded --yes")).code).toBe(0);
  await expect.poll(() => stored).toEqual(["a2", "b2", "b1"]);
  expect((await run("dead drop prices-dead --only-superseded --yes")).stdout).toContain("1 record");
  expect(await open()).toBe(0);
  await Promise.all([worker.close(), audit.close()]);
});

it("sends a job that has outlived later records only with --superseded", async () => {
  const { client } = keyed;
  const queue = client.queue(defineQueue("stock", { retry: { attempts: 1 } }));
  const stored = [];
  const worker = queue.worker();
  void worker.run(({ data, offset }) =>
    offset === 0 ? Promise.reject(new Error("down")) : stored.push(data),
  );
  const run = (command) => millrace([...command.split(" "), "--bootstrap", keyed.broker.url]);
  for (const [data, state] of Object.entries({ old: "failed", new: "done" })) {
    await queue.add(data, { id: "sku", unique: true });
    await expect.poll(async () => (await queue.job("sku")).state).toBe(state);
  }
  await client.admin().deleteRecords("stock", [{ partition: 0, beforeOffset: 2 }]);

  const replayed = await run("dead replay stock-dead --yes --json");
  expect(replayed.stderr).toContain("dead replay stock-dead --superseded");
  expect(JSON.parse(replayed.stdout)).toMatchObject({ sent: 0 });
  await run("dead drop stock-dead --only-superseded --yes");
  expect((await run("dead replay stock-dead --superseded --yes")).code).toBe(0);
  await expect.poll(() => stored).toEqual(["new", "old"]);
  await worker.close();
});

it("refuses an empty filter, which an unset variable of the shell leaves", async () => {
  const queue = keyed.client.queue(defineQueue("unset", { retry: { attempts: 1 } }));
  await queue.add(1);
  const worker = queue.worker();
  void worker.run(() => Promise.reject(new Error("down")));
  await expect.poll(async () => (await queue.counts()).failed).toBe(1);
  await worker.close();
  for (const verb of ["drop", "replay"]) {
    for (const filter of ["--cause", "--search", "--key", "--id", "--group"]) {
      const args = ["dead", verb, "unset-dead", filter, "", "--yes", "-b", keyed.broker.url];
      expect(await millrace(args)).toMatchObject({
        code: 64,
        stderr: expect.stringContaining("not empty"),
      });
    }
  }
  expect(await queue.counts({ states: ["failed", "waiting"] })).toEqual({ failed: 1, waiting: 0 });
});

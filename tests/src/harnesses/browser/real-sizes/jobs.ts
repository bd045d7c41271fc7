// The views of queues and jobs.

import assert from "node:assert/strict";
import { defineQueue, type Millrace } from "millrace";
import { until } from "../../../support/process/until.js";
import { allow, type Cases, PASSWORD, type Scene, times } from "./scene.js";

interface Failing {
  /** The number of jobs. The data of each is its number. */
  readonly jobs: number;
  readonly errorOf?: (job: number) => string;
}

/** Adds jobs `mail-N` to the queue `mails`, and resolves when all of them have failed. */
export async function failJobs(
  client: Millrace,
  { errorOf = () => "the mailbox is full", jobs }: Failing,
) {
  const queue = client.queue(defineQueue("mails", { retry: { attempts: 1 } }));
  const failed = (await queue.counts()).failed ?? 0;
  await Promise.all(times(jobs, (at) => queue.add(failed + at, { id: `mail-${failed + at}` })));
  const worker = queue.worker();
  void worker.run(({ data }) => Promise.reject(new Error(errorOf(Number(data)))), {
    concurrency: 500,
  });
  await until("the failures", async () => (await queue.counts()).failed === failed + jobs, {
    pollMs: 200,
  });
  await worker.close();
  return queue;
}

async function search(scene: Scene, text: string): Promise<void> {
  await scene.page.getByLabel("Search jobs").fill(text);
  await scene.press("Search");
}

export const jobCases: Cases = {
  async "300 failed jobs are counted and retried after two retries of 2,700"(scene) {
    const client = await scene.start();
    const errorOf = (job: number): string => (job % 10 === 0 ? "unknown address" : "timeout");
    const queue = await failJobs(client, { jobs: 3_000, errorOf });
    await scene.open("queues/mails?state=failed&q=timeout");
    const retry = async (): Promise<void> => {
      await scene.press("Retry all matches…");
      await scene.sees("Retry 2,700 records");
      await scene.press("Retry");
      await scene.sees("Waiting 2,700");
    };
    await retry();
    const worker = queue.worker();
    void worker.run(() => Promise.reject(new Error("timeout")), { concurrency: 500 });
    await scene.sees("Failed 3,000");
    await worker.close();
    await retry();
    await scene.sees("No failed jobs match");
    await search(scene, "");
    await scene.sees("Failed 300");
    await scene.sees("unknown address");
    await scene.look("failed-jobs");
    await scene.press("Retry all 300…");
    await scene.sees("Retry 300 records");
    await scene.press("Retry");
    await scene.sees("Waiting 3,000");
    const { failed, waiting } = await queue.counts();
    assert.deepEqual([failed, waiting], [0, 3_000]);
  },

  async "a search reads the whole data of 20,000 jobs, and of delayed ones"(scene) {
    const client = await scene.start();
    const queue = client.queue(defineQueue("imports"));
    const long = (word: string): string => `${"x".repeat(400)} ${word}`;
    await Promise.all(
      times(20_000, (at) =>
        queue.add(long(at === 17_345 ? "needle" : "hay"), { id: `import-${at}` }),
      ),
    );
    const { jobId } = await queue.add(long("needle"), { delayMs: "1d" });
    await scene.open("queues/imports?state=waiting&q=needle");
    await scene.loses("Searched");
    await scene.press("Remove all matches…");
    await scene.sees("Remove 1 waiting job");
    await scene.page.keyboard.press("Escape");
    assert.deepEqual(await scene.column("waiting jobs", "Job"), ["import-17345"]);
    await scene.follow("Delayed 1");
    await scene.follow(jobId);
    await scene.sees(/x needle/);
    await scene.look("delayed-job");
    await scene.press(`Run now ${jobId}`);
    await scene.press("Run now");
    await scene.page.locator(".job-head").getByText("waiting").waitFor();
  },

  async "the dialog for a search's matches ends with that search"(scene) {
    const queue = (await scene.start()).queue(defineQueue("imports"));
    await Promise.all(times(1_100, (at) => queue.add(at === 7 ? "needle" : "hay")));
    await scene.open("queues/imports?state=waiting");
    await scene.sees("Remove all 1,100…");
    await scene.open("queues/imports?state=waiting&q=needle");
    await scene.press("Remove all matches…");
    await scene.sees("Remove 1 waiting job");
    await scene.page.goBack();
    await scene.sees("Remove all 1,100…");
    assert.deepEqual(await scene.dialog.getByRole("heading").allInnerTexts(), []);
  },

  async "a deleted queue is not paused"(scene) {
    const client = await scene.start();
    const { queues } = client.admin();
    await client.queue(defineQueue("reports")).add(1);
    await scene.open("queues/reports");
    const button = await scene.page.getByRole("button", { name: "Pause" }).elementHandle();
    await client.admin().deleteGroup("reports", { keepTopic: true });
    await button?.dispatchEvent("click");
    await scene.sees("There is no queue reports");
    assert.equal((await queues.settings("reports")).paused, false);
  },

  async "a failed job shows its letter after a trim, and follows its retry"(scene) {
    const client = await scene.start();
    const queue = await failJobs(client, { jobs: 5 });
    const { offset } = await client
      .admin()
      .queues.job("mails", { topic: "mails", jobId: "mail-3" });
    await client.admin().deleteRecords("mails", [{ partition: 0, beforeOffset: 5 }]);
    await scene.open(`queues/mails/mails/0/${offset}`);
    await scene.page.locator(".job-head", { hasText: /mail-3.*failed/ }).waitFor();
    await scene.sees("the mailbox is full");
    await scene.sees("this is its dead letter");
    await scene.look("trimmed-job");
    await queue.add("late", { id: "mail-9" });
    const worker = queue.worker();
    void worker.run(() => Promise.reject(new Error("refused")));
    await scene.open("queues/mails/mails/0/5");
    await scene.page.getByRole("button", { name: "Retry 1…" }).waitFor();
    await worker.close();
    await scene.press("Retry 1…");
    await scene.sees("Retry 1 record");
    await scene.press("Retry");
    await scene.page
      .locator(".job-head", { hasText: /mail-9.*latest run of this job: waiting/ })
      .waitFor();
  },

  async "a queue's page has its schedules, and an expired job its reason"(scene) {
    const client = await scene.start();
    const queue = client.queue(defineQueue("digests"));
    await queue.add(1, { id: "stale", ttlMs: 1 });
    const { schedules } = client.admin();
    await schedules.upsert({ id: "often", topic: "digests", everyMs: 37_800_000, value: "1" });
    await schedules.upsert({
      id: "daily",
      topic: "digests",
      cron: "0 9 * * *",
      timeZone: "Asia/Tokyo",
      value: "1",
    });
    void queue.work(() => undefined);
    await scene.open("queues/digests");
    await scene.sees("every 10 h 30 min");
    await scene.sees("09:00:00 Asia/Tokyo");
    await scene.look("schedules");
    await scene.open("queues/digests/digests/0/0");
    await scene.sees("time to live ended");
  },

  async "250 queues are all listed"(scene) {
    const client = await scene.start();
    const names = times(250, (at) => `queue-${at}`);
    await Promise.all(names.map((name) => client.queue(defineQueue(name)).add(1)));
    await scene.open("queues");
    const first = await scene.column("Queues", "Name");
    await scene.press("Next");
    await scene.sees("Page 2");
    assert.deepEqual([...first, ...(await scene.column("Queues", "Name"))].sort(), names.sort());
  },

  async "the fewest rights show a topic, a group and failed jobs, and retry them"(scene) {
    const root = await scene.startSecured();
    await failJobs(root, { jobs: 40 });
    await root.admin().createTopic("secret");
    await root.admin().users.create("ada", PASSWORD);
    const rights = [
      "read topic:mails",
      "write topic:mails",
      "describe group:mails",
      "read topic:mails-dead",
      "read group:millrace-dead-letters-mails-dead*",
    ];
    await root.admin().acls.add(rights.map((right) => allow("ada", right)));
    await scene.open("");
    await scene.logIn("ada");
    await scene.sees("You may not see the cluster's figures");
    await scene.look("few-rights-overview");
    await scene.follow("topics");
    assert.deepEqual(await scene.column("Your topics", "Name"), ["mails", "mails-dead"]);
    await scene.look("few-rights-topics");
    await scene.follow("Groups");
    assert.ok((await scene.column("Your groups", "Name")).includes("mails"));
    await scene.follow("Dead letters");
    await scene.sees("40 Error: the mailbox is full");
    await scene.follow("Queues");
    assert.deepEqual(await scene.column("Queues", "Failed"), ["40"]);
    await scene.follow("mails");
    await scene.sees("mail-39");
    assert.equal(await scene.page.getByRole("alert").count(), 0);
    await scene.press("Retry all 40…");
    await scene.sees("Retry 40 records");
    await scene.press("Retry");
    await scene.sees("Waiting 40");
    await scene.page.evaluate('location.hash = "#/groups"');
    await scene.page.reload();
    await scene.logIn("ada");
    assert.deepEqual(await scene.column("Your groups", "Name"), ["mails"]);
  },
};

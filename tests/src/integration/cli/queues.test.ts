// Queues and delayed records on the command line.

import { createTestBroker } from "@millrace/testing";
import { defineQueue, json } from "millrace";
import { expect, it } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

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

it("shows priorities where a job has one", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace(["queues", ...line.split(" "), "--bootstrap", broker.url]);
  const queue = broker.client().queue(defineQueue("mails", { prioritized: true }));
  await queue.add(1, { id: "plain" });
  await queue.add(2, { id: "slow", priority: 7 });
  await queue.add(3, { id: "later", priority: 9, delayMs: "1h" });
  expect((await run("jobs mails")).stdout).toMatch(
    /State +Priority.*\n.*waiting +0 .*\n.*waiting +7 /,
  );
  expect((await run("jobs mails --state delayed")).stdout).toMatch(/later +delayed +9 /);
  expect((await run("job mails later")).stdout).toContain("priority is 9");
  expect((await run("job mails plain")).stdout).not.toContain("Priority");
  expect((await run("prioritize mails --off")).stderr).toContain("prioritized: true");
});

it("gives no hint on configuration keys to a queue with several partitions", async () => {
  await using broker = await createTestBroker();
  await broker
    .client()
    .queue(defineQueue("mails", { partitions: 3 }))
    .ready();
  for (const line of ["prioritize mails", "limit mails --max-running 2"]) {
    const { code, stderr } = await millrace(
      `queues ${line} --new --json -b ${broker.url}`.split(" "),
    );
    expect(code).toBe(1);
    expect(JSON.parse(stderr).error).toMatchObject({ code: "INVALID_CONFIG", hint: null });
  }
});

it("counts delayed jobs, finds a job without its topic, and points to the right command", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const queue = broker.client().queue(defineQueue("mails"));
  await queue.add(1, { id: "now" });
  await queue.add(2, { delayMs: "1h" });
  await queue.add(3, { delayMs: "1h" });
  expect((await run("queues list")).stdout).toMatch(
    /Delayed +Failed +Suspended\n.* 1 +0 +0 +mails +2 +0 +0\n/,
  );
  for (const name of ["now", "--partition 0 --offset 0"]) {
    expect((await run(`queues job mails ${name}`)).stdout).toMatch(/now +waiting/);
  }
  expect((await run("queues jobs mails --state delayed")).stdout).toMatch(/delayed .* 2\n/);
  for (const [line, pointer] of Object.entries({
    "queues job mails": "by its id",
    "queues jobs mails --state lost": "waiting, running, retrying",
    "queue --help": "Did you mean queues?",
    "help queue": "Did you mean queues?",
    "queues lst -h": "Did you mean list?",
  })) {
    expect(await run(line)).toMatchObject({ code: 64, stderr: expect.stringContaining(pointer) });
  }
});

it("lists done and failed jobs, and creates no queue", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace(["queues", "jobs", ...line.split(" "), "-b", broker.url]);
  expect((await run("mails --state done")).code).not.toBe(0);
  expect(await broker.client().admin().listTopics()).toEqual([]);
  const queue = broker.client().queue(defineQueue("mails", { result: json() }));
  await Promise.all(["a", "b", "c"].map((id) => queue.add(id, { id })));
  void queue.work((job) => (job.id === "a" ? job.reject(new Error("refused")) : 1));
  await queue.result("c");
  expect((await run("mails --state done")).stdout).toMatch(/FinishedAt.*\n.* c +done +1 .*\n.* b /);
  expect(JSON.parse((await run("mails --state failed --json")).stdout)).toMatchObject([
    { jobId: "a", value: '"a"', error: "Error: refused" },
  ]);
});

it("pauses and limits a queue, and shows its jobs", async () => {
  await using broker = await createTestBroker({ topics: [{ name: "emails", partitions: 1 }] });
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const output = async (line: string) => (await run(`queues ${line}`)).stdout;
  await broker
    .client()
    .producer()
    .send(["a", "b", "c"].map((value) => ({ topic: "emails", value, recordId: `id-${value}` })));
  expect((await run("queues pause mailers")).stderr).toContain("--new");
  expect(await output("limit mailers 600/m --new")).toContain("600/m");
  await run("consume emails --queue -g mailers --max 1");
  await run("queues pause mailers");
  expect(await output("list")).toMatch(/mailers +paused +600\/m +0 +2 +0 +0 +emails/);
  expect(await output("prioritize mailers")).toContain("start by priority");
  expect(await output("list")).toContain("600/m, by priority");
  expect(await output("prioritize mailers --off")).not.toContain("priority");
  const metrics = await (await fetch(`${broker.url.replace("ws", "http")}/metrics`)).text();
  expect(metrics).toContain('millrace_queue_paused{group="mailers"} 1');
  expect(metrics).toContain('millrace_queue_rate_limit{group="mailers"} 10');
  expect(JSON.parse(await output("jobs mailers --max 1 --json"))).toMatchObject([{ value: "b" }]);
  expect(await output("job mailers emails id-a")).toMatch(/emails-0@0 +id-a +done/);
  expect(await output("job mailers emails --partition 0 --offset 2")).toContain("waiting");
  expect((await run("queues job mailers emails id-z")).code).toBe(1);
  for (const line of [
    "limit mailers 100",
    "limit mailers 0/s",
    "limit mailers 1/ms",
    "job mailers emails",
  ]) {
    expect((await run(`queues ${line}`)).code).toBe(64);
  }
  await run("queues resume mailers");
  expect(JSON.parse(await output("limit mailers none --json"))).toMatchObject({
    paused: false,
    rateLimit: null,
  });
});

it("deletes a queue with its jobs, and only its group with a flag", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const client = broker.client();
  for (const name of ["mails", "hooks"]) {
    await client.queue(defineQueue(name)).add(1);
  }
  expect((await run("cluster health")).stdout).toContain("millrace queues delete mails");
  const refused = await run("groups delete hooks --yes");
  expect([refused.code, refused.stderr]).toEqual([
    1,
    expect.stringContaining("queues delete hooks"),
  ]);
  await expect(client.admin().deleteGroup("hooks")).rejects.toMatchObject({
    code: "POLICY_VIOLATION",
    message: expect.stringContaining("--keep-topic"),
  });
  // Another group reads the topic, so no advice may delete that.
  const audit = client.consumer({ group: "audit", topics: "hooks" });
  await audit.runBatches(() => {}, { until: "end" });
  await audit.close();
  const { stdout: health } = await run("cluster health");
  for (const advice of [health, (await run("groups delete hooks --yes")).stderr]) {
    expect(advice).toContain("groups delete hooks --keep-topic");
    expect(advice).not.toContain("queues delete hooks");
  }
  await client.admin().deleteGroup("audit");
  expect((await run("groups delete hooks --keep-topic --yes")).code).toBe(0);
  // As after an interrupted run.
  await client.queue(defineQueue("half")).ready();
  await client.admin().deleteTopic("half");
  expect((await run("queues delete half --yes")).code).toBe(0);
  expect((await run("queues delete mails")).code).toBe(64);
  expect((await run("queues delete mails --yes")).code).toBe(0);
  expect((await client.admin().listTopics()).map(({ name }) => name)).toEqual(["hooks"]);
  expect(await client.admin().listGroups()).toEqual([]);
});

it("shows why jobs wait, and retries, removes and clears them", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const output = async (line: string) => (await run(`queues ${line}`)).stdout;
  const queue = broker
    .client()
    .queue(defineQueue("hooks", { retry: { attempts: 9, backoffMs: "1m", backoffMaxMs: "1m" } }));
  await queue.add({}, { id: "fails" });
  for (const id of ["runs", "held-1", "held-2"]) {
    await queue.add({}, { id, key: "acme" });
  }
  await queue.add({}, { id: "later", delayMs: "1h" });
  expect(await output("keys hooks --json")).toContain("[]");
  expect(await output("limit hooks --max-running 5 --max-running-per-key 1")).toContain(
    "5 at once, and 1 per key",
  );
  const metrics = await (await fetch(`${broker.url.replace("ws", "http")}/metrics`)).text();
  expect(metrics).toContain('millrace_queue_max_running_per_key{group="hooks"} 1');
  void queue.work(
    (job, { signal }) => {
      if (job.id === "fails") {
        throw new Error(`the target is down \u001b[2J`);
      }
      job.progress({ percent: 40 });
      return new Promise((resolve) => signal.addEventListener("abort", resolve));
    },
    { concurrency: 5 },
  );
  await expect
    .poll(() => output("jobs hooks --state running"), { timeout: 30_000 })
    .toMatch(/runs +running +1 +\d{4}-.* 127\.0\.0\.1.*"percent":40/);
  expect(await output("job hooks hooks fails")).toMatch(/\nError: the target is down \\/);
  expect(await output("keys hooks")).toMatch(/acme +1 +2/);
  expect(await output("list")).toContain("5 at once, 1 per key");
  expect(await output("retry hooks fails")).toBe("Made 1 job due now.\n");
  await expect
    .poll(() => queue.job("fails"), { timeout: 30_000 })
    .toMatchObject({ state: "retrying", attempts: 2 });
  const partly = await run("queues remove hooks held-1 unheard-of");
  expect([partly.code, partly.stdout, partly.stderr]).toEqual([
    1,
    "Removed 1 job.\n",
    expect.stringContaining("unheard-of"),
  ]);
  for (const line of [
    "retry hooks",
    "retry hooks a --all",
    "limit hooks",
    "limit hooks --max-running 0",
    "clear hooks",
  ]) {
    expect((await run(`queues ${line}`)).code).toBe(64);
  }
  expect(JSON.parse(await output("clear hooks --yes --json"))).toEqual({ removed: 3 });
  expect((await queue.job("later")).state).toBe("removed");
  expect(await output("remove hooks runs")).toBe("Removed 1 job.\n");
  expect(await output("job hooks hooks runs")).toMatch(/runs +removed/);
});

it("deletes a queue's results, dead letters and settings, but no other topic of such a name", async () => {
  await using broker = await createTestBroker({ topics: [{ name: "exams-results" }] });
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const client = broker.client();
  const definition = { result: json(), maxRunning: 2, retry: { attempts: 1 } };
  const queue = client.queue(defineQueue("sums", definition));
  const worker = queue.worker();
  void worker.run(({ data }) => (data === 0 ? Promise.reject(new Error("zero")) : { sum: data }));
  await queue.add(0, { id: "zero" });
  await queue.add(7, { id: "seven" });
  await Promise.allSettled(["zero", "seven"].map((id) => queue.result(id)));
  await worker.close();
  expect((await run("queues job sums sums seven")).stdout).toContain('Result: {"sum":7}');
  await queue.pause();
  expect((await run("queues delete sums --yes")).stdout).toContain("sums-results and sums-dead");
  expect(await client.admin().queues.settings("sums")).toEqual({ paused: false, rateLimit: null });

  await client.producer().send({ topic: "exams-results", value: "passed" });
  await client.queue(defineQueue("exams")).ready();
  expect((await run("queues delete exams --yes")).stderr).toContain("exams-results stays");
  expect((await client.admin().listTopics()).map(({ name }) => name)).toEqual(["exams-results"]);
});

it("names the delayed jobs, schedules and other groups of a deleted queue", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const client = broker.client();
  const queue = client.queue(defineQueue("mails"));
  await queue.add(1);
  await queue.add(2, { delayMs: "1h" });
  await queue.schedule("digest", { everyMs: "24h" }, 3);
  await client.queue(defineQueue("hooks")).schedule("ping", { everyMs: "24h" }, 4);
  await run("consume mails -g audit --from earliest --max 1");
  expect((await run("queues delete mails --yes")).stdout).toBe(
    "Deleted queue mails, with 1 unfinished job, 1 delayed job and 1 schedule (mails:digest). Other groups lose the topic too: audit.\n",
  );
  await expect.poll(() => client.admin().schedules.list()).toMatchObject([{ id: "hooks:ping" }]);
});

it("deletes an empty side topic only if the queue made it, and never a shared one", async () => {
  await using broker = await createTestBroker({ topics: [{ name: "exam-results" }] });
  const client = broker.client();
  const topics = async () => (await client.admin().listTopics()).map(({ name }) => name).sort();
  const worker = client.queue(defineQueue("sums", { result: json() })).worker();
  void worker.run(() => 1);
  await expect.poll(topics).toEqual(["exam-results", "sums", "sums-dead", "sums-results"]);
  await worker.close();
  await client.admin().createTopic("exam-dead", { partitions: 1 });
  await client.queue(defineQueue("exam")).ready();
  for (const source of ["exam", "orders"]) {
    const headers = [{ key: "__dlq.errors.topic", value: source }];
    await client.producer().send({ topic: "exam-dead", value: "failed", headers });
  }
  for (const queue of ["sums", "exam"]) {
    expect((await millrace(["queues", "delete", queue, "--yes", "-b", broker.url])).code).toBe(0);
  }
  expect(await topics()).toEqual(["exam-dead", "exam-results"]);
});

it("finds a failed job, and retries it by its id", async () => {
  await using broker = await createTestBroker();
  const run = (line: string) => millrace([...line.split(" "), "--bootstrap", broker.url]);
  const mails = defineQueue("mails", { retry: { attempts: 1 } });
  const queue = broker.client().queue(mails);
  const { jobId } = await queue.add(1);
  void queue.work(({ offset }) => offset === 0 && Promise.reject(new Error("no paper")));
  await broker.drain(mails, { timeoutMs: "1m" });
  expect((await run("queues retry mails --all")).stdout).toBe("Made 0 jobs due now.\n");
  expect(JSON.parse((await run("queues list --json")).stdout)).toMatchObject([{ failed: 1 }]);
  expect((await run("dead list mails")).stderr).toContain("millrace dead list mails-dead");
  expect((await run("dead list mails-dead --records")).stdout).toContain(jobId);
  expect((await run(`queues retry mails ${jobId}`)).stdout).toBe("Retried 1 failed job.\n");
  await broker.drain(mails, { timeoutMs: "1m" });
  expect((await queue.job(jobId)).state).toBe("done");
  expect((await run(`queues retry mails ${jobId}`)).code).toBe(1);
  expect((await run("consume mails --from-beginning")).stderr).toContain("--from earliest");
  expect((await run("produce mails hello")).stderr).toContain("standard input");
});

it("pauses, lists, clears and resumes one key, and refuses an empty one", async () => {
  await using broker = await createTestBroker();
  const queue = broker.client().queue(defineQueue("hooks"));
  const run = (line: string) => millrace(["queues", ...line.split(" "), "-b", broker.url]);
  const listed = async (line: string) => JSON.parse((await run(`${line} --json`)).stdout);
  await Promise.all(["acme", "beta", "acme"].map((key) => queue.add({}, { key })));
  await queue.add({}, { key: "acme", delayMs: "1h" });
  for (const command of ["pause", "resume", "jobs", "clear -y"]) {
    expect((await run(`${command} hooks --key=`)).code).toBe(64);
  }
  expect((await run("pause hooks --key acme")).stdout).toContain(
    "is active, with no rate limit. It has 1 paused key.",
  );
  expect(await listed("list")).toMatchObject([{ paused: false, pausedKeys: ["acme"] }]);
  expect(await listed("keys hooks")).toMatchObject([{ key: "acme", reason: "paused" }]);
  expect(await listed("jobs hooks --key acme")).toMatchObject([{ offset: 0 }, { offset: 2 }]);
  expect(await listed("jobs hooks --key acme --state delayed")).toMatchObject([{ key: "acme" }]);
  expect(await listed("clear hooks --key acme -y")).toEqual({ removed: 3 });
  expect(await listed("resume hooks --key acme")).not.toHaveProperty("pausedKeys");
  expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 0 });
});

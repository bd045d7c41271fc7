// Commands say what they remove before they act, and ask on a terminal.

import { createTestBroker } from "@millrace/testing";
import { defineQueue } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { millrace } from "../../support/cli/millrace.js";

const DAY_MS = 86_400_000;

/** `events` has ten records, from 9.5 days to half a day old. The group `slow` has read two. */
async function scene(config: Record<string, string> = { "retention.ms": "-1" }) {
  const broker = await createTestBroker();
  onTestFinished(() => broker.close());
  const client = broker.client();
  const admin = client.admin();
  const topic = "events";
  await admin.createTopic(topic, { partitions: 1, config });
  await client.producer().send(
    Array.from({ length: 10 }, (_, index) => ({
      topic,
      key: "k",
      value: "v",
      timestamp: Date.now() - (9.5 - index) * DAY_MS,
    })),
  );
  await admin.alterGroupOffsets("slow", [{ topic, partition: 0, offset: 2 }]);
  await admin.alterGroupOffsets("quick", [{ topic, partition: 0, offset: 10 }]);
  /** With an answer, the command runs on a terminal. */
  const run = (line: string, answer?: string) =>
    millrace([...line.split(" "), "-b", broker.url], {
      input: `${answer}\n`,
      isTerminal: answer !== undefined,
    });
  const settings = async () => (await admin.describeConfig({ topic })).entries;
  return { client, run, settings };
}

const compact = { "cleanup.policy": "compact" };

it.each([
  ["topics alter events --set retention.ms=6m", undefined, /10 records of events.*6 minutes/],
  [
    "topics alter events --set retention.ms=5d",
    undefined,
    /5 records of events.*slow has not read 3 /s,
  ],
  ["topics alter events --delete retention.ms", undefined, /3 records of events.*7 days/],
  ["topics alter events --set retention.bytes=10", undefined, /down to 10 bytes/],
  ["topics alter events --set cleanup.policy=compact", undefined, /newest of each key/],
  ["topics alter events --delete cleanup.policy", compact, /3 records of events.*7 days/],
  ["topics alter events --set delete.retention.ms=1h", compact, /tombstones, after 1 hour/],
  [
    "topics alter events --delete min.compaction.lag.ms",
    { ...compact, "min.compaction.lag.ms": "30d" },
    /older values/,
  ],
  ["config set log.retention.ms=5d", {}, /5 records of events/],
  ["topics trim events --before 4", undefined, /4 records of events.*slow has not read 2 .*disk/s],
  ["topics delete events", undefined, /10 records of events.*slow has not read 8 /s],
  ["groups delete slow", undefined, /events, where it is 8 records behind/],
])("%s shows its plan, and a no changes nothing", async (line, config, plan) => {
  const { run, settings } = await scene(config);
  const before = await settings();
  const declined = await run(line, "n");
  expect(declined).toMatchObject({ code: 1, stdout: "", stderr: expect.stringMatching(plan) });
  expect(declined.stderr).not.toContain("quick");
  expect(await settings()).toEqual(before);
  expect(await run(`${line} --yes`, "n")).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(plan),
  });
});

it("asks neither in a script, nor in a dry run, nor if no record goes", async () => {
  const { run } = await scene();
  const alter = "topics alter events --json --set retention.ms=";
  expect(await run(`${alter}30d`, "n")).toMatchObject({ code: 0 });
  expect(await run(`${alter}60d`, "n")).toMatchObject({ code: 0, stderr: "" });
  const shown = { code: 0, stderr: expect.stringContaining("10 records") };
  expect(await run(`${alter}6m --dry-run`, "n")).toMatchObject(shown);
  const scripted = await run(`${alter}6m`);
  expect(scripted).toMatchObject(shown);
  expect(JSON.parse(scripted.stdout)).toMatchObject({ applied: true });
});

it("follows a setting of the cluster only to the topics that inherit it", async () => {
  const { run } = await scene();
  await run("config set log.retention.ms=30d");
  const unset = async () => (await run("config unset log.retention.ms --dry-run")).stderr;
  expect(await unset()).not.toContain("events");
  await run("topics alter events --delete retention.ms");
  expect(await unset()).toMatch(/3 records of events.*7 days/);
});

it("counts the delayed jobs of a queue", async () => {
  const { client, run } = await scene();
  const queue = client.queue(defineQueue("mails"));
  await queue.add(1);
  await queue.add(2, { delayMs: "1h" });
  expect((await run("queues delete mails", "n")).stderr).toMatch(
    /not finished 1 record.*1 delayed record/s,
  );
  expect((await run("queues clear mails --yes")).stderr).toMatch(/1 waiting.*1 delayed job/s);
});

// The rows for delayed records and schedules. Their logs are written directly, so the cost of their
// filling is that of building the delay log's index from nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { type Envelope, labelOf } from "@millrace/protocol";
import { defineQueue } from "millrace";
import { cpuSeconds } from "../../support/figures/proc.js";
import { untilPasses } from "../../support/process/until.js";
import type { Rig } from "../rig/rig.js";
import { expectCount, inBackground, PATIENCE, type Row } from "./row.js";
import { storeEnvelopes } from "./stored-schedule.js";

const DAY_MS = 86_400_000;
const SETTLE_MS = 3_000;
/** A broker that uses less of a core than this has no work left. */
const QUIET_SHARE = 0.1;
const PROBE_MS = 250;

const reminders = defineQueue("reminders", { partitions: 1 });
const mails = defineQueue("mails", { partitions: 1 });
const idOf = (index: number): string => `user-${index}`;

const withinTheYear = (): number => Date.now() + Math.floor(DAY_MS * (1 + 299 * Math.random()));

const stored =
  (
    labelFor: (index: number) => Envelope["label"],
    dueAtMs = withinTheYear,
  ): NonNullable<Row["store"]> =>
  async ({ client }, count) => {
    const queue = client.queue(reminders);
    await queue.add(0, { id: "first", delayMs: DAY_MS });
    await queue.cancel("first");
    await client.queue(mails).add(0);
    const { topicId } = await client.admin().describeTopic(reminders.name);
    const envelopeOf = (index: number): Envelope => ({
      topicId,
      partition: 0,
      isDelay: false,
      timeMs: dueAtMs(),
      key: null,
      value: Buffer.from(String(index)),
      label: labelFor(index),
    });
    return (directories) => storeEnvelopes(directories, count, envelopeOf);
  };

function demand(isSo: boolean, problem: string): void {
  if (!isSo) {
    throw new Error(problem);
  }
}

/** Waits for background work, such as the followers' indexes, which would count as the next step's cost. */
async function untilQuiet({ cluster }: Rig): Promise<void> {
  const pids = cluster.urls.map((_, index) => cluster.broker(index).pid);
  await untilPasses(async () => {
    const before = cpuSeconds(pids);
    await sleep(SETTLE_MS);
    const share = ((cpuSeconds(pids) - before) * 1_000) / SETTLE_MS / pids.length;
    demand(share < QUIET_SHARE, `each broker still uses ${Math.round(share * 100)} % of a core`);
  }, PATIENCE);
}

const delayedJobs = (hasIds: boolean): Row => ({
  limit: 40_000_000,
  store: stored((index) => (hasIds ? labelOf("record", idOf(index)) : undefined)),
  async fill(rig, count) {
    const { client } = rig;
    const queue = client.queue(reminders);
    const works = async (): Promise<void> => {
      await client.queue(mails).counts();
      const { delayed } = await queue.counts();
      expectCount("delayed jobs", delayed, count);
      if (hasIds) {
        const { state } = await queue.job(idOf(count >> 1));
        demand(state === "delayed", `a delayed job is ${state}`);
      }
    };
    await untilPasses(works, PATIENCE);
    await untilQuiet(rig);
    const list = async (): Promise<void> => {
      const { next } = await queue.jobs({ state: "delayed" });
      const { jobs } = await queue.jobs({ state: "delayed", after: next });
      demand(jobs.length > 0, "the second page is empty");
    };
    return { list, works };
  },
});

const recurrence = { cron: "0 8 * * *", timeZone: "Europe/Berlin", everyMs: 0 };
const scheduleLabel = (index: number): Envelope["label"] => ({
  ...labelOf("schedule", `${reminders.name}:${idOf(index)}`),
  recurrence,
});

/** All schedules are due at one moment, and another queue has a delayed job each quarter second from then on. */
function dueSchedules(): Row {
  let dueAtMs = 0;
  return {
    limit: 1_000_000,
    async store(rig, count) {
      const write = await stored(scheduleLabel, () => dueAtMs)(rig, count);
      return (directories) => {
        // The time to write them, and to start with them. It begins after the stop,
        // because the last broker to stop may wait 10 seconds for the others.
        dueAtMs = Date.now() + 8_000 + Math.ceil(count / 12);
        return write(directories);
      };
    },
    async fill({ client }, count) {
      const [queue, other] = [client.queue(reminders), client.queue(mails)];
      await untilPasses(() => queue.schedules(), PATIENCE);
      let latestMs = 0;
      inBackground(
        other.work(({ data }) => {
          latestMs = Math.max(latestMs, data === 0 ? 0 : Date.now() - Number(data));
        }),
      );
      demand(Date.now() < dueAtMs, "the brokers have started too late");
      await sleep(dueAtMs - Date.now());
      const runs = async (): Promise<number> =>
        (await client.admin().listOffsets(reminders.name, "latest"))[0]?.offset ?? 0;
      while ((await runs()) < count) {
        demand(Date.now() < dueAtMs + PATIENCE.timeoutMs, "some schedules have not run");
        const atMs = Date.now() + PROBE_MS;
        await other.add(atMs, { id: `mail-${atMs}`, delayMs: PROBE_MS });
        await sleep(Math.max(0, atMs - Date.now()));
      }
      const allMs = Date.now() - dueAtMs;
      await sleep(SETTLE_MS);
      const { delayed, waiting } = await other.counts();
      expectCount("undelivered jobs of the other queue", delayed + waiting, 0);
      const remark = `all ran in ${allMs} ms, and the other queue was at most ${latestMs} ms late`;
      const list = async (): Promise<void> => {
        await queue.schedules();
        expectCount("runs", await runs(), count);
      };
      return { list, remark };
    },
  };
}

export const delayedRows: Readonly<Record<string, Row>> = {
  "delayed-jobs-with-ids": delayedJobs(true),
  "delayed-jobs": delayedJobs(false),
  schedules: {
    limit: 1_000_000,
    store: stored(scheduleLabel),
    async fill(rig) {
      const queue = rig.client.queue(reminders);
      const list = async (): Promise<void> => {
        const { next } = await queue.schedules();
        const { schedules } = await queue.schedules({ after: next });
        demand(schedules.length > 0, "the second page is empty");
      };
      await untilPasses(list, PATIENCE);
      await untilQuiet(rig);
      return { list };
    },
  },
  "due-schedules": dueSchedules(),
};

// The rows for delayed records and schedules. Their logs are written directly, so the cost of their
// filling is that of building the schedule's index from nothing.

import { setTimeout as sleep } from "node:timers/promises";
import { type Envelope, labelOf } from "@millrace/protocol/internal";
import { defineQueue } from "millrace";
import { untilPasses } from "../../support/process/until.js";
import type { Row } from "./rows.js";
import { storeEnvelopes } from "./stored-schedule.js";

const DAY_MS = 86_400_000;
const PATIENCE = { pollMs: 500, timeoutMs: 900_000 };
/** The time for the followers' indexes, and for the last save of each. */
const SETTLE_MS = 3_000;

const reminders = defineQueue("reminders", { partitions: 1 });
const mails = defineQueue("mails", { partitions: 1 });
const idOf = (index: number): string => `user-${index}`;

/** The envelopes are due in a random order, between one and 300 days from now. */
const stored =
  (labelFor: (index: number) => Envelope["label"]): NonNullable<Row["store"]> =>
  async ({ client }, count) => {
    const queue = client.queue(reminders);
    await queue.add(0, { id: "first", delayMs: DAY_MS });
    await queue.cancel("first");
    await client.queue(mails).add(0);
    const { topicId } = await client.admin().describeTopic(reminders.name);
    const nowMs = Date.now();
    const envelopeOf = (index: number): Envelope => ({
      topicId,
      partition: 0,
      isDelay: false,
      timeMs: nowMs + Math.floor(DAY_MS * (1 + 299 * Math.random())),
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

const delayedJobs = (hasIds: boolean): Row => ({
  limit: 40_000_000,
  store: stored((index) => (hasIds ? labelOf("record", idOf(index)) : undefined)),
  async fill({ client }, count) {
    const queue = client.queue(reminders);
    const works = async (): Promise<void> => {
      await client.queue(mails).counts();
      const { delayed } = await queue.counts();
      demand(delayed === count, `there are ${delayed} delayed jobs, and not ${count}`);
      if (hasIds) {
        const { state } = await queue.job(idOf(count >> 1));
        demand(state === "delayed", `a delayed job is ${state}`);
      }
    };
    await untilPasses(works, PATIENCE);
    await sleep(SETTLE_MS);
    const list = async (): Promise<void> => {
      const { next } = await queue.jobs({ state: "delayed" });
      const { jobs } = await queue.jobs({ state: "delayed", after: next });
      demand(jobs.length > 0, "the second page is empty");
    };
    return { list, works };
  },
});

const recurrence = { cron: "0 8 * * *", timeZone: "Europe/Berlin", everyMs: 0 };

export const delayedRows: Readonly<Record<string, Row>> = {
  "delayed-jobs-with-ids": delayedJobs(true),
  "delayed-jobs": delayedJobs(false),
  schedules: {
    limit: 1_000_000,
    store: stored((index) => ({ ...labelOf("schedule", idOf(index)), recurrence })),
    async fill({ client }) {
      const queue = client.queue(reminders);
      const list = async (): Promise<void> => {
        const { next } = await queue.schedules();
        const { schedules } = await queue.schedules({ after: next });
        demand(schedules.length > 0, "the second page is empty");
      };
      await untilPasses(list, PATIENCE);
      await sleep(SETTLE_MS);
      return { list };
    },
  },
};

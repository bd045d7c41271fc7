// Light clients of single features. Each remembers what it was promised until its next check.

import assert from "node:assert/strict";
import { type Admin, isDefinite, type Millrace, type Producer } from "millrace";
import { eventually, readCounts, readRecords } from "./reading.js";

export interface Context {
  readonly client: Millrace;
  readonly admin: Admin;
  readonly producer: Producer;
}

export interface Workload {
  /** Does one operation. Each call has a new number. */
  step(number: number): Promise<void>;
  /** Throws if a promise about the steps since the last check is broken. */
  check(): Promise<void>;
}

export const topics = ["debits", "credits", "receipts", "jobs", "jobs-dead", "reminders", "ticks"];

/** The numbers of copies that a topic may have of each value. */
export class Expectations extends Map<string, readonly number[]> {
  /** Notes the outcome of a write, and passes its error on. */
  async track(value: string, write: Promise<unknown>): Promise<void> {
    try {
      await write;
      this.set(value, [1]);
    } catch (error) {
      this.set(value, isDefinite(error) ? [0] : [0, 1]);
      throw error;
    }
  }

  compare(counts: ReadonlyMap<string, number>): void {
    for (const [value, allowed] of this) {
      const count = counts.get(value) ?? 0;
      assert(allowed.includes(count), `${value} has ${count} copies, not ${allowed.join(" or ")}`);
    }
  }
}

function transactions({ client }: Context): Workload {
  const expected = new Expectations();
  return {
    async step(number) {
      const value = `transfer ${number}`;
      const commit = client.transaction((transaction) => {
        transaction.send({ topic: "debits", key: value, value });
        transaction.send({ topic: "credits", key: value, value });
      });
      await expected.track(value, commit);
    },
    check: () =>
      eventually(async () => {
        const debits = await readCounts(client, "debits");
        const credits = await readCounts(client, "credits");
        expected.compare(debits);
        for (const value of expected.keys()) {
          assert.equal(debits.get(value), credits.get(value), `${value} is torn`);
        }
      }).finally(() => expected.clear()),
  };
}

function recordIds({ client, producer }: Context): Workload {
  const expected = new Expectations();
  const send = (value: string): Promise<unknown> =>
    producer.send({ topic: "receipts", recordId: value, value });
  return {
    async step(number) {
      const value = `receipt ${number}`;
      await expected.track(value, send(value));
      // An older id may have been stored by another leader.
      const older = [...expected.keys()][Math.floor(expected.size / 2)] ?? value;
      if (expected.get(older)?.includes(1) === true) {
        await send(older);
      }
    },
    check: () =>
      readCounts(client, "receipts")
        .then((counts) => expected.compare(counts))
        .finally(() => expected.clear()),
  };
}

function delayedRecords({ admin, client, producer }: Context): Workload {
  const topic = "reminders";
  const expected = new Expectations();
  return {
    async step(number) {
      const value = `reminder ${number}`;
      const deliverAt = Date.now() + 2_000;
      const record = { topic, key: String(deliverAt), value };
      if (number % 2 === 0) {
        await expected.track(value, producer.send({ ...record, deliverAt }));
        return;
      }
      const name = { topic, recordId: value };
      await producer.send({ ...record, ...name, delayMs: "30d" });
      if (number % 4 === 1) {
        await expected.track(value, admin.scheduled.reschedule(name, { deliverAt }));
      } else {
        await admin.scheduled.cancel(name);
        expected.set(value, [0]);
        // A record that survived its cancellation would now arrive.
        await admin.scheduled.reschedule(name, { deliverAt });
      }
    },
    check: () =>
      eventually(async () => {
        expected.compare(await readCounts(client, topic));
        for (const { key, timestamp, value } of await readRecords(client, topic)) {
          assert(timestamp >= Number(key), `${value} arrived ${Number(key) - timestamp} ms early`);
        }
      }).finally(() => expected.clear()),
  };
}

function schedules({ admin, client }: Context): Workload {
  const schedule = { id: "tick", topic: "ticks", cron: "* * * * * *", value: "tick" };
  let checkedRunMs = 0;
  return {
    async step() {
      await admin.schedules.upsert(schedule);
    },
    check: () =>
      eventually(async () => {
        const runs = (await readRecords(client, schedule.topic)).map(({ runAtMs }) => runAtMs);
        assert.equal(new Set(runs).size, runs.length, "a run of the schedule is repeated");
        assert(Math.max(...runs) > checkedRunMs, "the schedule has no new run");
        checkedRunMs = Math.max(...runs);
      }),
  };
}

function queue({ admin, client, producer }: Context): Workload {
  const group = "workers";
  const kinds = ["easy", "easy", "flaky", "hopeless"];
  const sent = new Set<string>();
  const done = new Set<string>();
  let failure: unknown;
  client
    .consumer({ group, topics: "jobs", mode: "queue" })
    .run(
      (record, { attempt }) => {
        const job = record.text() ?? "";
        if (job.startsWith("hopeless") || (job.startsWith("flaky") && attempt === 1)) {
          throw new Error("not this time");
        }
        done.add(job);
      },
      { concurrency: 4, retry: { attempts: 3, backoffMs: 100 }, deadLetter: "jobs-dead" },
    )
    .catch((error: unknown) => {
      failure = error;
    });
  return {
    async step(number) {
      const value = `${kinds[number % kinds.length]} job ${number}`;
      await producer.send({ topic: "jobs", key: value, value });
      sent.add(value);
    },
    async check() {
      assert.ifError(failure);
      await eventually(async () => {
        const dead = await readCounts(client, "jobs-dead");
        for (const job of sent) {
          assert(done.has(job) || dead.has(job), `${job} is neither done nor a dead letter`);
        }
        for (const state of ["waiting", "running", "retrying"] as const) {
          assert.deepEqual(await admin.queues.jobs(group, { state, limit: 1 }), []);
        }
      }).finally(() => {
        sent.clear();
        done.clear();
      });
    },
  };
}

/** Each starts its workload on the existing `topics`. Closing the client ends it. */
export const workloads: Readonly<Record<string, (context: Context) => Workload>> = {
  transactions,
  "record ids": recordIds,
  "delayed records": delayedRecords,
  "schedule upserts": schedules,
  "queue jobs": queue,
};

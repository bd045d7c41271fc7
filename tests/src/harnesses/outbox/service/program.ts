// A service that bills its tenants. Each order is a job whose data is a drawn program, with all that the guides show.

import { appendFileSync } from "node:fs";
import { once, outbox } from "@millrace/postgres";
import { defineQueue, type Job, json, type Millrace, type RecordContext } from "millrace";
import type { Pool, PoolClient } from "pg";

/** The rows of usage and the charges that each part causes, by their subject. */
export const parts = {
  charge: { charges: 1, rows: 0 },
  lines: { charges: 0, rows: 3 },
  children: { charges: 2, rows: 2 },
  limited: { charges: 1, rows: 0 },
  declined: { charges: 1, rows: 0 },
  rejected: { charges: 1, rows: 0 },
  broken: { charges: 1, rows: 0 },
  query: { charges: 0, rows: 0 },
  role: { charges: 0, rows: 1 },
  mail: { charges: 0, rows: 1 },
  approval: { charges: 1, rows: 0 },
} as const;
export type Part = keyof typeof parts;

export interface Order {
  readonly id: string;
  readonly tenant: string;
  readonly program: readonly Part[];
  readonly padding?: string;
}

/** A line of the provider's ledger. `subject` is the order, its part and an index. */
export interface Charge {
  readonly subject: string;
  readonly key: string;
  /** The key of the job that has charged. */
  readonly tenant: string;
}

const settings = { maxRunningPerKey: 3, lockMs: 3_000, retry: { attempts: 5, backoffMs: 20 } };
const withSteps = { ...settings, result: json(), steps: true };
export const orders = defineQueue("orders", { data: json<Order>(), ...withSteps });
export const pages = defineQueue("pages", { data: json<string>(), ...withSteps });
export const mails = defineQueue("mails", { data: json<string>(), ...settings });

export const TABLES = `
  create table orders (id text primary key, data json not null, state text not null);
  create table usage (subject text not null);
  create role tenant;
  grant insert on usage to tenant;`;

const use = (tx: PoolClient, subject: string): Promise<unknown> =>
  tx.query("insert into usage values ($1)", [subject]);

export interface Deployment {
  readonly client: Millrace;
  readonly pool: Pool;
  /** The file of the provider's ledger. */
  readonly ledger: string;
  /** Without it, the parts `broken` and `rejected` fail. */
  readonly isMended: boolean;
}

export function work({ client, isMended, ledger, pool }: Deployment): Promise<unknown> {
  const box = outbox(client, pool);
  const limited = new Set<string>();
  const charge = (
    { key }: Job<typeof orders | typeof pages>,
    subject: string,
    id: string,
  ): void => {
    const line: Charge = { subject, key: id, tenant: Buffer.from(key ?? []).toString() };
    appendFileSync(ledger, `${JSON.stringify(line)}\n`);
  };
  const handle = async (job: Job<typeof orders>, context: RecordContext): Promise<null> => {
    const subjectOf = (part: Part, index = 0): string => `${job.data.id} ${part} ${index}`;
    const charged = (part: Part, before?: (id: string) => unknown): Promise<unknown> =>
      job.step(part, ({ id }) => before?.(id) || charge(job, subjectOf(part), id));
    const write = (step: string, handler: (tx: PoolClient) => Promise<unknown>): Promise<unknown> =>
      job.step(step, () =>
        once(pool, "orders", (_, tx) => handler(tx).then(() => step))(job, context),
      );
    const calls: Record<Part, () => Promise<unknown>> = {
      charge: () => charged("charge"),
      async lines() {
        for (const index of [0, 1, 2]) {
          await write(`line ${index}`, (tx) => use(tx, subjectOf("lines", index)));
        }
      },
      children: () =>
        job.children("pages", pages, [subjectOf("children", 0), subjectOf("children", 1)]),
      limited: () =>
        charged(
          "limited",
          (id) => limited.size < limited.add(id).size && job.postpone({ delayMs: 100 }),
        ),
      declined: () =>
        job
          .step("card", () => Promise.reject(Object.assign(new Error("declined"), { status: 402 })))
          .catch(({ status }) => status === 402 && charged("declined")),
      rejected: () => charged("rejected", () => !isMended && job.reject(new Error("not yet"))),
      broken: () =>
        charged("broken", () => !isMended && Promise.reject(new Error("503"))).finally(() =>
          job.step("show", () => undefined),
        ),
      query: () => job.step("query", () => pool.query("select 1 as one")),
      role: () =>
        write("role", (tx) =>
          tx.query("set local role tenant").then(() => use(tx, subjectOf("role"))),
        ),
      mail: () =>
        write("mail", (tx) =>
          box.add(tx, mails, subjectOf("mail"), { headers: job.headers, key: job.key }),
        ),
      approval: async () => (await job.waitFor("answer")) === job.data.id && charged("approval"),
    };
    for (const part of job.data.program) {
      await calls[part]();
    }
    return null;
  };
  const bill = once(pool, "usage", async (job: Job<typeof mails | typeof pages>, tx) => {
    await use(tx, job.data);
    return null;
  });
  const options = { concurrency: 3 };
  return Promise.all([
    client.queue(orders).work(handle, options),
    client.queue(mails).work(bill, options),
    client.queue(pages).work(async (job, context) => {
      await job.step("charge", ({ id }) => charge(job, job.data, id));
      return await job.step("bill", () => bill(job, context));
    }, options),
  ]);
}

// Compares the provider's ledger and the database with the orders. It asks Millrace only for the states of jobs.

import { type Charge, type Order, parts } from "./program.js";

/** `"withdrawn"` is cancelled in the transaction of its add. `"doomed"` may end at any point: it is cleared, or too large. */
export type OrderState = "open" | "approved" | "cancelled" | "withdrawn" | "doomed";

export interface Evidence {
  readonly orders: readonly { readonly data: Order; readonly state: OrderState }[];
  readonly charges: readonly Charge[];
  /** The subject of each row of usage. */
  readonly usage: readonly string[];
  /** By order: the state of its job, and its error. */
  readonly jobs: ReadonlyMap<string, { readonly state: string; readonly error?: string }>;
}

const partOf = (subject: string): string => subject.split(" ")[1] ?? "";

/** Yields each broken promise with an example. */
export function* judge({ charges, jobs, orders, usage }: Evidence): Generator<[string, string]> {
  const known = new Map(orders.map((order) => [order.data.id, order]));
  const keys = Map.groupBy(charges, ({ subject }) => subject);
  const rows = Map.groupBy(usage, (subject) => subject);
  for (const subject of [...keys.keys(), ...rows.keys()]) {
    const { data, state = "lost" } = known.get(subject.split(" ")[0] ?? "") ?? {};
    if (state === "lost" || state === "withdrawn") {
      yield [`an order that is ${state} has run`, subject];
    }
    if (new Set(keys.get(subject)?.map(({ key }) => key)).size > 1) {
      yield [`the part ${partOf(subject)} is charged under two keys`, subject];
    }
    if (data && keys.get(subject)?.some(({ tenant }) => tenant !== data.tenant)) {
      yield [`the part ${partOf(subject)} has run without its tenant's key`, subject];
    }
    if ((rows.get(subject)?.length ?? 0) > 1) {
      yield [`the part ${partOf(subject)} is written twice`, subject];
    }
  }
  for (const [key, own] of Map.groupBy(charges, ({ key }) => key)) {
    if (new Set(own.map(({ subject }) => subject)).size > 1) {
      yield ["two charges have one key", key];
    }
  }
  for (const { data, state } of orders) {
    const job = jobs.get(data.id) ?? { state: "unknown" };
    if (state === "cancelled" && !["done", "failed", "removed", "unknown"].includes(job.state)) {
      yield ["a cancelled order is alive", data.id];
    }
    if (state === "approved" && job.state !== "done") {
      const cause = job.error?.slice(0, 80) ?? `of tenant ${data.tenant}`;
      yield [`an order stays ${job.state} (${cause})`, `${data.id}: ${data.program.join()}`];
    }
    for (const part of state === "approved" && job.state === "done" ? data.program : []) {
      const lacks = (found: ReadonlyMap<string, unknown>, length: number): boolean =>
        Array.from({ length }, (_, index) => `${data.id} ${part} ${index}`).some(
          (it) => !found.has(it),
        );
      if (lacks(keys, parts[part].charges) || lacks(rows, parts[part].rows)) {
        yield [`the part ${part} of a finished order lacks a charge or a row`, data.id];
      }
    }
  }
}

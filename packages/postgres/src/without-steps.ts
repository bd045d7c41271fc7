// Keeps a job's steps out of the transaction of `once`. A wait would hold that transaction for ever, and a
// rollback would undo the writes of a step that counts as done.

import { AsyncLocalStorage } from "node:async_hooks";
import { refusal } from "@millrace/client-core";
import { noSteps } from "millrace/internal";

/** Other branches of the job's handler may take steps meanwhile. */
const inTransaction = new AsyncLocalStorage<object>();
const guarded = new WeakSet<object>();

function guard(job: Record<string, (...args: unknown[]) => unknown>): void {
  for (const name of Object.keys(noSteps)) {
    const call = job[name];
    job[name] = (...args) => {
      if (inTransaction.getStore() === job) {
        throw refusal(
          `${name}: it cannot be part of a transaction of once; call the handler of once within a step instead`,
        );
      }
      return call?.(...args);
    };
  }
}

export const hasSteps = (item: object): boolean => "step" in item && item.step !== noSteps.step;

export function withoutSteps<T>(item: object, work: () => T): T {
  if (!hasSteps(item)) {
    return work();
  }
  if (!guarded.has(item)) {
    guarded.add(item);
    guard(item as Parameters<typeof guard>[0]);
  }
  return inTransaction.run(item, work);
}

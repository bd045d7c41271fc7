// One call of the function of `table.update`. The function holds its row, so a write that it makes
// can come to wait for the function itself: directly, or through the functions of other rows and tables.

import { watchCallback } from "@millrace/client-core/internal";
import type { ClientRuntime } from "@millrace/runtime";
import { contextsOf } from "@millrace/runtime/internal";

const CALLBACK = {
  name: "the function of table.update",
  consequence: "later writes of its key wait",
};

export interface HeldRow {
  /** The function that runs for this row now. */
  holder: ChangeCall | undefined;
}

export class ChangeCall {
  /** The function's unfinished writes. */
  readonly writes = new Set<{ readonly row: HeldRow }>();

  /** Returns the call from which the running code descends. Browsers cannot tell. */
  static current(runtime: ClientRuntime): ChangeCall | undefined {
    const caller = contextsOf(runtime).caller?.();
    return caller instanceof ChangeCall ? caller : undefined;
  }

  static async run<T>(runtime: ClientRuntime, row: HeldRow, change: () => Promise<T>): Promise<T> {
    const call = new ChangeCall();
    row.holder = call;
    try {
      const result = contextsOf(runtime).withCaller?.(call, change) ?? change();
      return await watchCallback(result, runtime, CALLBACK);
    } finally {
      // After an abort, the next update has the row.
      if (row.holder === call) {
        row.holder = undefined;
      }
    }
  }

  /** Returns whether this function must end before the row is free, if every function awaits its writes. */
  holdsUp(row: HeldRow): boolean {
    const holders = new Set([row.holder]);
    // The set grows while it is walked.
    for (const holder of holders) {
      for (const write of holder?.writes ?? []) {
        holders.add(write.row.holder);
      }
    }
    return holders.has(this);
  }
}

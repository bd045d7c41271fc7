// A write that is given a transaction or an expected version, and cannot honour it, is refused. Programs
// also pass their own objects, so a database's `transaction` or some other `expect` only warns.

import { MillraceError, NO_VERSION, parseVersion } from "@millrace/protocol";

/** Marks the `send` of a transaction, which every form of its scope has. */
export const TRANSACTION_SEND: unique symbol = Symbol.for("millrace.transactionSend");

/** The guarantees that a write gives. */
export interface Guarantees {
  /** The `send` of its own transaction. */
  readonly send?: unknown;
  readonly expect?: unknown;
}

/** Options of neighbouring writes, each with the form that takes it. */
export const writeHints = {
  transaction:
    "write through the transaction: tx.send(record), tx.append(key, records, { expect }), tx.cancel(name) or queue.add(data, { transaction })",
  expect: "only an append checks a version: client.key(topic, key).append(records, { expect })",
  appendId: "only an append takes it: client.key(topic, key).append(records, { expect, appendId })",
  id: "a record's id is its field recordId, and an append's is the option appendId",
} as const;

/** These names are wrong only if their values are Millrace's, which `droppedGuarantee` decides. */
export const mayBeUsersOwn = (name: string): boolean => name === "transaction" || name === "expect";

/** Returns the option or field of `given` whose guarantee the write would drop. */
export function droppedGuarantee(
  given: unknown,
  kept: Guarantees = {},
): "transaction" | "expect" | undefined {
  const { expect, transaction } = Object(given);
  if (transaction?.send?.[TRANSACTION_SEND] === true && transaction.send !== kept.send) {
    return "transaction";
  }
  const isVersion =
    typeof expect === "string" && (expect === NO_VERSION || parseVersion(expect) !== undefined);
  return isVersion && expect !== kept.expect ? "expect" : undefined;
}

export const guaranteeProblem = (name: "transaction" | "expect"): string =>
  `this call cannot honour it, so nothing is stored; ${writeHints[name]}`;

/** @throws MillraceError `INVALID_ARGUMENT` */
export function demandGuarantees(options: unknown, kept?: Guarantees): void {
  const name = droppedGuarantee(options, kept);
  if (name !== undefined) {
    const details = { definite: true };
    throw new MillraceError("INVALID_ARGUMENT", `${name}: ${guaranteeProblem(name)}`, {
      fatal: false,
      details,
    });
  }
}

// Requests about several things at once (topics, partitions, configurations) fail or succeed for
// each alone. Items that failed with a retriable error are asked for again, the others are left in
// peace.

import { errorFromItem, unknownTopicError } from "@millrace/client-core";
import { isMillraceError, MillraceError, NAMES_MAX } from "@millrace/protocol";
import { type AdminContext, type Attempt, type CallOptions, call } from "./call.js";

export type Outcome<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly error: MillraceError };

/** One of several results: `ok` distinguishes the two. */
export type ItemResult<Value> =
  | ({ readonly ok: true } & Value)
  | { readonly ok: false; readonly name: string; readonly error: MillraceError };

/**
 * Calls `send` with the items that have no final outcome yet. Items still failing when the time is
 * over keep their last error; only a request that failed as a whole throws.
 */
export async function callForEach<Item, Value>(
  context: AdminContext,
  request: {
    readonly items: readonly Item[];
    readonly options: CallOptions;
    send(items: readonly Item[], attempt: Attempt): Promise<ReadonlyMap<Item, Outcome<Value>>>;
  },
): Promise<ReadonlyMap<Item, Outcome<Value>>> {
  const outcomes = new Map<Item, Outcome<Value>>();
  let open = request.items;
  if (open.length === 0) {
    return outcomes;
  }
  try {
    await call(context, request.options, async (attempt) => {
      for (let from = 0; from < open.length; from += NAMES_MAX) {
        const part = open.slice(from, from + NAMES_MAX);
        for (const [item, outcome] of await request.send(part, attempt)) {
          outcomes.set(item, outcome);
        }
      }
      open = open.filter((item) => isOpen(outcomes.get(item)));
      const retriable = open
        .map((item) => outcomes.get(item))
        .find((outcome) => outcome?.ok === false);
      if (retriable?.ok === false) {
        throw retriable.error;
      }
    });
  } catch (error) {
    if (!isMillraceError(error) || !open.some((item) => isErrorOf(outcomes.get(item), error))) {
      throw error;
    }
  }
  return outcomes;
}

function isOpen<Value>(outcome: Outcome<Value> | undefined): boolean {
  return outcome === undefined || (!outcome.ok && outcome.error.retriable);
}

function isErrorOf<Value>(outcome: Outcome<Value> | undefined, error: MillraceError): boolean {
  return outcome?.ok === false && outcome.error === error;
}

/**
 * Returns the outcome of one item of a response. An unknown topic is told with its name, and with
 * how to create it.
 */
export function outcomeOf<Value>(
  item: { readonly errorCode: number; readonly errorMessage: string | null },
  details: Readonly<Record<string, unknown>>,
  value: () => Value,
): Outcome<Value> {
  if (item.errorCode === 0) {
    return { ok: true, value: value() };
  }
  const error = errorFromItem(item, details);
  const { partition, topic } = details;
  const isTopicUnknown =
    error.code === "UNKNOWN_TOPIC_OR_PARTITION" &&
    typeof topic === "string" &&
    partition === undefined;
  return { ok: false, error: isTopicUnknown ? unknownTopicError(topic) : error };
}

/** The response left out something that was asked for. */
export function unanswered(what: string): Outcome<never> {
  return {
    ok: false,
    error: new MillraceError("PROTOCOL_VIOLATION", `the broker's response leaves out ${what}`),
  };
}

/** The value, or the error thrown. */
export function requireValue<Value>(outcome: Outcome<Value> | undefined): Value {
  if (outcome === undefined) {
    throw new MillraceError("PROTOCOL_VIOLATION", "the broker's response is empty");
  }
  if (!outcome.ok) {
    throw outcome.error;
  }
  return outcome.value;
}

export function resultOf<Value>(
  name: string,
  outcome: Outcome<Value> | undefined,
): ItemResult<Value> {
  const known = outcome ?? unanswered(name);
  return known.ok ? { ok: true, ...known.value } : { ok: false, name, error: known.error };
}

// Lets a validator decide the type of each integer beyond 2^53 in JSON. It is first offered the exact
// `bigint`, and only the integers that its refusal names become numbers.

import { exactInteger, parseJson } from "@millrace/client-core";
import type { Issue } from "./standard-schema.js";

/** A validator that stops at its first issue names one integer in each round. */
const ROUNDS_MAX = 32;
/** The most integers that are offered one by one, because a refusal has named only an object above them. */
const GUESSES_MAX = 100;

type Outcome<Out> = { readonly value: Out } | { readonly error: unknown };

/**
 * Returns what `accept` makes of the JSON text.
 * @param accept throws an error, with `issues` if it can name the members that it refuses
 */
export function acceptJson<Out>(text: string, accept: (value: unknown) => Out): Out {
  const all: string[] = [];
  // In this tree each large integer is a `bigint` with its index.
  const indexes = parseJson(text, (digits) => BigInt(all.push(digits) - 1));
  if (all.length === 0) {
    return accept(indexes);
  }
  const numbers = new Set<number>();
  const offer = (): Outcome<Out> => {
    let index = 0;
    try {
      // A validator may change its input, so each offer is a new tree.
      const value = parseJson(text, (digits) => (numbers.has(index++) ? Number : BigInt)(digits));
      return { value: accept(value) };
    } catch (error) {
      return { error };
    }
  };
  const guessed: number[] = [];
  let outcome = offer();
  let refusal: unknown;
  for (let round = 0; "error" in outcome; round++) {
    refusal = guessed.length === 0 ? outcome.error : refusal;
    const members = round < ROUNDS_MAX ? membersNamedBy(outcome.error, indexes) : [indexes];
    const exactIn = (some: readonly unknown[]): number[] =>
      [...new Set([...new Set(some)].flatMap(indexesIn))].filter((index) => !numbers.has(index));
    const named = exactIn(members.filter((member) => typeof member === "bigint"));
    // A union names only itself, and a conversion that throws names nothing.
    const below = named.length > 0 ? [] : exactIn(members);
    const isLossy = (index: number): boolean =>
      typeof exactInteger(all[index] as string) === "bigint";
    const isTooMany = guessed.length + below.length > GUESSES_MAX;
    if (named.length + below.length === 0 || (isTooMany && below.some(isLossy))) {
      throw refusal;
    }
    for (const index of [...named, ...below]) {
      numbers.add(index);
    }
    guessed.push(...(isTooMany ? [] : below));
    outcome = offer();
  }
  return withoutNeedless(guessed, numbers, offer) ?? outcome.value;
}

/** Offers each guessed number as a `bigint` again. Returns the last accepted value, if there is one. */
function withoutNeedless<Out>(
  guessed: readonly number[],
  numbers: Set<number>,
  offer: () => Outcome<Out>,
): Out | undefined {
  let value: Out | undefined;
  for (const index of guessed) {
    numbers.delete(index);
    const outcome = offer();
    if ("error" in outcome) {
      numbers.add(index);
    } else {
      ({ value } = outcome);
    }
  }
  return value;
}

function membersNamedBy(error: unknown, root: unknown): unknown[] {
  const issues: readonly Partial<Issue>[] = Object(error).issues ?? [{}];
  return issues.map(({ path = [] }) =>
    path.reduce<unknown>(
      // Below a transformation, the path names members that the JSON lacks.
      (at, step) => Object(at)[typeof step === "object" ? step.key : step] ?? at,
      root,
    ),
  );
}

function indexesIn(member: unknown): number[] {
  if (typeof member === "bigint") {
    return [Number(member)];
  }
  return typeof member === "object" ? Object.values(member ?? {}).flatMap(indexesIn) : [];
}

// Lets a validator decide the type of each integer beyond 2^53 in JSON. It is first offered the exact
// `bigint`, and only the integers that its refusal names, or that it would drop, become numbers.
// An integer is refused if that would change its digits.

import { exactInteger, largeIntegerOf, parseJson } from "@millrace/client-core";
import type { Issue } from "./standard-schema.js";

/** A validator that stops at its first issue names one integer in each round. */
const ROUNDS_MAX = 32;
/** The most integers that are offered one by one, because a refusal has named only an object above them. */
const GUESSES_MAX = 100;

/** The end of a number whose exponent is not negative. */
const EXPONENT = /\d[eE]\+?\d+\s*(?:[,\]}]|$)/;

type Outcome<Out> = { readonly value: Out } | { readonly error: unknown };
/** @param spoilt the integers to offer as a symbol, which only a fallback accepts in their place */
type Offer<Out> = (spoilt?: ReadonlySet<number>) => Outcome<Out>;

const isLossy = (digits = ""): boolean => typeof exactInteger(digits) === "bigint";

/**
 * Returns what `accept` makes of the JSON text.
 * @param accept throws an error, with `issues` if it can name the members that it refuses
 * @param refuse returns the error for an integer that `accept` would round
 */
export function acceptJson<Out>(
  text: string,
  accept: (value: unknown) => Out,
  refuse: (issue: Issue) => Error,
): Out {
  const all: string[] = [];
  // In this tree each large integer is a `bigint` with its index.
  const indexes = parseJson(text, (digits) => BigInt(all.push(digits) - 1));
  if (all.length === 0) {
    const output = accept(indexes);
    assertExactExponents(output, text, refuse);
    return output;
  }
  const numbers = new Set<number>();
  const offer: Offer<Out> = (spoilt) => {
    let next = 0;
    const integerOf = (digits: string): unknown => {
      const index = next++;
      return spoilt?.has(index) ? Symbol() : (numbers.has(index) ? Number : BigInt)(digits);
    };
    try {
      // A validator may change its input, so each offer is a new tree.
      return { value: accept(parseJson(text, integerOf)) };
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
    const isTooMany = guessed.length + below.length > GUESSES_MAX;
    if (
      named.length + below.length === 0 ||
      (isTooMany && below.some((index) => isLossy(all[index])))
    ) {
      outcome = withMixedGuesses(outcome, guessed, numbers, offer, indexes);
      if ("error" in outcome) {
        throw refusal;
      }
      break;
    }
    for (const index of [...named, ...below]) {
      numbers.add(index);
    }
    guessed.push(...(isTooMany ? [] : below));
    outcome = offer();
  }
  const value = withoutNeedless(guessed, numbers, offer) ?? outcome.value;
  const exact = [...all.keys()].filter((index) => !numbers.has(index));
  const output = withDropped(value, exact, numbers, offer, indexes);
  assertExact(output, { text, all, numbers, indexes }, refuse);
  assertExactExponents(output, text, refuse);
  return output;
}

/** A text's large integers, and those that were offered as numbers. */
interface Offered {
  readonly text: string;
  readonly all: readonly string[];
  readonly indexes: unknown;
  readonly numbers: ReadonlySet<number>;
}

/** @throws the error of `refuse` if an integer has become a number with other digits */
function assertExact(output: unknown, offered: Offered, refuse: (issue: Issue) => Error): void {
  const { all, indexes, numbers, text } = offered;
  const rounded = [...numbers].find((index) => isLossy(all[index]));
  if (rounded !== undefined) {
    throw refuse(rounding(all[rounded], pathTo(BigInt(rounded), indexes)));
  }
  const issue = all.some(isLossy) ? coercionIn(output, parseJson(text)) : undefined;
  if (issue !== undefined) {
    throw refuse(issue);
  }
}

/**
 * A short form such as `1e23` is read as a number, because programs print floats in that way.
 * @throws the error of `refuse` if the validator has made a `bigint` with other digits of one
 */
export function assertExactExponents(
  output: unknown,
  text: string,
  refuse: (issue: Issue) => Error,
): void {
  if (!EXPONENT.test(text)) {
    return;
  }
  const made = new Set(leavesOf(output).filter((leaf) => typeof leaf === "bigint"));
  for (const [token] of made.size > 0 ? text.matchAll(/-?\d[\d.eE+-]*/g) : []) {
    const number = Number(token);
    const isMade = /e/i.test(token) && Number.isInteger(number) && made.has(BigInt(number));
    const exact = isMade ? BigInt(largeIntegerOf(token, Infinity) ?? number) : undefined;
    if (exact !== undefined && !made.has(exact)) {
      const message = `a number would round the integer ${token}; write it without an exponent`;
      throw refuse({ message, path: pathTo(BigInt(number), output) ?? [] });
    }
  }
}

const rounding = (integer: unknown, path: PropertyKey[] = []): Issue => ({
  message: `a number would round the integer ${integer}; let the schema take a bigint, as z.coerce.bigint() does`,
  path,
});

/** Returns the issue of a `bigint` that a validator has accepted, and has itself made a number with other digits. */
export function coercionIn(output: unknown, input: unknown): Issue | undefined {
  const losesDigits = (leaf: unknown): leaf is bigint =>
    typeof leaf === "bigint" && isLossy(String(leaf));
  const given = leavesOf(input);
  const lossy = given.filter(losesDigits);
  if (lossy.length === 0) {
    return undefined;
  }
  // The input may also have the rounded number itself, so only a further one counts.
  const byValue = (leaves: readonly unknown[]): Map<unknown, unknown[]> =>
    Map.groupBy(leaves, (it) => (typeof it === "bigint" && !losesDigits(it) ? Number(it) : it));
  const [made, sent] = [byValue(leavesOf(output)), byValue(given)];
  const isMade = (number: number): boolean =>
    (made.get(number)?.length ?? 0) > (sent.get(number)?.length ?? 0);
  const rounded = lossy.find((integer) => isMade(Number(integer)));
  return rounded === undefined ? undefined : rounding(rounded, pathTo(rounded, input));
}

function pathTo(leaf: bigint, tree: unknown): PropertyKey[] | undefined {
  for (const [name, member] of typeof tree === "object" ? Object.entries(tree ?? {}) : []) {
    const path = pathTo(leaf, member);
    if (path !== undefined) {
      return [Array.isArray(tree) ? Number(name) : name, ...path];
    }
  }
  return tree === leaf ? [] : undefined;
}

/**
 * A validator may hide its refusal behind a fallback, as `z.number().catch(0)` does. So an integer
 * becomes a number if a fallback stands for it, and it reaches the output only in that way.
 */
function withDropped<Out>(
  accepted: Out,
  indexes: readonly number[],
  numbers: Set<number>,
  offer: Offer<Out>,
  tree: unknown,
): Out {
  let value = accepted;
  const groups = indexes.length > 0 ? [indexes] : [];
  for (let left = GUESSES_MAX; left > 0 && groups.length > 0; left--) {
    const group = groups.pop() as readonly number[];
    for (const index of group) {
      numbers.add(index);
    }
    const outcome = offer();
    const gain = "value" in outcome ? largeCount(outcome.value) - largeCount(value) : -1;
    if ("value" in outcome && gain >= group.length && "value" in offer(new Set(group))) {
      ({ value } = outcome);
      continue;
    }
    for (const index of group) {
      numbers.delete(index);
    }
    if (gain !== 0) {
      groups.push(...partsOf(group, "error" in outcome ? membersNamedBy(outcome.error, tree) : []));
    }
  }
  return value;
}

/** Returns what to try after a group has failed: those that no refusal names, or else its halves. */
function partsOf(group: readonly number[], refused: readonly unknown[]): (readonly number[])[] {
  const named = new Set(refused);
  const rest = group.filter((index) => !named.has(BigInt(index)));
  const half = group.length >> 1;
  const parts = rest.length < group.length ? [rest] : [group.slice(half), group.slice(0, half)];
  return parts.filter(({ length }) => length > 0 && length < group.length);
}

function leavesOf(value: unknown, seen = new Set<unknown>()): unknown[] {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) {
    return [value];
  }
  const isCollection = value instanceof Map || value instanceof Set;
  const members = seen.has(value) ? [] : isCollection ? [...value] : Object.values(value);
  seen.add(value);
  return members.flatMap((member) => leavesOf(member, seen));
}

/** Counts the members that are beyond 2^53, as numbers, as `bigint` or as text. */
const largeCount = (value: unknown): number =>
  leavesOf(value).filter((leaf) => Math.abs(Number(String(leaf))) > Number.MAX_SAFE_INTEGER).length;

/** Tries the other mixes of number and `bigint` in each refused object, because a union may need both. */
function withMixedGuesses<Out>(
  refused: Outcome<Out>,
  guessed: readonly number[],
  numbers: Set<number>,
  offer: () => Outcome<Out>,
  tree: unknown,
): Outcome<Out> {
  let outcome = refused;
  for (let left = GUESSES_MAX; left > 0 && "error" in outcome; left--) {
    for (const member of new Set(membersNamedBy(outcome.error, tree))) {
      // These count down as the bits of an integer, in which a number is 1.
      const bits = indexesIn(member).filter((index) => guessed.includes(index));
      const lowest = bits.findIndex((index) => numbers.has(index));
      if (lowest < 0 || bits.length < 2) {
        return outcome;
      }
      numbers.delete(bits[lowest] as number);
      for (const index of bits.slice(0, lowest)) {
        numbers.add(index);
      }
    }
    outcome = offer();
  }
  return outcome;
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

// Proves that the reader's schema accepts every value that the writer's accepts. The proof is
// incomplete: some compatible pairs are refused, and no incompatible pair passes.

import type { Work } from "@millrace/schema-formats";
import { type Budget, INCOMPATIBILITIES_MAX, type Incompatibility } from "../format.js";
import { brokenBound } from "./bounds.js";
import {
  type Combination,
  type Constraint,
  nothing,
  type Opaque,
  type Rules,
} from "./constraint.js";
import { matches } from "./name-patterns.js";
import {
  type Conjunction,
  flatten,
  isDisjoint,
  isEmpty,
  isRequired,
  itemOf,
  propertyOf,
  type Shape,
  shapesOf,
  undeclaredOf,
} from "./shape.js";

type Found = readonly Incompatibility[];

const none: Found = [];
const problem = (path: string, reason: string): Found => [{ path: path || "/", reason }];

/** Runs a check for each item, until enough incompatibilities are known. */
function* each<T>(
  items: Iterable<T>,
  check: (item: T) => Work<Found>,
  most = INCOMPATIBILITIES_MAX,
): Work<Found> {
  let found = none;
  for (const item of items) {
    const more = yield* check(item);
    found = more.length === 0 ? found : [...found, ...more];
    if (found.length >= most) {
      break;
    }
  }
  return found;
}

function describe({ constant, kind }: Shape): string {
  if (constant !== undefined) {
    return `the value ${constant.key}`;
  }
  return kind === "fraction" ? "numbers with a fraction" : `the type ${kind}`;
}

/** Explains why nothing is known about a property of the writer's data. */
function whyUnrestricted({ opaque, rules }: Conjunction, name: string): string {
  const [source] =
    rules
      .filter(({ additionalProperties }) => additionalProperties !== undefined)
      .flatMap(({ patternProperties }) => [...patternProperties])
      .find(([, { pattern }]) => matches(pattern, name) === undefined) ?? [];
  if (source !== undefined) {
    return `the writer's pattern ${source} may match its name; the registry compares only a pattern's literal start, such as ^x-`;
  }
  if (opaque.some(({ keyword }) => keyword === "unevaluatedProperties")) {
    return 'the registry cannot tell what "unevaluatedProperties" allows in the writer\'s object';
  }
  const remedy = 'properties can be added to an object with "additionalProperties": false';
  return `the writer's object is open, so its data may hold any value under this name; ${remedy}`;
}

const opaqueChange = ({ keyword }: Opaque): string =>
  keyword.startsWith("unevaluated")
    ? `the reader adds or changes "${keyword}" or a keyword that it depends on, which cannot be compared`
    : `the reader adds or changes "${keyword}", which cannot be compared`;

export class JsonComparison {
  readonly #budget: Budget;
  /** A pair counts as compatible while it is being compared, which ends recursive schemas. */
  readonly #results = new Map<string, Found>();
  /** The compatible pairs in order. A failure withdraws those that may have assumed its success. */
  readonly #trail: string[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  /** @param writer constraints that all hold for the written value */
  *compare(reader: Constraint, writer: readonly Constraint[], path: string): Work<Found> {
    const key = `${reader.id}:${[...new Set(writer)].map(({ id }) => id).join()}`;
    const known = this.#results.get(key);
    if (known !== undefined) {
      this.#budget.spend();
      return known;
    }
    const mark = this.#trail.push(key) - 1;
    this.#results.set(key, none);
    const found = yield* this.#budget.descend(
      this.#conjunction(reader, flatten(writer, this.#budget), path),
    );
    if (found.length === 0 || (yield* this.#isAmong(reader, writer))) {
      return none;
    }
    for (const assumed of this.#trail.splice(mark)) {
      this.#results.delete(assumed);
    }
    this.#results.set(key, found);
    return found;
  }

  *#conjunction(reader: Constraint, writer: Conjunction, path: string): Work<Found> {
    if (isEmpty(writer)) {
      return none;
    }
    const [union, ...unions] = writer.unions;
    if (union === undefined) {
      const parts = flatten([reader], this.#budget);
      return yield* each(shapesOf(writer, this.#budget), (one) => this.#shape(parts, one, path), 1);
    }
    const rest = [...writer.rules, ...writer.opaque, ...unions];
    return yield* each(union.children, (branch) =>
      this.#budget.descend(
        this.#conjunction(reader, flatten([...rest, branch], this.#budget), path),
      ),
    );
  }

  *#shape(reader: Conjunction, shape: Shape, path: string): Work<Found> {
    for (const one of reader.opaque) {
      if (!(yield* this.#isImplied(one, shape.of.opaque, path))) {
        return problem(path, opaqueChange(one));
      }
    }
    const found = yield* each(reader.rules, (rules) => this.#rules(rules, shape, path));
    return found.length > 0
      ? found
      : yield* each(reader.unions, (one) => this.#union(one, shape, path));
  }

  *#union({ children, type }: Combination, shape: Shape, path: string): Work<Found> {
    if (children.length === 0) {
      return problem(path, "the writer allows a value here, and the reader allows none");
    }
    const candidates: Constraint[] = [];
    for (const branch of children) {
      if (!isDisjoint(shape, branch, this.#budget)) {
        candidates.push(branch);
      }
      yield;
    }
    if (type === "oneOf" && candidates.length > 1) {
      const reason = `several branches of the reader's oneOf may match ${describe(shape)}`;
      return problem(path, `${reason}; use anyOf, or a required property with a const`);
    }
    let found = problem(path, `no branch of the reader's ${type} accepts ${describe(shape)}`);
    for (const branch of candidates) {
      found = yield* this.#budget.descend(
        this.#shape(flatten([branch], this.#budget), shape, path),
      );
      if (found.length === 0) {
        break;
      }
    }
    return found;
  }

  *#rules(reader: Rules, shape: Shape, path: string): Work<Found> {
    this.#budget.spend(1 + (shape.of.rules.length >> 1));
    yield;
    const { constant, kind } = shape;
    if (!reader.kinds.includes(kind) || reader.values?.has(constant?.key ?? "") === false) {
      return problem(
        path,
        `the writer allows ${describe(shape)}, which the reader does not accept`,
      );
    }
    const bound = brokenBound(shape, reader);
    if (bound !== undefined) {
      return problem(path, `the reader demands ${bound}, which the writer does not guarantee`);
    }
    if (kind === "object") {
      return yield* this.#object(reader, shape.of, path);
    }
    return kind === "array" ? yield* this.#array(reader, shape.of, path) : none;
  }

  *#array(reader: Rules, writer: Conjunction, path: string): Work<Found> {
    const length = [reader, ...writer.rules].reduce(
      (most, { prefixItems }) => Math.max(most, prefixItems.length),
      0,
    );
    this.#budget.spend(length * writer.rules.length);
    const isReachable = (index: number): boolean =>
      writer.rules.every(({ numbers }) => index < (numbers.get("maxItems") ?? Infinity));
    // The last index stands for all further items.
    const items = [...Array(length + 1).keys()].flatMap((index) => {
      const item = reader.prefixItems[index] ?? reader.items;
      return item !== undefined && isReachable(index) ? [{ index, item }] : [];
    });
    return yield* each(items, ({ index, item }) =>
      this.compare(item, itemOf(writer, index), `${path}/${index < length ? index : "*"}`),
    );
  }

  *#object(reader: Rules, writer: Conjunction, path: string): Work<Found> {
    this.#budget.spend(reader.required.size * Math.max(1, writer.rules.length));
    const { propertyNames } = reader;
    const writtenNames = writer.rules.flatMap((rules) => rules.propertyNames ?? []);
    const optional = [...reader.required].filter((name) => !isRequired(writer, name));
    return [
      ...optional
        .slice(0, INCOMPATIBILITIES_MAX)
        .flatMap((name) =>
          problem(`${path}/${name}`, "the reader requires this property, and the writer does not"),
        ),
      ...(yield* each(reader.properties, ([name, property]) =>
        this.#property(property, writer, name, path),
      )),
      ...(yield* this.#otherProperties(reader, writer, path)),
      ...(propertyNames
        ? yield* this.compare(propertyNames, writtenNames, `${path}/(names)`)
        : none),
    ];
  }

  *#property(reader: Constraint, writer: Conjunction, name: string, outer: string): Work<Found> {
    const path = `${outer}/${name}`;
    const written = propertyOf(writer, name, this.#budget);
    const found = yield* this.compare(reader, written, path);
    return found.length === 0 || written.length > 0
      ? found
      : problem(path, `the reader restricts this property, but ${whyUnrestricted(writer, name)}`);
  }

  /** Compares the properties that the reader describes by pattern or as additional ones. */
  *#otherProperties(reader: Rules, writer: Conjunction, path: string): Work<Found> {
    const { additionalProperties: additional, patternProperties: patterns } = reader;
    if (additional === undefined && patterns.size === 0) {
      return none;
    }
    const names = new Set(writer.rules.flatMap(({ properties }) => [...properties.keys()]));
    this.#budget.spend((names.size + patterns.size) * writer.rules.length);
    const budget = this.#budget;
    // A new or changed pattern must accept every property of the writer that it may match.
    const byPattern = yield* each(patterns, ([source, { constraint, pattern }]) => {
      const same = writer.rules.flatMap(
        (rules) => rules.patternProperties.get(source)?.constraint ?? [],
      );
      const named = (): Constraint[][] => {
        budget.spend(names.size);
        return [...names]
          .filter((name) => matches(pattern, name) !== false)
          .map((name) => propertyOf(writer, name, budget));
      };
      const written =
        same.length > 0 ? [same] : [...undeclaredOf(writer, pattern, budget), ...named()];
      return each(written, (one) => this.compare(constraint, one, `${path}/(${source})`), 1);
    });
    if (additional === undefined) {
      return byPattern;
    }
    const removed = [...names].filter((name) => {
      budget.spend(patterns.size);
      const isCovered = [...patterns.values()].some(
        ({ pattern }) => matches(pattern, name) === true,
      );
      return !reader.properties.has(name) && !isCovered;
    });
    const rest = writer.rules.flatMap((rules) =>
      [...rules.patternProperties.keys()].every((pattern) => patterns.has(pattern))
        ? (rules.additionalProperties ?? [])
        : [],
    );
    const others = yield* this.compare(additional, rest, `${path}/*`);
    return [
      ...byPattern,
      ...(yield* each(removed, (name) =>
        this.compare(additional, propertyOf(writer, name, budget), `${path}/${name}`),
      )),
      ...(others.length > 0 && additional === nothing
        ? problem(path, "the writer allows additional properties, and the reader does not")
        : others),
    ];
  }

  /** A `not` also holds if the writer's `not` excludes all that it excludes. */
  *#isImplied(reader: Opaque, writer: readonly Opaque[], path: string): Work<boolean> {
    if (yield* this.#isAmong(reader, writer)) {
      return true;
    }
    const negated =
      reader.keyword === "not" ? writer.filter(({ keyword }) => keyword === "not") : [];
    for (const excluded of negated.flatMap(({ children }) => children)) {
      if ((yield* this.compare(excluded, reader.children, path)).length === 0) {
        return true;
      }
    }
    return false;
  }

  *#isAmong(one: Constraint, others: readonly Constraint[]): Work<boolean> {
    for (const other of others) {
      if (yield* this.#isSame(one, other)) {
        return true;
      }
    }
    return false;
  }

  /** Returns whether two constraints are equal, including all that they refer to. */
  *#isSame(first: Constraint, second: Constraint): Work<boolean> {
    const seen = new Set<string>();
    const pairs = [[first, second] as const];
    for (const [one, other] of pairs) {
      this.#budget.spend(1 + (one.label.length >> 12));
      yield;
      const key = `${one.id}:${other.id}`;
      if (one.label !== other.label || one.children.length !== other.children.length) {
        return false;
      }
      if (!seen.has(key)) {
        seen.add(key);
        this.#budget.spend(one.children.length >> 3);
        one.children.forEach((child, at) => {
          pairs.push([child, other.children[at] as Constraint]);
        });
      }
    }
    return true;
  }
}

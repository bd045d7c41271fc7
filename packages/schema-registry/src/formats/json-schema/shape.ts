// The known constraints on the values of a writer's schema. Every answer may describe more values
// than the schema allows, but never fewer, so a proof that rests on it holds.

import type { Json } from "@millrace/schema-formats";
import type { Budget } from "../format.js";
import {
  type Combination,
  type Constraint,
  type Kind,
  kindOf,
  kinds,
  type Opaque,
  type Rules,
} from "./constraint.js";
import { areDisjoint, matches, type NamePattern } from "./name-patterns.js";

/** Constraints that all hold. */
export interface Conjunction {
  readonly rules: readonly Rules[];
  readonly unions: readonly Combination[];
  readonly opaque: readonly Opaque[];
}

/** The values of one kind, or one single value, that a conjunction allows. */
export interface Shape {
  readonly of: Conjunction;
  readonly kind: Kind;
  readonly constant?: { readonly key: string; readonly value: Json };
}

export function flatten(constraints: readonly Constraint[], budget: Budget): Conjunction {
  const found = { rules: [] as Rules[], unions: [] as Combination[], opaque: [] as Opaque[] };
  const all = new Set(constraints);
  for (const constraint of all) {
    budget.spend();
    if (constraint.type === "rules") {
      found.rules.push(constraint);
    } else if (constraint.type === "opaque") {
      found.opaque.push(constraint);
    } else if (constraint.type === "allOf") {
      for (const child of constraint.children) {
        all.add(child);
      }
    } else {
      found.unions.push(constraint);
    }
  }
  return found;
}

export const isEmpty = ({ unions }: Conjunction): boolean =>
  unions.some(({ children }) => children.length === 0);

const onlyValues: Partial<Record<Kind, readonly Json[]>> = { null: [null], boolean: [true, false] };

export function shapesOf(of: Conjunction, budget: Budget): Shape[] {
  const allowed = kinds.filter((kind) => of.rules.every((rules) => rules.kinds.includes(kind)));
  const listed = of.rules.find(({ values }) => values !== undefined)?.values;
  if (listed === undefined) {
    return allowed.flatMap(
      (kind) =>
        onlyValues[kind]?.map((value) => ({
          of,
          kind,
          constant: { key: JSON.stringify(value), value },
        })) ?? {
          of,
          kind,
        },
    );
  }
  budget.spend(listed.size * of.rules.length);
  return [...listed]
    .map(([key, value]) => ({ of, kind: kindOf(value), constant: { key, value } }))
    .filter(({ kind }) => allowed.includes(kind));
}

export const isRequired = ({ rules }: Conjunction, name: string): boolean =>
  rules.some(({ required }) => required.has(name));

/** Returns constraints that hold for a property. A pattern that may match hides the additional one. */
export function propertyOf({ rules }: Conjunction, name: string, budget: Budget): Constraint[] {
  return rules.flatMap(({ additionalProperties, patternProperties, properties }) => {
    budget.spend(patternProperties.size * (1 + (name.length >> 6)));
    const possible = [...patternProperties.values()].filter(
      ({ pattern }) => matches(pattern, name) !== false,
    );
    const certain = possible.filter(({ pattern }) => matches(pattern, name) === true);
    const own = properties.get(name) ?? (possible.length === 0 ? additionalProperties : undefined);
    return [...(own === undefined ? [] : [own]), ...certain.map(({ constraint }) => constraint)];
  });
}

/** Returns alternatives, one of which holds for each undeclared property that matches a pattern. */
export function undeclaredOf(
  { rules }: Conjunction,
  wanted: NamePattern,
  budget: Budget,
): Constraint[][] {
  const common = rules.flatMap((each) =>
    each.patternProperties.size === 0 ? (each.additionalProperties ?? []) : [],
  );
  const closing = rules.find(
    (each) => each.patternProperties.size > 0 && each.additionalProperties !== undefined,
  );
  if (closing?.additionalProperties === undefined) {
    return [common];
  }
  budget.spend(closing.patternProperties.size);
  const overlapping = [...closing.patternProperties.values()]
    .filter(({ pattern }) => !areDisjoint(pattern, wanted))
    .map(({ constraint }) => constraint);
  return [closing.additionalProperties, ...overlapping].map((each) => [...common, each]);
}

export const itemOf = ({ rules }: Conjunction, index: number): Constraint[] =>
  rules.flatMap(({ items, prefixItems }) => prefixItems[index] ?? items ?? []);

const excludes = ({ rules }: Conjunction, { constant, kind }: Shape): boolean =>
  rules.some(
    (each) =>
      !each.kinds.includes(kind) ||
      // Equal objects can have different keys, such as {"a":1} and {"a":1.0}.
      (constant !== undefined &&
        kind !== "object" &&
        kind !== "array" &&
        each.values?.has(constant.key) === false),
  );

/** Returns true only if no value of the shape satisfies the constraint. */
export function isDisjoint(shape: Shape, constraint: Constraint, budget: Budget): boolean {
  const other = flatten([constraint], budget);
  if (isEmpty(other) || excludes(other, shape)) {
    return true;
  }
  if (shape.kind !== "object") {
    return false;
  }
  // A property that either side requires tells the objects apart, if its values do.
  return [...shape.of.rules, ...other.rules].some(({ required }) =>
    [...required].some((name) => {
      budget.spend();
      const own = flatten(propertyOf(shape.of, name, budget), budget);
      const theirs = flatten(propertyOf(other, name, budget), budget);
      return (
        isEmpty(own) ||
        isEmpty(theirs) ||
        shapesOf(own, budget).every((each) => excludes(theirs, each))
      );
    }),
  );
}

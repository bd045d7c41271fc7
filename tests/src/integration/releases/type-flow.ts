// Finds the reasons why a value of one release's type does not fit the same type of another release.
//
// The compiler's own check cannot do this. It tells two copies of a class apart by their private
// members, lets a method's parameter become narrower, and blames every type that contains a changed
// one. This walk leaves primitives and third-party types to the compiler, and names only the cause.

import ts from "typescript";
import { isOurs, isPublicMember } from "./type-surface.js";

/** A program `reads` values that today's code makes, and `writes` values that today's code takes. */
export type Direction = "reads" | "writes";

export interface Mismatch {
  /** The nearest named type, and the steps from it, such as `DelayedJob.jobId`. */
  readonly place: string;
  readonly direction: Direction;
  readonly problem: string;
  /** The type has gained a member, a state, or a variant that is an object. */
  readonly isGrowth: boolean;
}

type At = Pick<Mismatch, "place" | "direction">;

/** A generic type can expand without end, so the walk enters one declaration only this often. */
const NESTING_MAX = 2;

const below = (at: At, step: string): At => ({ ...at, place: at.place + step });
const variantsOf = (type: ts.Type): ts.Type[] => (type.isUnion() ? type.types : [type]);
const partsOf = (type: ts.Type): ts.Type[] => (type.isIntersection() ? type.types : [type]);
const hasFlag = (type: ts.Type, flags: ts.TypeFlags): boolean => (type.flags & flags) !== 0;
const isObject = (type: ts.Type): boolean =>
  partsOf(type).every((part) => hasFlag(part, ts.TypeFlags.Object));
/** Such a type has no structure until a program gives it arguments. */
const isOpaque = (type: ts.Type): boolean =>
  partsOf(type).some((part) =>
    hasFlag(
      part,
      ts.TypeFlags.InstantiableNonPrimitive | ts.TypeFlags.Index | ts.TypeFlags.UniqueESSymbol,
    ),
  );
const isClass = ({ symbol }: ts.Type): boolean => (symbol?.flags & ts.SymbolFlags.Class) !== 0;
/** The compiler numbers symbol keys: `__@asyncIterator@17`. */
const keyOf = ({ name }: ts.Symbol): string => name.replace(/^__@(\w+)@\d+$/, "[$1]");

function nameOf({ aliasSymbol, symbol }: ts.Type): string | undefined {
  return [aliasSymbol, symbol].find(
    (each) =>
      each !== undefined &&
      each.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias) &&
      each.declarations?.some(isOurs),
  )?.name;
}

function hasRequiredOf(type: ts.Type, other: ts.Type): boolean {
  const keys = new Set(type.getProperties().map(keyOf));
  return other
    .getProperties()
    .every((member) => member.flags & ts.SymbolFlags.Optional || keys.has(keyOf(member)));
}

/** Returns those of the `others` that share the most members with the type. */
function mostAlike(type: ts.Type, others: readonly ts.Type[]): ts.Type[] {
  const counts = others.map(
    (other) => other.getProperties().filter(({ name }) => type.getProperty(name)).length,
  );
  const most = Math.max(...counts);
  return others.filter((_, index) => counts[index] === most);
}

/** Returns the mismatches of the choice that has the fewest; undefined if there is no choice. */
function fewest<T>(
  choices: readonly T[],
  compare: (choice: T) => Mismatch[],
): Mismatch[] | undefined {
  let best: Mismatch[] | undefined;
  for (const choice of choices) {
    const found = compare(choice);
    if (found.length === 0) {
      return found;
    }
    best = best !== undefined && best.length <= found.length ? best : found;
  }
  return best;
}

export class TypeFlow {
  readonly #checker: ts.TypeChecker;
  readonly #known = new Map<ts.Type, Map<ts.Type, Mismatch[]>>();
  readonly #entered: ts.Symbol[] = [];

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  /** Returns what keeps a value of the type `from` out of a variable of the type `to`. */
  mismatches(from: ts.Type, to: ts.Type, outer: At): Mismatch[] {
    if (from === to || hasFlag(to, ts.TypeFlags.Any | ts.TypeFlags.Unknown)) {
      return [];
    }
    const released = outer.direction === "reads" ? to : from;
    const at = { ...outer, place: nameOf(released) ?? outer.place };
    return variantsOf(from).flatMap((variant) => this.#ofVariant(variant, to, at));
  }

  #ofVariant(from: ts.Type, to: ts.Type, at: At): Mismatch[] {
    const targets = variantsOf(to);
    // The compiler infers a call's type parameter from whatever the program passes.
    const isInferred =
      at.direction === "writes" && to.isTypeParameter() && hasFlag(from, ts.TypeFlags.Unknown);
    if (targets.includes(from) || isInferred || (isOpaque(from) && targets.some(isOpaque))) {
      return [];
    }
    if (from.isIntersection() && isOpaque(from)) {
      return fewest(from.types, (part) => this.#ofVariant(part, to, at)) ?? [];
    }
    const candidates = isObject(from) ? this.#candidates(from, targets.filter(isObject), at) : [];
    const nearest = fewest(candidates, (target) => this.#ofObjects(from, target, at));
    if (nearest !== undefined || this.#checker.isTypeAssignableTo(from, to)) {
      return nearest ?? [];
    }
    const text = this.#checker.typeToString(from);
    // Each release has its own copy of a primitive's brand.
    if (
      from.isIntersection() &&
      !isObject(from) &&
      targets.some((target) => this.#checker.typeToString(target) === text)
    ) {
      return [];
    }
    if (at.direction === "writes") {
      return [{ ...at, problem: `does not take ${text}`, isGrowth: false }];
    }
    const isState = from.isLiteral() && targets.some((target) => target.isLiteral());
    const isGrowth = isState || (isObject(from) && targets.some(isObject));
    return [{ ...at, problem: `may be ${text}`, isGrowth }];
  }

  /** Returns the variants of a union that an object may be meant for. */
  #candidates(from: ts.Type, targets: readonly ts.Type[], { direction }: At): ts.Type[] {
    const alike = targets.filter((to) => !this.#isForeign(to) || this.#isSameContainer(from, to));
    if (targets.length === 1) {
      return alike;
    }
    const name = nameOf(from);
    const namesakes = alike.filter((to) => name !== undefined && nameOf(to) === name);
    const isRelated = (to: ts.Type): boolean =>
      this.#hasTagsOf(from, to) &&
      (hasRequiredOf(from, to) || (direction === "writes" && hasRequiredOf(to, from)));
    return namesakes.length > 0 ? namesakes : mostAlike(from, alike.filter(isRelated));
  }

  #isForeign(type: ts.Type): boolean {
    const isNamed = (type.symbol?.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
    return this.#checker.isTupleType(type) || (isNamed && !type.symbol.declarations?.some(isOurs));
  }

  #isSameContainer(from: ts.Type, to: ts.Type): boolean {
    const { target } = to as ts.TypeReference;
    const isList = to.symbol?.name === "ReadonlyArray" && this.#checker.isArrayType(from);
    const areTuples =
      [from, to].every((type) => this.#checker.isTupleType(type)) &&
      this.#argumentsOf(from).length <= this.#argumentsOf(to).length &&
      (from as ts.TupleTypeReference).target.minLength >= (target as ts.TupleType).minLength;
    return (
      isList || areTuples || (target !== undefined && target === (from as ts.TypeReference).target)
    );
  }

  /** Returns whether no member such as `kind: "done"` tells the two objects apart. */
  #hasTagsOf(from: ts.Type, to: ts.Type): boolean {
    return to.getProperties().every((member) => {
      const tag = this.#checker.getTypeOfSymbol(member);
      const own = from.getProperty(member.name);
      return (
        !hasFlag(tag, ts.TypeFlags.Literal) ||
        (own !== undefined &&
          this.#checker.isTypeAssignableTo(this.#checker.getTypeOfSymbol(own), tag))
      );
    });
  }

  #argumentsOf(type: ts.Type): readonly ts.Type[] {
    const reference = type as ts.TypeReference;
    const count = reference.target?.typeParameters?.length ?? 0;
    return count === 0 ? [] : this.#checker.getTypeArguments(reference).slice(0, count);
  }

  #ofObjects(from: ts.Type, to: ts.Type, outer: At): Mismatch[] {
    // Only today's code makes instances of a class, and `ofMembers` is called for the class itself.
    const isInstance =
      isClass(to) && to.getProperty("prototype") === undefined && nameOf(from) === nameOf(to);
    if (isInstance || this.#isForeign(to)) {
      const wanted = this.#argumentsOf(to);
      return this.#argumentsOf(from).flatMap((type, index) =>
        this.mismatches(type, wanted[index] ?? type, outer),
      );
    }
    const known = this.#known.get(from) ?? new Map<ts.Type, Mismatch[]>();
    this.#known.set(from, known);
    const isEndless =
      to.symbol?.declarations?.some(isOurs) === true &&
      this.#entered.filter((symbol) => symbol === to.symbol).length >= NESTING_MAX;
    if (!known.has(to) && !isEndless) {
      const place = nameOf(outer.direction === "reads" ? to : from) ?? outer.place;
      // A type that contains itself fits unless something else in it does not.
      known.set(to, []);
      this.#entered.push(to.symbol);
      known.set(to, [...new Set(this.ofMembers(from, to, { ...outer, place }))]);
      this.#entered.pop();
    }
    return known.get(to) ?? [];
  }

  /** Compares the properties, the index signatures and the call signatures of two objects. */
  ofMembers(from: ts.Type, to: ts.Type, at: At): Mismatch[] {
    const checker = this.#checker;
    const members = new Map(from.getProperties().map((member) => [keyOf(member), member]));
    const ofProperty = (wanted: ts.Symbol): Mismatch[] => {
      const given = members.get(keyOf(wanted));
      const here = below(at, `.${keyOf(wanted)}`);
      if (given !== undefined) {
        return this.mismatches(
          checker.getTypeOfSymbol(given),
          checker.getTypeOfSymbol(wanted),
          here,
        );
      }
      const isGrowth = at.direction === "writes";
      const problem = isGrowth ? "is new and required" : "may be missing";
      return wanted.flags & ts.SymbolFlags.Optional ? [] : [{ ...here, problem, isGrowth }];
    };
    const [givenValues, wantedValues] = [from.getStringIndexType(), to.getStringIndexType()];
    return [
      ...to.getProperties().filter(isPublicMember).flatMap(ofProperty),
      ...(givenValues && wantedValues
        ? this.mismatches(givenValues, wantedValues, below(at, "[]"))
        : []),
      ...this.#ofOverloads(from.getCallSignatures(), to.getCallSignatures(), at),
      ...this.#ofOverloads(from.getConstructSignatures(), to.getConstructSignatures(), at),
    ];
  }

  #ofOverloads(
    given: readonly ts.Signature[],
    wanted: readonly ts.Signature[],
    at: At,
  ): Mismatch[] {
    return wanted
      .filter((to) => !to.getJsDocTags().some(({ name }) => name === "internal"))
      .flatMap(
        (to) =>
          fewest(given, (from) => this.#ofCall(from, to, at)) ?? [
            { ...at, problem: "is a function in only one release", isGrowth: false },
          ],
      );
  }

  #ofCall(from: ts.Signature, to: ts.Signature, at: At): Mismatch[] {
    const direction = at.direction === "reads" ? "writes" : "reads";
    // The compiler accepts a program's own method although its parameter is narrower than declared.
    const isOwnMethod =
      at.direction === "writes" && to.declaration?.kind === ts.SyntaxKind.MethodSignature;
    const ofParameters = from.parameters.flatMap(({ valueDeclaration }, index): Mismatch[] => {
      const here: At = { place: `${at.place}(${index})`, direction };
      if (index < to.parameters.length) {
        const [passed, taken] = [
          to.getTypeParameterAtPosition(index),
          from.getTypeParameterAtPosition(index),
        ];
        const found = this.mismatches(passed, taken, here);
        const isWider =
          isOwnMethod &&
          found.length > 0 &&
          this.mismatches(taken, passed, { ...here, direction: "writes" }).length === 0;
        return isWider ? [] : found;
      }
      const { dotDotDotToken, questionToken } = (valueDeclaration ??
        {}) as Partial<ts.ParameterDeclaration>;
      return dotDotDotToken || questionToken
        ? []
        : [{ ...here, problem: "is required, but not passed", isGrowth: false }];
    });
    const result = to.getReturnType();
    return hasFlag(result, ts.TypeFlags.Void)
      ? ofParameters
      : [...ofParameters, ...this.mismatches(from.getReturnType(), result, below(at, "()"))];
  }
}

// Decides about the patterns of `patternProperties` by their literal start. A pattern is never
// run, because it may take exponential time.

export interface NamePattern {
  /** Every match begins with this text. */
  readonly literal: string;
  readonly isAnchored: boolean;
  /** The part after the literal: nothing of importance, the end of the name, or more conditions. */
  readonly rest: "anything" | "end" | "unknown";
}

const LITERAL = /^(?:[^\\^$.|?*+()[\]{}\ud800-\udfff]|\\[^\w\s])*/;
/** Bounds the work for one name. A shorter literal only decides fewer cases. */
const LITERAL_LENGTH_MAX = 100;

export function readPattern(source: string): NamePattern {
  const isAnchored = source.startsWith("^");
  const body = source.slice(Number(isAnchored));
  const [start = ""] = LITERAL.exec(body.slice(0, LITERAL_LENGTH_MAX)) ?? [];
  const tail = body.slice(start.length);
  const literal = start.replace(/\\(.)/g, "$1");
  if (tail === "" || tail === ".*" || tail === "$") {
    return { literal, isAnchored, rest: tail === "$" ? "end" : "anything" };
  }
  // An alternative may begin with other text, and a quantifier may drop the last character.
  const certain = tail.includes("|") ? "" : literal.slice(0, /^[?*{]/.test(tail) ? -1 : undefined);
  return { literal: certain, isAnchored, rest: "unknown" };
}

/** Returns undefined if the literal does not decide. */
export function matches(
  { isAnchored, literal, rest }: NamePattern,
  name: string,
): boolean | undefined {
  if (rest === "end") {
    return isAnchored ? name === literal : name.endsWith(literal);
  }
  const hasLiteral = isAnchored ? name.startsWith(literal) : name.includes(literal);
  return hasLiteral && rest === "unknown" ? undefined : hasLiteral;
}

/** Returns true only if no name matches both patterns. */
export const areDisjoint = (one: NamePattern, other: NamePattern): boolean =>
  one.isAnchored &&
  other.isAnchored &&
  !one.literal.startsWith(other.literal) &&
  !other.literal.startsWith(one.literal);

// Reads JSON without rounding an integer. Every reader of keys and values parses here.

/** Escapes, quotes and numbers. A pattern for whole strings would need stack for each escape. */
const tokens = /\\.|"|-?\d[\d.eE+-]*/g;

/** Looks at about every sixteenth character, so that ordinary JSON pays next to nothing. */
function hasSixteenDigits(text: string): boolean {
  for (let end = 15; end < text.length;) {
    let at = end;
    while ((text.charCodeAt(at) ^ 48) < 10) {
      if (end - at-- === 15) {
        return true;
      }
    }
    end = at + 16;
  }
  return false;
}

/** Returns a number if that prints as these digits, so every number returns as it was written. */
export function exactInteger(digits: string): number | bigint {
  const number = Number(digits);
  return String(number) === digits ? number : BigInt(digits);
}

/**
 * Parses JSON. `integerOf` converts each integer beyond 2^53, in an order that depends only on the text.
 * @throws SyntaxError
 */
export function parseJson(
  text: string,
  integerOf: (digits: string) => unknown = exactInteger,
): unknown {
  const plain: unknown = JSON.parse(text);
  if (!hasSixteenDigits(text)) {
    return plain;
  }
  let isInString = false;
  const quoted = text.replace(tokens, (token) => {
    isInString = isInString !== (token === '"');
    const digits = isInString ? undefined : /^(-?\d{16,})(?:\.0+)?$/.exec(token)?.[1];
    return digits === undefined || Number.isSafeInteger(Number(digits)) ? token : `"${digits}"`;
  });
  // A large integer is a number in one tree and a string in the other, which no content can imitate.
  const merge = (value: unknown, twin: unknown): unknown => {
    if (typeof value !== "object" || value === null) {
      return typeof value === typeof twin ? value : integerOf(twin as string);
    }
    const members = value as Record<string, unknown>;
    for (const name of Object.keys(members)) {
      members[name] = merge(members[name], (twin as typeof members)[name]);
    }
    return members;
  };
  return quoted === text ? plain : merge(plain, JSON.parse(quoted));
}

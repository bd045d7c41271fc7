// Reads JSON without rounding an integer. Every reader of keys and values parses here.

/** Escapes, quotes and numbers. A pattern for whole strings would need stack for each escape. */
const tokens = /\\.|"|-?\d[\d.eE+-]*/g;

const NUMBER = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/;
const POINT = 46;

const isInMantissa = (code: number): boolean => (code ^ 48) < 10 || code === POINT;

/**
 * Whether the text has sixteen digits in a row, or a long number with an exponent. Looks at about every
 * sixteenth character, so that ordinary JSON pays next to nothing.
 */
function mayHaveLargeInteger(text: string): boolean {
  for (let end = 15; end < text.length;) {
    let at = end;
    while (end - at < 16 && isInMantissa(text.charCodeAt(at))) {
      at--;
    }
    if (end - at === 16) {
      let digits = 0;
      while (digits < 16 && ++at < text.length && isInMantissa(text.charCodeAt(at))) {
        digits = text.charCodeAt(at) === POINT ? 0 : digits + 1;
      }
      if (digits === 16 || text[at] === "e" || text[at] === "E") {
        return true;
      }
    }
    end = at + 16;
  }
  return false;
}

/**
 * Returns the digits of a JSON number that is an integer beyond 2^53.
 * @param zerosMax the most zeros that its exponent may add. Programs print floats in that way.
 */
export function largeIntegerOf(token: string, zerosMax = 0): string | undefined {
  const isLarge = Math.abs(Number(token)) > Number.MAX_SAFE_INTEGER;
  const [, sign, whole, fraction = "", exponent = 0] = (isLarge && NUMBER.exec(token)) || [];
  if (whole === undefined) {
    return undefined;
  }
  const [digits, length] = [whole + fraction, whole.length + Number(exponent)];
  return length > digits.length + zerosMax || /[1-9]/.test(digits.slice(length))
    ? undefined
    : sign + digits.slice(0, length).padEnd(length, "0").replace(/^0+/, "");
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
  if (!mayHaveLargeInteger(text)) {
    return plain;
  }
  let isInString = false;
  const quoted = text.replace(tokens, (token) => {
    isInString = isInString !== (token === '"');
    const digits = isInString || token.length < 16 ? undefined : largeIntegerOf(token);
    return digits === undefined ? token : `"${digits}"`;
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

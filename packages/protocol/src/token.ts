// Tokens that a cluster issues: `mrt_ID_SECRET`, which needs no quotes anywhere and is found by
// those who search for secrets in code. `mrt_ID` is the token's name. No user has such a name: an
// underscore is none of their characters.

const ID_DIGITS = 16;
const SECRET_DIGITS = 48;
const PREFIX = "mrt_";
const whole = new RegExp(`^(${PREFIX}[0-9a-f]{${ID_DIGITS}})_([0-9a-f]{${SECRET_DIGITS}})$`);
const idAlone = new RegExp(`^${PREFIX}[0-9a-f]{${ID_DIGITS}}$`);

/** Random bytes that a new token takes. */
export const TOKEN_BYTES = (ID_DIGITS + SECRET_DIGITS) / 2;

export interface TokenParts {
  /** May be shown to everybody. */
  readonly tokenId: string;
  readonly secret: string;
}

export const isTokenId = (name: string): boolean => idAlone.test(name);

/** Undefined: this is no token of a cluster. */
export function parseToken(text: string): TokenParts | undefined {
  const [, tokenId, secret] = whole.exec(text) ?? [];
  return tokenId === undefined || secret === undefined ? undefined : { tokenId, secret };
}

/** @param random `TOKEN_BYTES` bytes */
export function tokenFrom(random: Uint8Array): TokenParts & { readonly token: string } {
  const digits = Array.from(random, (byte) => byte.toString(16).padStart(2, "0")).join("");
  const tokenId = PREFIX + digits.slice(0, ID_DIGITS);
  const secret = digits.slice(ID_DIGITS);
  return { tokenId, secret, token: `${tokenId}_${secret}` };
}

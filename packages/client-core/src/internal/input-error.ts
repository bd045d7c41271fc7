/** Input from a user that cannot be read. The message names the cause and the fix. */
export class InputError extends Error {
  override readonly name = "InputError";
  /** `ambiguous`: it has two readings. `impossible`: it is well-formed, but names nothing. */
  readonly reason: "malformed" | "ambiguous" | "impossible";

  constructor(reason: InputError["reason"], message: string) {
    super(message);
    this.reason = reason;
  }
}

const QUOTED_LENGTH_MAX = 60;

/** Quotes a user's text for a message, on one line and shortened. */
export function quoteInput(text: string): string {
  const isLong = text.length > QUOTED_LENGTH_MAX;
  return JSON.stringify(isLong ? `${text.slice(0, QUOTED_LENGTH_MAX)}...` : text);
}

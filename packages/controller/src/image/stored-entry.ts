// Most rows of the metadata's tables are JSON text. Their schemas check the structure only: limits
// belong to requests, and a stored entry must stay readable.

import { ProtocolError, reasonOf, type Schema, text } from "@millrace/protocol";

export const anyText: Schema<string> = text(0x7fffffff);

/**
 * A value of an enumeration that a newer release may extend. An unknown value matches no request,
 * so it must not make the entry unreadable.
 */
export const openEnum = <T extends string>(): Schema<T> => anyText as Schema<T>;

/**
 * @param entry names the entry in the error, which never quotes the stored text
 * @throws ProtocolError `CORRUPT_MESSAGE`
 */
export function parseEntry<T>(schema: Schema<T>, stored: string, entry: string): T {
  try {
    return schema.fromWire(JSON.parse(stored), "");
  } catch (error) {
    const reason = error instanceof SyntaxError ? "expected JSON" : reasonOf(error);
    throw new ProtocolError("CORRUPT_MESSAGE", `cannot read ${entry} in the metadata: ${reason}`);
  }
}

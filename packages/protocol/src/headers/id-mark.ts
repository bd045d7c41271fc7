// The mark that the SDK and HTTP store beside a record id (ADR 33). A Kafka client that sends a
// marked id has passed on another record's headers. The mark also names the rule for duplicates.
//
// Its text is a hash of the id, which ties it to that id, and a suffix for the rule.

export type IdMark =
  /** The topic stores the id once. */
  | { readonly rule: "once" }
  /** The topic stores the id once for each HTTP request or outbox row, which the digest identifies. */
  | { readonly rule: "request"; readonly digest: string }
  /** The record replaces a waiting one, and the topic always stores it. */
  | { readonly rule: "replace" };

const REQUEST_SUFFIX = ":";
const REPLACE_SUFFIX = "!";

/** Returns 30 bits of FNV-1a over the UTF-16 code units, in base 36. */
function hashOf(id: string): string {
  let hash = 0x811c9dc5 | 0;
  for (let at = 0; at < id.length; at++) {
    hash = Math.imul(hash ^ id.charCodeAt(at), 0x01000193);
  }
  return (hash >>> 2).toString(36);
}

export function formatIdMark(id: string, mark: IdMark): string {
  switch (mark.rule) {
    case "once":
      return hashOf(id);
    case "request":
      return hashOf(id) + REQUEST_SUFFIX + mark.digest;
    case "replace":
      return hashOf(id) + REPLACE_SUFFIX;
  }
}

/** Returns undefined for a text that is no mark of this id. */
export function parseIdMark(id: string, text: string): IdMark | undefined {
  const hash = hashOf(id);
  if (text === hash) {
    return { rule: "once" };
  }
  if (text === hash + REPLACE_SUFFIX) {
    return { rule: "replace" };
  }
  const prefix = hash + REQUEST_SUFFIX;
  return text.startsWith(prefix)
    ? { rule: "request", digest: text.slice(prefix.length) }
    : undefined;
}

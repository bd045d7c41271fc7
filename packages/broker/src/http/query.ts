// Decodes the parts of a URL.

import { MillraceError } from "@millrace/protocol";

export function splitAt(text: string, separator: string): [before: string, after: string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + 1)];
}

/** Returns the values of a pattern's `:name` segments, without that of its rest. */
export const namedIn = (
  pattern: string,
  params: Readonly<Record<string, string>>,
): Record<string, string> =>
  Object.fromEntries(Object.entries(params).filter(([name]) => pattern.includes(`/:${name}`)));

export const decodeParams = (params: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(params).map(([name, value]) => [name, percentDecode(value)]));

/** Returns the decoded names and values in their order, also those of a repeated name. */
export function queryPairs(query: string): [name: string, value: string][] {
  const pairs = query.replaceAll("+", " ").split("&").filter(Boolean);
  return pairs.map((pair) => {
    const [name, value] = splitAt(pair, "=");
    return [percentDecode(name), percentDecode(value)];
  });
}

export const parseQuery = (query: string): Map<string, string> => new Map(queryPairs(query));

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new MillraceError(
      "INVALID_REQUEST",
      `the URL part ${JSON.stringify(text)} is not percent-encoded UTF-8: write a literal % as %25`,
    );
  }
}

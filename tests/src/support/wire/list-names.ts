// The names in the entries of a long list.

/** The ACLs of `enforceAcls` deny every name with this prefix. A topic has this name itself. */
export const FORBIDDEN = "forbidden";

/**
 * - `allowed`: every entry names one existing topic, and another of its partitions.
 * - `forbidden`: every entry has another forbidden name, or the id of the forbidden topic.
 * - `unknown`: the first entry names the existing topic, and each other one a name that is not in use.
 */
export const kinds = ["allowed", "forbidden", "unknown"] as const;
export type Kind = (typeof kinds)[number];

export interface Forbidden {
  readonly topicId: string;
}

export interface Names {
  /** The name outside any list. It is allowed, so that the request gets as far as its list. */
  readonly outside: string;
  name(entry: number): string;
  topicId(entry: number): string;
}

/** The names are equally long, so that a short list tells how large a long one is. */
const digits = (entry: number, length = 6): string => String(entry).padStart(length, "0");

export function namesOf(
  kind: Kind,
  { topic, topicId }: { readonly topic: string; readonly topicId: string },
  forbidden: Forbidden,
): Names {
  const isKnown = (entry: number): boolean => kind === "allowed" || entry === 0;
  if (kind === "forbidden") {
    const name = (entry: number): string => FORBIDDEN + digits(entry);
    return { outside: topic, name, topicId: () => forbidden.topicId };
  }
  return {
    outside: topic,
    name: (entry) => (isKnown(entry) ? topic : `x${digits(entry)}`),
    topicId: (entry) => (isKnown(entry) ? topicId : `00000000-0000-4000-8000-${digits(entry, 12)}`),
  };
}

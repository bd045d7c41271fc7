// The conditional headers of a request to a key, whose version is its entity tag (RFC 9110, section 13).

import { droppedGuarantee, quoteInput } from "@millrace/client-core";
import {
  ANY_VERSION,
  expectationProblem,
  murmur2,
  NO_VERSION,
  type RecordHeader,
  versionProblem,
} from "@millrace/protocol";
import type { RouteRequest } from "../../../http/route.js";
import { invalid } from "../parameters.js";

/** The tag that matches every key with records. */
export const WILDCARD = "*";

/**
 * A proxy that compresses a response marks its tag as weak, or adds the coding to it. A shell user
 * may omit the quotes.
 */
export const versionOfTag = (tag: string): string =>
  tag
    .trim()
    .replace(/^(?:W\/)?"(.*)"$/, "$1")
    .replace(/-(?:br|deflate|gzip|zstd)$/, "");

/** Ignores the empty members of a list. A header without any other member stays malformed. */
export function versionsIn(header: string | undefined): string[] {
  const members = header?.split(",") ?? [];
  const tags = members.filter((member) => member.trim() !== "");
  return (tags.length > 0 ? tags : members).map(versionOfTag);
}

export const matches = (versions: readonly string[], version: string): boolean =>
  versions.includes(version) || (versions.includes(WILDCARD) && version !== NO_VERSION);

/**
 * Refuses a key's version on a plain send, which would be stored whatever the key has. Other entity
 * tags may be meant for another server, and a header that the sender stores is data.
 */
export function refuseVersions({ http }: RouteRequest, stored: readonly RecordHeader[]): void {
  const sent = (name: string): string | undefined =>
    stored.some(({ key }) => key === name) ? undefined : http.headers[name];
  const hasVersion =
    sent("if-none-match") === WILDCARD ||
    versionsIn(sent("if-match")).some((expect) => droppedGuarantee({ expect }) !== undefined);
  if (hasVersion) {
    throw invalid(
      "this route cannot check a key's version, so nothing is stored: send If-Match or If-None-Match to /v1/topics/TOPIC/keys/KEY",
    );
  }
}

/** Returns the versions at which an append is allowed; none if the request has no precondition. */
export function allowedVersions({ http }: RouteRequest, key: Uint8Array): string[] {
  const { "if-match": match, "if-none-match": noneMatch } = http.headers;
  if (noneMatch !== undefined) {
    if (noneMatch !== WILDCARD || match !== undefined) {
      throw invalid(
        "an append takes either If-Match with a version, or If-None-Match: * for a new key",
      );
    }
    return [NO_VERSION];
  }
  if (match === WILDCARD) {
    return [WILDCARD];
  }
  const versions = versionsIn(match);
  const problemOf = versions.length === 1 ? expectationProblem : versionProblem;
  for (const version of versions) {
    const problem = problemOf(version, key);
    if (problem !== undefined) {
      throw invalid(`If-Match ${quoteInput(version)}: ${problem}`);
    }
  }
  return versions;
}

/**
 * Resolves to the one expectation that a leader takes. An append that cannot match goes there too,
 * because it may repeat a stored one.
 */
export async function expectationFor(
  allowed: readonly string[],
  key: Uint8Array,
  readVersion: () => Promise<string>,
): Promise<string> {
  const [first = NO_VERSION] = allowed;
  if (first === WILDCARD) {
    // No other append can take a key's records away, so concurrent ones need not conflict.
    return (await readVersion()) === NO_VERSION ? versionOfNoRecord(key) : ANY_VERSION;
  }
  const present = allowed.length === 1 ? first : await readVersion();
  return allowed.includes(present) ? present : first;
}

/** Real versions have no leading zeros. */
const versionOfNoRecord = (key: Uint8Array): string =>
  `0.${(murmur2(key) >>> 0).toString(36)}.00.00`;

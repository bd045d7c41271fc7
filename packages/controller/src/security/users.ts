// The cluster's users: what is kept of their passwords. They are entries of the cluster's own
// configuration, so records, snapshots and followers need to know nothing of them. No request shows
// that configuration.

import { integer, map, type Schema, sparse } from "@millrace/protocol";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { anyText, parseEntry } from "./stored-entry.js";

/**
 * The verifier that checks a password without revealing it (RFC 5802, section 3). All in base64.
 */
export interface PasswordVerifier {
  readonly salt: string;
  readonly iterations: number;
  readonly storedKey: string;
  readonly serverKey: string;
  /**
   * The credential for SCRAM-SHA-512. The fields above are for SCRAM-SHA-256; their keys are empty
   * when the user has only this one.
   */
  readonly sha512?: Omit<PasswordVerifier, "sha512"> | undefined;
}

const keys = { salt: anyText, iterations: integer(), storedKey: anyText, serverKey: anyText };

export const verifierSchema: Schema<PasswordVerifier> = map({
  ...keys,
  sha512: sparse<PasswordVerifier["sha512"]>(map(keys), undefined),
});

const RESOURCE = { resourceType: "cluster", resourceName: "security" } as const;
const USER_PREFIX = "user:";
const SECRET_KEY = "secret";

const entriesOf = (image: MetadataImage): ReadonlyMap<string, string> | undefined =>
  image.configs.get(configResourceKey(RESOURCE.resourceType, RESOURCE.resourceName));

/** Names that need no quotes anywhere: in SCRAM, in ACLs, in a shell. */
export const isUserName = (name: string): boolean =>
  /^[A-Za-z0-9][A-Za-z0-9._@+-]{0,99}$/.test(name);

/** In alphabetical order. */
export function userNames(image: MetadataImage): readonly string[] {
  const keys = [...(entriesOf(image)?.keys() ?? [])];
  return keys
    .filter((key) => key.startsWith(USER_PREFIX))
    .map((key) => key.slice(USER_PREFIX.length))
    .sort();
}

/**
 * Returns a user's verifier as a string that changes with the password; undefined for an unknown
 * user.
 */
export const storedVerifier = (image: MetadataImage, name: string): string | undefined =>
  entriesOf(image)?.get(USER_PREFIX + name);

export const parseVerifier = (text: string): PasswordVerifier =>
  parseEntry(verifierSchema, text, "a user's password verifier");

/**
 * Known to the nodes alone: what is made up of users that do not exist depends on it. Undefined
 * before the first user.
 */
export const securitySecret = (image: MetadataImage): string | undefined =>
  entriesOf(image)?.get(SECRET_KEY);

const entry = (key: string, value: string | null): MetadataRecord => ({
  kind: "config",
  body: { ...RESOURCE, key, value },
});

/** `verifier` null: the user goes. */
export function userRecord(name: string, verifier: PasswordVerifier | null): MetadataRecord {
  return entry(USER_PREFIX + name, verifier && JSON.stringify(verifier));
}

/** Whether a login may not hold any more because of it: a user has another password or is gone. */
export const changesUser = ({ kind, body }: MetadataRecord): boolean =>
  kind === "config" &&
  body.resourceName === RESOURCE.resourceName &&
  body.key.startsWith(USER_PREFIX);

export const secretRecord = (secret: string): MetadataRecord => entry(SECRET_KEY, secret);

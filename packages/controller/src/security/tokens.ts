// Tokens that act for a user until they end: what is kept of them. Each is an entry of its own in
// the cluster's configuration, so that many may come and go. No request shows that configuration.

import {
  array,
  integer,
  isTokenId,
  map,
  nullable,
  type Schema,
  type TokenRight,
} from "@millrace/protocol";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { anyText, openEnum, parseEntry } from "./stored-entry.js";
import { type PasswordVerifier, verifierSchema } from "./users.js";

export interface Token {
  readonly tokenId: string;
  /** The user that it acts for. */
  readonly owner: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  readonly verifier: PasswordVerifier;
  /** The most that it may do; null: all that its owner may. */
  readonly rights: readonly TokenRight[] | null;
}

const rightSchema: Schema<TokenRight> = map({
  operation: openEnum<TokenRight["operation"]>(),
  resourceType: openEnum<TokenRight["resourceType"]>(),
  patternType: openEnum<TokenRight["patternType"]>(),
  name: anyText,
  keyPrefix: nullable(anyText),
});

const tokenSchema: Schema<Token> = map({
  tokenId: anyText,
  owner: anyText,
  createdAtMs: integer(),
  expiresAtMs: integer(),
  verifier: verifierSchema,
  rights: nullable(array(rightSchema)),
});

const RESOURCE_TYPE = "cluster";
const NAME_PREFIX = "token:";
const KEY_PREFIX = configResourceKey(RESOURCE_TYPE, NAME_PREFIX);
const KEY = "token";

type Entries = ReadonlyMap<string, string>;
/** Entries never change: a change replaces them. */
const parsed = new WeakMap<Entries, Token>();

function tokenIn(entries: Entries | undefined): Token | undefined {
  const text = entries?.get(KEY);
  if (entries === undefined || text === undefined) {
    return undefined;
  }
  const token = parsed.get(entries) ?? parseEntry(tokenSchema, text, "a token");
  parsed.set(entries, token);
  return token;
}

/** Also one that has ended. */
export const findToken = (image: MetadataImage, tokenId: string): Token | undefined =>
  isTokenId(tokenId) ? tokenIn(image.configs.get(KEY_PREFIX + tokenId)) : undefined;

/** All, also those that have ended. */
export function tokens(image: MetadataImage): Token[] {
  const all: Token[] = [];
  for (const [resource, entries] of image.configs) {
    const token = resource.startsWith(KEY_PREFIX) ? tokenIn(entries) : undefined;
    if (token !== undefined) {
      all.push(token);
    }
  }
  return all;
}

/** Whether a token is gone because of it. */
export const endsToken = ({ kind, body }: MetadataRecord): boolean =>
  kind === "config" && body.value === null && body.resourceName.startsWith(NAME_PREFIX);

/** `token` null: it goes. */
export const tokenRecord = (tokenId: string, token: Token | null): MetadataRecord => ({
  kind: "config",
  body: {
    resourceType: RESOURCE_TYPE,
    resourceName: NAME_PREFIX + tokenId,
    key: KEY,
    value: token && JSON.stringify(token),
  },
});

/** Returns the rights of the token that a record stores; none for another record. */
export const storedTokenRights = ({ kind, body }: MetadataRecord): readonly TokenRight[] =>
  kind === "config" &&
  body.value !== null &&
  body.resourceType === RESOURCE_TYPE &&
  body.resourceName.startsWith(NAME_PREFIX)
    ? (parseEntry(tokenSchema, body.value, "a token").rights ?? [])
    : [];

export const isTokenRecord = ({ kind, body }: MetadataRecord): boolean =>
  kind === "config" && body.resourceType === "cluster" && body.resourceName.startsWith(NAME_PREFIX);

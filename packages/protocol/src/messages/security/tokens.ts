// Tokens that act for a user until they end. Like passwords they never travel: who creates one makes it up, and the broker gets
// what it checks it by (RFC 5802).

import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  sparse,
  text,
  withOptional,
} from "../../schema.js";
import { safeInteger } from "../fields.js";
import { aclOperations, aclResourceType } from "./acls.js";
import { verifier } from "./users.js";

const tokenId = text(64);
const YEAR_MS = 366 * 86_400_000;

const RIGHTS_MAX = 100;

/** As an ACL that allows it. */
export const tokenRight = map({
  /**
   * "writeKeys": to write to a topic, but only records whose key begins with `keyPrefix`. "readKeys": to read such records by
   * their keys. They are operations of their own so that brokers which do not know them allow nothing.
   */
  operation: oneOf(...aclOperations, "writeKeys", "readKeys"),
  resourceType: aclResourceType,
  /** "prefixed": all whose name begins with `name`. */
  patternType: oneOf("literal", "prefixed"),
  name: text(249),
  /** Only for the operations "writeKeys" and "readKeys". */
  keyPrefix: sparse(nullable(text(249)), null),
});
type WireRight = Infer<typeof tokenRight>;
/** The most that a token may do to a resource; `keyPrefix`: only records whose keys begin so. */
export type TokenRight = Omit<WireRight, "keyPrefix"> & Partial<Pick<WireRight, "keyPrefix">>;

/** null: whatever its owner may do. An empty list: nothing. */
const rights = sparse(nullable(array(tokenRight, RIGHTS_MAX)), null);

export const createTokenRequest = /* @__PURE__ */ withOptional<"endsWithPassword">()(
  map({
    /** `mrt_` and 16 hexadecimal digits. */
    tokenId,
    /** The user that it acts for; null: who asks. */
    owner: nullable(text(249)),
    /** At least a second, at most a year. */
    lifetimeMs: integer(1_000, YEAR_MS),
    verifier,
    /** The most that it may do. It never may do what its owner may not. null: all that. */
    rights,
    /** A new password of its owner revokes it. */
    endsWithPassword: sparse(boolean, false),
  }),
);

export const createTokenResponse = /* @__PURE__ */ withOptional<"endsWithPassword">()(
  map({
    owner: text(249),
    /** When it ends, by the controller's clock. */
    expiresAtMs: safeInteger,
    /** Repeats the request's field. Only an SDK of 0.11.0 reads it. */
    endsWithPassword: sparse(boolean, false),
  }),
);

export const revokeTokenRequest = map({ tokenId });

export const revokeTokenResponse = map({});

export const LINK_LIFETIME_MS_DEFAULT = 3_600_000;
export const LINK_LIFETIME_MS_MAX = 604_800_000;
export const LINK_KEYS_MAX = 100;
/** The limit for all keys of a link together, because the link must fit into a URL. */
export const LINK_KEY_BYTES_MAX = 2_048;

export const createLinkRequest = map({
  topic: text(249),
  /** The exact keys that the link may read: at least one, with at most 2,048 bytes together. */
  keys: array(bytes(LINK_KEY_BYTES_MAX), LINK_KEYS_MAX),
  /** At least a second, at most a week. */
  lifetimeMs: integer(1_000, LINK_LIFETIME_MS_MAX),
});

export const createLinkResponse = map({
  link: text(4_096),
  /** By the broker's clock. A link ends with its token at the latest. */
  expiresAtMs: safeInteger,
});

export const describeTokensRequest = map({});

export const describeTokensResponse = map({
  /** Those that have not ended; the newest last. */
  tokens: array(
    map({
      tokenId,
      owner: text(249),
      createdAtMs: safeInteger,
      expiresAtMs: safeInteger,
      rights,
    }),
  ),
});

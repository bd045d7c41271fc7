// Creating and revoking tokens. A token itself never comes here, only what it is checked by.

import { isTokenId, type TokenRight } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import { findToken, type Token, tokenRecord, tokens } from "../../security/tokens.js";
import { type PasswordVerifier, storedVerifier } from "../../security/users.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";

/** Every node keeps all of them in memory. */
const TOKENS_MAX = 10_000;
/** Finding the expired tokens reads all. With more than this many, that happens only at its multiples, or for room. */
const SWEEP_STEP = 200;

export interface CreateTokenRequest {
  readonly tokenId: string;
  readonly owner: string;
  readonly lifetimeMs: number;
  readonly verifier: PasswordVerifier;
  readonly rights: Token["rights"];
  readonly endsWithPassword?: boolean;
}

/** Only the rights for keys have a prefix, and they need one. */
const isClear = ({ keyPrefix, operation, resourceType }: TokenRight): boolean =>
  operation === "writeKeys" || operation === "readKeys"
    ? resourceType === "topic" && Boolean(keyPrefix)
    : !keyPrefix;

export function createToken(
  image: MetadataImage,
  { lifetimeMs, ...request }: CreateTokenRequest,
  { nowMs }: CommandContext,
): CommandOutcome<Pick<Token, "owner" | "expiresAtMs">> {
  const { owner, tokenId, verifier } = request;
  const known = findToken(image, tokenId);
  if (known !== undefined) {
    // The same request once more, because its response was lost.
    return known.owner === owner && known.verifier.storedKey === verifier.storedKey
      ? { ok: true, records: [], response: { owner, expiresAtMs: known.expiresAtMs } }
      : refusal("DUPLICATE_RESOURCE", `there is a token ${tokenId} already`);
  }
  if (!isTokenId(tokenId)) {
    return refusal("INVALID_REQUEST", "a token's id is mrt_ and 16 hexadecimal digits");
  }
  const unclear = request.rights?.find((right) => !isClear(right));
  if (unclear !== undefined) {
    return refusal(
      "INVALID_REQUEST",
      `${unclear.operation} ${unclear.resourceType}: the operations readKeys and writeKeys need a topic and a keyPrefix, and no other operation takes a keyPrefix`,
    );
  }
  if (storedVerifier(image, owner) === undefined) {
    return refusal("RESOURCE_NOT_FOUND", `there is no user ${owner}`);
  }
  const { tokenCounts = new Map<string, number>() } = image;
  const storedCount = [...tokenCounts.values()].reduce((sum, count) => sum + count, 0);
  const storedOwnCount = tokenCounts.get(owner) ?? 0;
  const sweeps =
    storedCount < SWEEP_STEP ||
    storedCount % SWEEP_STEP === 0 ||
    storedOwnCount >= TOKENS_MAX - storedCount;
  const ended = sweeps ? tokens(image).filter(({ expiresAtMs }) => expiresAtMs <= nowMs) : [];
  const ownCount = storedOwnCount - ended.filter((one) => one.owner === owner).length;
  const freeCount = TOKENS_MAX - (storedCount - ended.length);
  // A single user can have half of all, and always leaves some to others.
  if (ownCount >= freeCount) {
    return refusal(
      "POLICY_VIOLATION",
      `${owner} has ${ownCount} tokens, and the cluster has room for ${freeCount} more; no user may have more than are left for others: revoke some, or let them end sooner`,
    );
  }
  const expiresAtMs = nowMs + lifetimeMs;
  const token = { ...request, createdAtMs: nowMs, expiresAtMs };
  return {
    ok: true,
    records: [...ended.map((old) => tokenRecord(old.tokenId, null)), tokenRecord(tokenId, token)],
    response: { owner, expiresAtMs },
    isDivisible: true,
  };
}

export function revokeToken(
  image: MetadataImage,
  { tokenId }: { readonly tokenId: string },
): CommandOutcome<object> {
  return findToken(image, tokenId) === undefined
    ? refusal("RESOURCE_NOT_FOUND", `there is no token ${tokenId}`)
    : { ok: true, records: [tokenRecord(tokenId, null)], response: {} };
}

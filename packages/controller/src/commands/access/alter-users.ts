// Creating and deleting users, and changing their passwords. The password itself never comes here.

import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  ANONYMOUS,
  aclRecord,
  aclText,
  administrators,
  areAclsEnforced,
  enforcementRecords,
  forgottenAcls,
} from "../../security/acls.js";
import { forgottenQuotas } from "../../security/quotas.js";
import { tokenRecord, tokens } from "../../security/tokens.js";
import {
  isUserName,
  type PasswordVerifier,
  secretRecord,
  securitySecret,
  storedVerifier,
  userNames,
  userRecord,
} from "../../security/users.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  success,
} from "../command.js";

/** Every node keeps all of them in memory. */
const USERS_MAX = 10_000;

const everythingText = aclText({
  principal: "",
  effect: "allow",
  operation: "all",
  resourceType: "everything",
  patternType: "literal",
  name: "",
});

export interface UserChange {
  readonly name: string;
  readonly change: "create" | "setPassword" | "delete";
  /** null for `delete`. */
  readonly verifier: PasswordVerifier | null;
  /** The stored text that the change builds on. The change is refused if that has changed. */
  readonly replaces?: string;
}

export interface AlterUsersRequest {
  readonly users: readonly UserChange[];
  /**
   * They are the cluster's first: they may do everything, and from now on ACLs count. Default
   * false.
   */
  readonly areFirst?: boolean;
}

export interface AlteredUser extends ItemResult {
  readonly name: string;
}

export function alterUsers(
  image: MetadataImage,
  { areFirst, users }: AlterUsersRequest,
  { randomUuid }: CommandContext,
): CommandOutcome<readonly AlteredUser[]> {
  const records: MetadataRecord[] = [];
  if (securitySecret(image) === undefined) {
    records.push(secretRecord(randomUuid() + randomUuid()));
  }
  const seen = new Set<string>();
  const room = USERS_MAX - userNames(image).length;
  const allTokens = tokens(image);
  const left = areAclsEnforced(image) ? new Set(administrators(image)) : undefined;
  const response = users.map((user): AlteredUser => {
    const { name, change, verifier } = user;
    const problem = seen.has(name)
      ? failure("INVALID_REQUEST", "the request names this user more than once")
      : (problemOf(image, user, room - seen.size) ?? lastAdministrator(left, user));
    seen.add(name);
    if (problem === undefined) {
      records.push(userRecord(name, change === "delete" ? null : verifier));
      // Also before a user is created: no token may act for a namesake of its owner.
      const ended = allTokens.filter(
        ({ endsWithPassword, owner }) =>
          owner === name && (change !== "setPassword" || endsWithPassword === true),
      );
      records.push(...ended.map(({ tokenId }) => tokenRecord(tokenId, null)));
      if (change === "delete") {
        records.push(...forgottenAcls(image, name), ...forgottenQuotas(image, name));
      } else if (areFirst === true) {
        records.push(
          aclRecord(name, randomUuid(), everythingText),
          ...enforcementRecords(image, true),
        );
      }
    }
    return { name, ...(problem ?? success) };
  });
  return { ok: true, records, response };
}

/** @param left who may do everything; without one the rules could not be changed any more */
function lastAdministrator(
  left: Set<string> | undefined,
  { change, name }: UserChange,
): ItemResult | undefined {
  if (change !== "delete" || left?.has(name) !== true) {
    return undefined;
  }
  if (left.size === 1) {
    return failure(
      "POLICY_VIOLATION",
      `${name} is the last superuser; add another first: millrace acls add NAME everything`,
    );
  }
  left.delete(name);
  return undefined;
}

function problemOf(
  image: MetadataImage,
  { change, name, replaces, verifier }: UserChange,
  room: number,
): ItemResult | undefined {
  const isKnown = storedVerifier(image, name) !== undefined;
  if (change !== "create" && !isKnown) {
    return failure("RESOURCE_NOT_FOUND", `there is no user ${name}`);
  }
  if (replaces !== undefined && replaces !== storedVerifier(image, name)) {
    return failure("INVALID_UPDATE_VERSION", `another request has just changed ${name}: try again`);
  }
  if (change !== "delete" && verifier === null) {
    return failure("INVALID_REQUEST", "a user needs a password");
  }
  if (change !== "create") {
    return undefined;
  }
  if (isKnown) {
    return failure("DUPLICATE_RESOURCE", `there is a user ${name} already`);
  }
  if (name === ANONYMOUS) {
    return failure("INVALID_REQUEST", `${ANONYMOUS} means clients that have not logged in`);
  }
  if (!isUserName(name)) {
    return failure(
      "INVALID_REQUEST",
      "a user's name has letters from a to z, digits and . _ @ + -, begins with a letter or digit, and has at most 100 characters",
    );
  }
  return room > 0
    ? undefined
    : failure("POLICY_VIOLATION", `a cluster has at most ${USERS_MAX} users`);
}

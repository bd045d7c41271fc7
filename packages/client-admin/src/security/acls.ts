// Access control lists (ACLs). Users without a rule may do nothing, once rules are enforced.

import {
  listOf,
  objectOf,
  oneOf,
  type Rule,
  readArgument,
  textOf,
  trueOrFalse,
} from "@millrace/client-core";
import type { AclOperation, AclResourceType, AclRule, RequestOf } from "@millrace/protocol";
import { callOptions, right } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions } from "../calls/call.js";
import { readCallOptions } from "../calls/call-options.js";

/** The ACLs of a cluster. */
export interface AclListing {
  /** Whether a client may do only what a rule allows. */
  readonly isEnforced: boolean;
  /** Logins are required, and no operator has called `enforce`. Only the rules that deny count. */
  readonly isUndecided: boolean;
  readonly rules: readonly AclRule[];
}

/** Something that a user may do, or may not. */
export interface AccessQuestion {
  /** null: the user who asks. */
  readonly principal: string | null;
  readonly operation: AclOperation;
  readonly resourceType: AclResourceType;
  /** "" for the cluster. */
  readonly name: string;
}

/** Whether a user may do something, and why. */
export interface AccessVerdict {
  readonly principal: string;
  readonly isAllowed: boolean;
  /** A sentence for people. */
  readonly reason: string;
}

const principal = textOf("a user's name");

const rules = listOf(objectOf<AclRule>({ principal, effect: oneOf("allow", "deny"), ...right }));
const principalOrNull: Rule<string | null> = (value, argument) =>
  value === null ? null : principal(value, argument);
const question: Rule<AccessQuestion> = objectOf({
  principal: principalOrNull,
  operation: right.operation,
  resourceType: right.resourceType,
  name: right.name,
});

/** Manages ACLs. They are Kafka's, without host restrictions. */
export class AclAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /** Lists all ACLs, sorted by user. */
  async list(options: CallOptions = {}): Promise<AclListing> {
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    const listing = await askAny(context, "describeAcls", {}, given);
    return { ...listing, isUndecided: listing.isUndecided === true };
  }

  /**
   * Adds ACLs atomically. Existing ones are kept.
   * @throws MillraceError `INVALID_REQUEST`, `POLICY_VIOLATION`
   */
  add(added: readonly AclRule[], options: CallOptions = {}): Promise<void> {
    const create = readArgument(added, "rules", rules);
    return this.#alter({ create, delete: [], isEnforced: null }, options);
  }

  /**
   * Removes ACLs atomically. Missing ones are ignored.
   * @throws MillraceError `POLICY_VIOLATION`
   */
  remove(removed: readonly AclRule[], options: CallOptions = {}): Promise<void> {
    const gone = readArgument(removed, "rules", rules);
    return this.#alter({ create: [], delete: gone, isEnforced: null }, options);
  }

  /**
   * Turns ACL enforcement on or off for the whole cluster.
   * @throws MillraceError `POLICY_VIOLATION` while no user may do everything: the rules could not
   *   be changed any more
   */
  enforce(isEnforced = true, options: CallOptions = {}): Promise<void> {
    readArgument(isEnforced, "isEnforced", trueOrFalse);
    return this.#alter({ create: [], delete: [], isEnforced }, options);
  }

  /** Returns whether a user may perform an operation, and the reason. */
  async check(asked: AccessQuestion, options: CallOptions = {}): Promise<AccessVerdict> {
    const context = this.#context();
    const request = readArgument(asked, "question", question);
    return askAny(context, "checkAccess", request, readCallOptions(context, options, callOptions));
  }

  async #alter(request: RequestOf<"alterAcls">, options: CallOptions): Promise<void> {
    const context = this.#context();
    await askAny(context, "alterAcls", request, readCallOptions(context, options, callOptions));
  }
}

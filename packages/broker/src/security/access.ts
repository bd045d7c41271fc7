// The permissions of one request's caller. Each operation declares what it needs in `authorize`.

import {
  ANONYMOUS,
  aclDecision,
  type ClusterMetadata,
  EVERYONE,
  isHidden,
  type MetadataImage,
  parseAcls,
  SCHEMAS_TOPIC,
  storedAcls,
} from "@millrace/controller";
import {
  type AclOperation,
  type AclResourceType,
  type AclRule,
  aclCommand,
  MillraceError,
  SCHEDULED_TOPIC,
  type TokenRight,
  type TopicId,
  type WireErrorName,
} from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import { sameBytes } from "../util/same-bytes.js";
import type { User } from "./login.js";
import {
  coversKey,
  everyOperationOn,
  keyReadRights,
  narrowed,
  Permissions,
  permissionsOfToken,
  writtenKeys,
} from "./permissions.js";

export type ResourceType = Exclude<AclResourceType, "everything">;

/** The operation that a request needs on the resources of each type that it touches. */
export type Operations = { readonly [T in ResourceType]?: AclOperation };

export type Resource =
  { readonly type: ResourceType; readonly name: string } | { readonly topicId: TopicId };

/** These internal topics hold what the ACLs of other topics and of subjects protect. */
const holdsOthers: ReadonlySet<string> = new Set([SCHEDULED_TOPIC, SCHEMAS_TOPIC]);

/** The operations that also need `alter cluster` on internal topics. */
const changesTopics: ReadonlySet<AclOperation> = new Set(["alter", "alterConfigs", "delete"]);

const errors: { readonly [T in ResourceType]: WireErrorName } = {
  topic: "TOPIC_AUTHORIZATION_FAILED",
  group: "GROUP_AUTHORIZATION_FAILED",
  cluster: "CLUSTER_AUTHORIZATION_FAILED",
  transactionalId: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
  // Kafka has no error for subjects, and HTTP reports each of these as 403.
  subject: "CLUSTER_AUTHORIZATION_FAILED",
};

export interface Subject {
  readonly principal: string;
  /** Undefined: it may do everything. */
  readonly permissions:
    | (Pick<Permissions, "may" | "on"> & Partial<Pick<Permissions, "reasons">>)
    | undefined;
  /** It has logged in with a token that may do no more than this. */
  readonly rights?: readonly TokenRight[] | undefined;
  /** The permissions of the token's owner; undefined if the owner may do everything. */
  readonly ownerPermissions?: Subject["permissions"];
  readonly linkKeys?: User["linkKeys"] | undefined;
  /** The cluster is undecided, and a denial names this principal, who must not get around it. */
  readonly isRestrained?: boolean | undefined;
}

/** The refusals that one request explains. A list can have 100,000, and each explanation reads the ACLs. */
const EXPLAINED_MAX = 100;
const UNEXPLAINED = `a permission is missing. A request explains only ${EXPLAINED_MAX} refusals, so ask for this name alone`;

/** The metadata as requests see it. */
interface Metadata {
  readonly image: MetadataImage;
  /** Counts the changes of the image. */
  readonly version: number;
}

export class Access {
  readonly #lookUp: () => Subject;
  readonly #operations: Operations;
  readonly #metadata: Metadata;
  #subject: Subject;
  #version: number;
  /** The errors that were built, so that a repeated refusal builds none. */
  #refusals: Map<string, MillraceError> | undefined;
  /** Counts only the refusals that name a resource, so that the others reveal nothing through it. */
  #explainedCount = 0;

  constructor(lookUp: () => Subject, operations: Operations, metadata: Metadata) {
    this.#lookUp = lookUp;
    this.#operations = operations;
    this.#metadata = metadata;
    this.#subject = lookUp();
    this.#version = metadata.version;
  }

  /** To be called after a long wait: the caller may have renewed its login meanwhile. */
  refresh(): void {
    this.#subject = this.#lookUp();
    this.#version = this.#metadata.version;
    this.#refusals = undefined;
    this.#explainedCount = 0;
  }

  /** The caller with its current permissions, so that no check after a pause uses revoked ones. */
  get #caller(): Subject {
    if (this.#version !== this.#metadata.version) {
      this.refresh();
    }
    return this.#subject;
  }

  get #image(): MetadataImage {
    return this.#metadata.image;
  }

  /** A value that stays the same as long as the caller's ACLs do. */
  get rules(): unknown {
    const { ownerPermissions, permissions, rights } = this.#caller;
    return rights === undefined ? permissions : ownerPermissions;
  }

  get principal(): string {
    return this.#caller.principal;
  }

  /**
   * Why the request may not touch this; undefined: it may. It is the same whether the resource
   * exists or not.
   */
  problem(type: ResourceType, name: string): MillraceError | undefined {
    const operation = this.#operations[type];
    return operation === undefined ? undefined : this.problemOf(operation, type, name);
  }

  /**
   * The principal that owns the caller's producer ids. Tokens of one owner are different writers
   * unless they may do the same: a web page goes on under its next token.
   */
  get writer(): string {
    const { principal, rights } = this.#caller;
    return rights === undefined ? principal : JSON.stringify([principal, rights]);
  }

  /** As `problem`, for another operation than the request's own. */
  problemOf(operation: AclOperation, type: ResourceType, name: string): MillraceError | undefined {
    const isGuarded =
      changesTopics.has(operation) || (operation === "read" && holdsOthers.has(name));
    if (type === "topic" && isGuarded && this.#isInternal(name)) {
      // Internal topics are not covered by an ACL for all topic names.
      const problem =
        this.problemOf("alter", "cluster", "") ?? this.restraintOn(operation, type, name);
      if (problem !== undefined) {
        return problem;
      }
    }
    return this.may(operation, type, name) ? undefined : this.#refusal(operation, type, name);
  }

  #refusal(operation: AclOperation, type: ResourceType, name: string): MillraceError {
    const key = `${operation} ${type} ${name}`;
    return this.#explainedCount < EXPLAINED_MAX || this.#refusals?.has(key) === true
      ? this.#once(key, () => this.#explain(operation, type, name))
      : this.#once(errors[type], () => new MillraceError(errors[type], UNEXPLAINED));
  }

  #once(key: string, build: () => MillraceError): MillraceError {
    this.#refusals ??= new Map();
    return this.#refusals.getOrInsertComputed(key, build);
  }

  #unknownId(): MillraceError {
    return this.#once("UNKNOWN_TOPIC_ID", () => new MillraceError("UNKNOWN_TOPIC_ID"));
  }

  #explain(operation: AclOperation, type: ResourceType, name: string): MillraceError {
    const { permissions, principal, rights } = this.#caller;
    this.#explainedCount++;
    if (type === "topic" && operation === "read" && this.#readsOnlyKeys(name)) {
      return this.#onlyKeys(name, "name them with the option keys, or use client.key");
    }
    const isOfToken = rights && !permissionsOfToken(rights).may(operation, type, name);
    if (isOfToken && this.#caller.linkKeys !== undefined) {
      const message = `a link can only read the keys that it names; log in with a token that has the permission "${operation}"`;
      return new MillraceError(errors[type], message);
    }
    const lacking = isOfToken === undefined ? "user" : isOfToken ? "token" : "owner";
    const reasons = (this.#caller.ownerPermissions ?? permissions)?.reasons?.(
      operation,
      type,
      name,
    );
    const denial = reasons?.find(({ effect }) => effect === "deny");
    return new MillraceError(
      errors[type],
      lackOf({ lacking, principal, operation, type, name, denial }),
    );
  }

  /**
   * For requests that change who may do what. In an undecided cluster, every user has `alter cluster`.
   * @throws MillraceError `CLUSTER_AUTHORIZATION_FAILED` if the caller could lift their own denial so
   */
  demandUnrestrained(): void {
    const problem = this.restraintOn("alter", "cluster", "");
    if (problem !== undefined) {
      throw problem;
    }
  }

  /** Why the caller's own denial limits this permission in an undecided cluster; undefined: it does not. */
  restraintOn(
    operation: AclOperation,
    type: ResourceType | "everything",
    name: string,
  ): MillraceError | undefined {
    const { isRestrained, principal } = this.#caller;
    const isAlter = type === "cluster" && operation === "alter";
    const readsOthers = type === "topic" && operation === "read" && holdsOthers.has(name);
    const action = isAlter ? "change ACLs, users or the tokens of others" : `read ${name}`;
    return isRestrained && (isAlter || readsOthers)
      ? new MillraceError(
          errors.cluster,
          `${printable(principal)} has an ACL that denies, and so may not ${action} while ACLs are undecided. Log in as a superuser, or as a user without such an ACL. If there is none, start one broker once with --new-admin-password`,
        )
      : undefined;
  }

  #readsOnlyKeys(topic: string): boolean {
    const { rights } = this.#caller;
    return (
      rights !== undefined &&
      !permissionsOfToken(rights).may("read", "topic", topic) &&
      keyReadRights(rights, topic).length > 0
    );
  }

  #onlyKeys(topic: string, advice: string): MillraceError {
    const login = this.#caller.linkKeys === undefined ? "token" : "link";
    const message = `this ${login} may read only some keys of the topic ${printable(topic)}: ${advice}`;
    return new MillraceError(errors.topic, message);
  }

  #isInternal(name: string): boolean {
    return this.#image.topicsByName.get(name)?.isInternal === true;
  }

  /** No rule binds the caller. */
  get isUnbound(): boolean {
    return this.#caller.permissions === undefined;
  }

  /**
   * As `problem`. A topic that the caller may not know of is unknown: only who knew it has its id.
   */
  topicProblem(topicId: TopicId, operation = this.#operations.topic): MillraceError | undefined {
    if (this.isUnbound || operation === undefined) {
      return undefined;
    }
    const { isInternal = false, name } = this.#image.topicsById.get(topicId) ?? {};
    if (isInternal && !this.shows("cluster")) {
      // It reveals all groups, whatever ACL exists for topics of every name.
      return this.problemOf("describe", "cluster", "");
    }
    if (name === undefined) {
      return undefined;
    }
    if (!this.may(operation, "topic", name) && !this.shows("topic", name)) {
      return this.#unknownId();
    }
    const problem = this.problemOf(operation, "topic", name);
    return problem === undefined || this.shows("topic", name) ? problem : this.#unknownId();
  }

  /**
   * As `topicProblem`, but refuses an unknown id. Use it in a handler that waits before it looks the
   * topic up, because this node could learn of the topic meanwhile.
   */
  knownTopicProblem(topicId: TopicId): MillraceError | undefined {
    return this.isUnbound || this.#image.topicsById.has(topicId)
      ? this.topicProblem(topicId)
      : this.#unknownId();
  }

  /**
   * As `topicProblem`, for reading the records of one key. The right to read the whole topic allows
   * that, and so do a token's right `readKeys` and a link that names the key.
   */
  keyProblem(topicId: TopicId, key: Uint8Array): MillraceError | undefined {
    const { linkKeys, ownerPermissions, principal, rights = [] } = this.#caller;
    const topic = this.#image.topicsById.get(topicId);
    if (topic === undefined || this.isUnbound) {
      return this.isUnbound ? undefined : this.#unknownId();
    }
    const { isInternal, name } = topic;
    if (isInternal || !this.#readsOnlyKeys(name) || !this.shows("topic", name)) {
      return this.topicProblem(topicId, "read");
    }
    if (ownerPermissions?.may("read", "topic", name) === false) {
      const wish = { lacking: "owner", principal, operation: "read", type: "topic", name } as const;
      return new MillraceError(errors.topic, lackOf(wish));
    }
    const isCovered =
      linkKeys?.some((named) => sameBytes(named, key)) ??
      keyReadRights(rights, name).some((right) => coversKey(right, key));
    return isCovered ? undefined : this.#onlyKeys(name, "the requested key is not one of them");
  }

  /**
   * Refuses a question about records if only `readKeys` lets the caller describe their topic.
   * @throws MillraceError `TOPIC_AUTHORIZATION_FAILED`
   */
  demandBeyondKeys(topicId: TopicId): void {
    const name = this.#image.topicsById.get(topicId)?.name ?? "";
    const others = this.#caller.rights?.filter(({ operation }) => operation !== "readKeys") ?? [];
    if (this.#readsOnlyKeys(name) && !permissionsOfToken(others).may("describe", "topic", name)) {
      throw this.#onlyKeys(name, "a record id can belong to any key");
    }
  }

  /**
   * Returns the prefixes of which each written key needs one; undefined when any key is allowed.
   */
  keyPrefixes(topicId: TopicId): readonly Uint8Array[] | undefined {
    const { rights } = this.#caller;
    return rights && writtenKeys(rights, this.#image.topicsById.get(topicId)?.name ?? "");
  }

  /** Returns the error that refuses the resource; undefined if it is allowed. */
  problemWith(resource: Resource): MillraceError | undefined {
    return "topicId" in resource
      ? this.topicProblem(resource.topicId)
      : this.problem(resource.type, resource.name);
  }

  /** Whether the caller may know of it. A topic that is being restored or copied once is hidden from all. */
  shows(type: ResourceType, name = ""): boolean {
    const topicId = type === "topic" ? this.#image.topicsByName.get(name)?.topicId : undefined;
    return !isHidden(this.#image, topicId) && this.may("describe", type, name);
  }

  /** Returns whether the ACLs allow an operation, for filtering a response. */
  may(operation: AclOperation, type: ResourceType, name: string): boolean {
    return this.#caller.permissions?.may(operation, type, name) !== false;
  }

  /** The operations that the caller may do, as bits by Kafka's numbers. */
  operationsOn(type: ResourceType, name: string): number {
    const { permissions } = this.#caller;
    return permissions === undefined ? everyOperationOn(type) : permissions.on(type, name);
  }

  /** @throws MillraceError as `problem`, for the first that the request may not touch */
  demand(resources: Iterable<Resource>): void {
    for (const resource of resources) {
      const problem = this.problemWith(resource);
      if (problem !== undefined) {
        throw problem;
      }
    }
  }
}

interface DeniedRequest {
  /**
   * "token": it does not name the right. "owner": the token names it, but whom it acts for lacks
   * it.
   */
  readonly lacking: "user" | "token" | "owner";
  readonly principal: string;
  readonly operation: AclOperation;
  readonly type: ResourceType;
  readonly name: string;
  /** An ACL that denies it, which no new ACL could override. */
  readonly denial?: AclRule | undefined;
}

/** Describes the missing permission, and the command that grants it. */
function lackOf({ denial, lacking, name, operation, principal, type }: DeniedRequest): string {
  const user = principal === ANONYMOUS ? "a client that has not logged in" : printable(principal);
  const who = lacking === "owner" ? `${user}, who owns this token,` : user;
  const kind = type === "transactionalId" ? "transactional id" : type;
  const what = type === "cluster" ? "the cluster" : `the ${kind} ${printable(name)}`;
  if (lacking === "token") {
    const [right, where] =
      operation === "idempotentWrite" ? ["write", "any topic"] : [operation, what];
    return `this token of ${who} lacks the permission "${right}" on ${where}; a token's permissions are fixed: create another token`;
  }
  const give = (right: Pick<AclRule, "operation"> & Partial<AclRule>): string =>
    aclCommand("add", {
      principal,
      effect: "allow",
      resourceType: type,
      patternType: "literal",
      name: type === "cluster" ? "" : name,
      ...right,
    });
  const lack =
    operation === "idempotentWrite"
      ? `${who} may write to no topic`
      : `${who} lacks the permission "${operation}" on ${what}`;
  if (denial !== undefined) {
    const text = `${lack}, because an ACL denies it. An administrator can remove that`;
    return withCommand(text, aclCommand("remove", denial));
  }
  if (principal === EVERYONE || name === "*") {
    return `${lack}. An ACL for the name * would apply to all names, so choose another name`;
  }
  if (operation === "idempotentWrite") {
    // Only producers need this permission, and write access to any topic implies it. Our producers
    // put in their topic's name.
    const command = give({ operation: "write", resourceType: "topic", name: "NAME" });
    return `${lack}. An administrator can change that: ${command}`;
  }
  // To write or to read is what people want, and either lets them see the topic. Only they know
  // which.
  const command =
    type === "topic" && operation === "describe"
      ? `to produce, ${give({ operation: "write" })}; to consume, ${give({ operation: "read" })}`
      : give({ operation });
  return withCommand(`${lack}. An administrator can grant it`, command);
}

/** A command that the response's limit cuts short would name another resource. */
function withCommand(text: string, command: string): string {
  const message = `${text}: ${command}`;
  return message.length > MESSAGE_LENGTH_MAX ? text : message;
}

/** Responses in Kafka's protocol have the lowest limit. */
const MESSAGE_LENGTH_MAX = 2000;

interface Known extends Subject {
  readonly permissions: Permissions;
  readonly isUnbound: boolean;
  /** The stored rules that it was made of: they are replaced when they change. */
  readonly own: ReadonlyMap<string, string> | undefined;
  readonly forAll: ReadonlyMap<string, string> | undefined;
  readonly counted: CountedAcls;
}

/** The ACLs that a broker applies. With "denials", a client may do all that none of them denies. */
export type CountedAcls = "all" | "denials" | "none";

/** Returns the ACLs that allow a principal all that no other ACL denies. */
const allowingAll = (principal: string): AclRule[] =>
  (Object.keys(errors) as ResourceType[]).map((resourceType) => ({
    principal,
    effect: "allow",
    operation: "all",
    resourceType,
    patternType: "literal",
    name: "*",
  }));

function rulesOf(image: MetadataImage, principal: string): AclRule[] {
  const general = parseAcls(EVERYONE, storedAcls(image, EVERYONE));
  // All are those who have logged in; what is denied to all is denied to others, too.
  const isUser = principal !== ANONYMOUS;
  return [
    ...parseAcls(principal, storedAcls(image, principal)),
    ...general.filter(({ effect }) => isUser || effect === "deny"),
  ];
}

/** Principals that are remembered. */
const KNOWN_MAX = 10_000;

/** The identity of a connection's peer. */
export interface Identity {
  readonly isNode: boolean;
  /** `user` undefined: it has not logged in. */
  readonly credentials: {
    readonly user: (Pick<User, "name" | "linkKeys"> & Partial<Pick<User, "rights">>) | undefined;
  };
}

export const NODE_PRINCIPAL = "a node of the cluster";

const node: Subject = { principal: NODE_PRINCIPAL, permissions: undefined };

/** Knows the permissions of each principal, as the committed metadata have them now. */
export class Callers {
  /** Counts the changes of the image. */
  version = 0;
  readonly #controller: Pick<ClusterMetadata, "image">;
  readonly #requiresLogin: boolean;
  readonly #known = new Map<string, Known>();

  constructor(controller: Pick<ClusterMetadata, "image" | "subscribe">, requiresLogin = false) {
    this.#controller = controller;
    this.#requiresLogin = requiresLogin;
    controller.subscribe(() => {
      this.version++;
    });
  }

  get image(): MetadataImage {
    return this.#controller.image;
  }

  get counted(): CountedAcls {
    const decision = aclDecision(this.#controller.image);
    if (decision === "enforced") {
      return "all";
    }
    return decision === "undecided" && this.#requiresLogin ? "denials" : "none";
  }

  /** For one request. */
  access(identity: Identity, operations: Operations): Access {
    const { image } = this.#controller;
    return new Access(() => this.#callerOf(image, identity), operations, this);
  }

  /** Returns the access of a principal who has logged in without a token. */
  accessOf(principal: string): Access {
    const { image } = this.#controller;
    return new Access(() => this.#principalOf(image, principal), {}, this);
  }

  permissionsOf(principal: string): Permissions {
    return this.#know(this.#controller.image, principal).permissions;
  }

  /** Returns what the principal may do once ACLs are enforced. */
  storedPermissionsOf(principal: string): Permissions {
    return new Permissions(rulesOf(this.#controller.image, principal));
  }

  #callerOf(image: MetadataImage, { credentials, isNode }: Identity): Subject {
    if (isNode) {
      return node;
    }
    const { linkKeys, name: principal, rights } = credentials.user ?? { name: ANONYMOUS };
    const owner = this.#principalOf(image, principal);
    if (!rights) {
      return owner;
    }
    // Also while the cluster enforces no rules.
    const permissions = narrowed(owner.permissions, rights);
    return {
      principal,
      permissions,
      rights,
      ownerPermissions: owner.permissions,
      linkKeys,
      isRestrained: owner.isRestrained,
    };
  }

  #principalOf(image: MetadataImage, principal: string): Subject {
    if (this.counted === "none") {
      return { principal, permissions: undefined };
    }
    const known = this.#know(image, principal);
    return known.isUnbound ? { principal, permissions: undefined } : known;
  }

  #know(image: MetadataImage, principal: string): Known {
    const own = storedAcls(image, principal);
    const forAll = storedAcls(image, EVERYONE);
    const before = this.#known.get(principal);
    const { counted } = this;
    if (before?.counted === counted && before.own === own && before.forAll === forAll) {
      return before;
    }
    const rules = rulesOf(image, principal);
    const isLenient = counted === "denials";
    const permissions = new Permissions(isLenient ? [...rules, ...allowingAll(principal)] : rules);
    const isUnbound =
      permissions.isUnbound || (isLenient && rules.every(({ effect }) => effect === "allow"));
    const isRestrained =
      isLenient && rules.some((rule) => rule.effect === "deny" && rule.principal === principal);
    const known = { principal, permissions, isUnbound, isRestrained, own, forAll, counted };
    if (this.#known.size >= KNOWN_MAX) {
      this.#known.clear();
    }
    this.#known.set(principal, known);
    return known;
  }
}

// Tokens that act for users. Like a password, a token never leaves this process: the broker gets
// what it checks it by (RFC 5802).

import {
  type Duration,
  duration,
  isBytes,
  listOf,
  numberFrom,
  type OptionTable,
  objectOf,
  optional,
  readArgument,
  readOptions,
  rule,
  scramKeys,
  textBytes,
  textOf,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import {
  isMillraceError,
  LINK_KEY_BYTES_MAX,
  LINK_KEYS_MAX,
  LINK_LIFETIME_MS_DEFAULT,
  LINK_LIFETIME_MS_MAX,
  TOKEN_BYTES,
  type TokenRight,
  tokenFrom,
} from "@millrace/protocol";
import { totalBytes } from "@millrace/runtime";
import { callOptions, tokenRight } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions, call } from "../calls/call.js";
import { readCallOptions, refuseUnknown, warnIn } from "../calls/call-options.js";

/** A token is random: more rounds (RFC 7677, section 4) would make it no harder to guess. */
const ITERATIONS = 4_096;
const SALT_BYTES = 16;
const LIFETIME_MS_DEFAULT = 3_600_000;
const LIFETIME_MS_MAX = 366 * 86_400_000;

/** The options of a new token. */
export interface TokenOptions extends CallOptions {
  /** The user that the token acts for. Default: the user that this client has logged in as. */
  readonly owner?: string | undefined;
  /** A new password of the owner revokes the token, as suits a person's login. Default false. */
  readonly endsWithPassword?: boolean | undefined;
  /** From a second to a year. Default an hour. */
  readonly lifetimeMs?: Duration | undefined;
  /**
   * The most that it may do. It never may do what its owner may not. Default: all that; an empty
   * list: nothing.
   */
  readonly rights?: readonly TokenRight[] | undefined;
}

/** A token as the cluster lists it. */
export interface TokenListing {
  /** Names the token and opens nothing. */
  readonly tokenId: string;
  readonly owner: string;
  readonly createdAtMs: number;
  readonly expiresAtMs: number;
  /** null: all that its owner may do. */
  readonly rights: readonly TokenRight[] | null;
}

/** A new token, with the secret in it. */
export interface CreatedToken {
  /** For `auth: { token }`. It is kept nowhere else. */
  readonly token: string;
  readonly tokenId: string;
  readonly owner: string;
  /** By the cluster's clock. */
  readonly expiresAtMs: number;
}

const tokenOptions = {
  ...callOptions,
  owner: optional(textOf("a user's name")),
  lifetimeMs: withDefault(duration(numberFrom(1_000, LIFETIME_MS_MAX)), LIFETIME_MS_DEFAULT),
  endsWithPassword: withDefault(trueOrFalse, false),
  rights: optional(listOf(objectOf<TokenRight>(tokenRight))),
} satisfies OptionTable<TokenOptions>;

/** The options of a new signed link. */
export interface LinkOptions extends CallOptions {
  /** The topic that has the keys. */
  readonly topic: string;
  /** The exact keys that the link may read: one, or up to 100 with 2,048 bytes together. */
  readonly keys: string | Uint8Array | readonly (string | Uint8Array)[];
  /** From a second to a week. Default an hour. */
  readonly lifetimeMs?: Duration | undefined;
}

/** A signed link, which is a secret. */
export interface CreatedLink {
  /** For `auth: { token }`, or for the parameter `link` of the HTTP API. */
  readonly link: string;
  /** By the broker's clock. A link ends with its token at the latest. */
  readonly expiresAtMs: number;
}

const bytesOfKeys = (keys: LinkOptions["keys"]): Uint8Array[] =>
  [keys].flat().map((key) => (typeof key === "string" ? textBytes(key) : key));

function fitsLink(value: unknown): boolean {
  const keys: unknown[] = [value].flat();
  return (
    keys.length > 0 &&
    keys.length <= LINK_KEYS_MAX &&
    keys.every((key) => typeof key === "string" || isBytes(key)) &&
    totalBytes(bytesOfKeys(keys)) <= LINK_KEY_BYTES_MAX
  );
}

const linkOptions = {
  ...callOptions,
  topic: textOf("a topic's name"),
  keys: rule<LinkOptions["keys"]>(
    `1 to ${LINK_KEYS_MAX} keys, as text or bytes, with at most ${LINK_KEY_BYTES_MAX} bytes together`,
    fitsLink,
  ),
  lifetimeMs: withDefault(
    duration(numberFrom(1_000, LINK_LIFETIME_MS_MAX)),
    LINK_LIFETIME_MS_DEFAULT,
  ),
} satisfies OptionTable<LinkOptions>;

/** Creates, lists and revokes tokens, and signs links with them. */
export class TokenAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /**
   * Creates a token, for a web page or a program without a password.
   * @throws MillraceError `RESOURCE_NOT_FOUND` when there is no such user, `POLICY_VIOLATION` when
   *   the user has as many tokens as the cluster has room for (5,000 when no other user has any),
   *   ...
   */
  async create(options: TokenOptions = {}): Promise<CreatedToken> {
    const context = this.#context();
    // A token without `rights` may do everything, so an unknown name must not pass for them.
    const warn = options?.rights === undefined ? refuseUnknown : warnIn(context);
    const given = readOptions(options, tokenOptions, {}, warn);
    const { compute, random } = context.client.runtime;
    const { secret, token, tokenId } = tokenFrom(random.fill(new Uint8Array(TOKEN_BYTES)));
    const salting = { salt: random.fill(new Uint8Array(SALT_BYTES)), iterations: ITERATIONS };
    const { serverKey, storedKey } = await scramKeys(compute, secret, salting);
    const request = {
      tokenId,
      owner: given.owner ?? null,
      lifetimeMs: Math.round(given.lifetimeMs),
      verifier: { ...salting, serverKey, storedKey },
      rights: given.rights?.map((right) => ({ keyPrefix: null, ...right })) ?? null,
      endsWithPassword: given.endsWithPassword,
    };
    const { endsWithPassword: _, ...created } = await askAny(
      context,
      "createToken",
      request,
      given,
    );
    return { token, tokenId, ...created };
  }

  /**
   * Creates a signed link that reads some keys of a topic, for one user's web page. The cluster
   * stores nothing for it. This client must have logged in with a token, whose end also ends the link.
   * @throws MillraceError `INVALID_REQUEST` without a token, `TOPIC_AUTHORIZATION_FAILED` when the
   *   token may not read one of the keys, ...
   */
  async createLink(options: LinkOptions): Promise<CreatedLink> {
    const given = readOptions(options, linkOptions, {}, refuseUnknown);
    const { keys, lifetimeMs, topic } = given;
    const request = { topic, keys: bytesOfKeys(keys), lifetimeMs: Math.round(lifetimeMs) };
    return await askAny(this.#context(), "createLink", request, given);
  }

  /** Lists the unexpired tokens, oldest first. */
  async list(options: CallOptions = {}): Promise<readonly TokenListing[]> {
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    return (await askAny(context, "describeTokens", {}, given)).tokens;
  }

  /**
   * Revokes a token, and closes its connections.
   * @throws MillraceError `RESOURCE_NOT_FOUND`
   */
  async revoke(tokenId: string, options: CallOptions = {}): Promise<void> {
    const context = this.#context();
    const request = { tokenId: readArgument(tokenId, "tokenId", textOf("a token's id")) };
    const given = readCallOptions(context, options, callOptions);
    await call(context, given, async (attempt) => {
      try {
        await context.client.request("any", "revokeToken", request, attempt);
      } catch (error) {
        // An attempt whose answer got lost did it.
        const isDone = isMillraceError(error) && error.code === "RESOURCE_NOT_FOUND";
        if (!attempt.isRepeated || !isDone) {
          throw error;
        }
      }
    });
  }
}

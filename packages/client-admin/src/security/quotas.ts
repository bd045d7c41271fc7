// How much a user, or a client of some name, may ask of each broker.

import {
  integerFrom,
  type OptionTable,
  objectOf,
  optional,
  readArgument,
  refusal,
  textOf,
} from "@millrace/client-core";
import { type QuotaKey, quotaKeys } from "@millrace/protocol";
import { callOptions } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions, call } from "../calls/call.js";
import { readCallOptions, refuseUnknown, warnIn } from "../calls/call-options.js";

/**
 * The entity of a quota: a user, a client id, or a user's clients with that id. `"*"`: each that
 * has no quota of its own.
 */
export interface QuotaTarget {
  readonly user?: string | undefined;
  /** The `clientId` that a program gives its client. */
  readonly clientId?: string | undefined;
}

/**
 * Limits for each broker alone: `producer_byte_rate` and `consumer_byte_rate` in bytes per second,
 * `request_percentage` of the broker's time, `connection_byte_rate` for each connection alone,
 * `max_connections`.
 */
export type QuotaLimits = { readonly [K in QuotaKey]?: number };

/** A quota that the cluster has. */
export interface QuotaDescription {
  /** null: any. */
  readonly user: string | null;
  /** null: any. */
  readonly clientId: string | null;
  readonly limits: QuotaLimits;
}

/** null: no limit. */
type QuotaChanges = { readonly [K in QuotaKey]?: number | null | undefined };

const target = objectOf<QuotaTarget>({
  user: optional(textOf("a user's name")),
  clientId: optional(textOf("a client id")),
});
const atLeastOne = integerFrom(1, Number.MAX_SAFE_INTEGER);
const limit = optional<number | null>((value, name) =>
  value === null ? null : atLeastOne(value, name),
);
const changes = objectOf<QuotaChanges>({
  producer_byte_rate: limit,
  consumer_byte_rate: limit,
  request_percentage: limit,
  connection_byte_rate: limit,
  max_connections: limit,
} satisfies OptionTable<QuotaChanges>);

/** Manages quotas. The broker throttles a client that exceeds one. */
export class QuotaAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /** Lists all quotas. */
  async list(options: CallOptions = {}): Promise<readonly QuotaDescription[]> {
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    const { quotas } = await askAny(context, "describeClientQuotas", {}, given);
    return quotas.map(({ limits, ...entity }) => ({
      ...entity,
      limits: Object.fromEntries(limits.map(({ key, value }) => [key, value])),
    }));
  }

  /**
   * Sets the named quotas on all brokers, and removes those that are null.
   * @throws MillraceError `INVALID_REQUEST`, `POLICY_VIOLATION` with too many quotas
   */
  async alter(whom: QuotaTarget, limits: QuotaChanges, options: CallOptions = {}): Promise<void> {
    // An empty target means all clients, so an unknown name must not pass for a narrower one.
    const warn = (whom?.user ?? whom?.clientId) === undefined ? refuseUnknown : () => undefined;
    const { clientId = null, user = null } = readArgument(whom, "target", target, warn);
    const given = readArgument(limits, "limits", changes, warnIn(this.#context()));
    if (user === null && clientId === null) {
      throw refusal(
        'say whom the quota is for: { user: "alice" }, { clientId: "reports" } or both',
      );
    }
    const changed = quotaKeys.flatMap((key) => {
      const value = given[key];
      return value === undefined ? [] : [{ key, value }];
    });
    const request = { quotas: [{ user, clientId, changes: changed }], validateOnly: false };
    const context = this.#context();
    await call(context, readCallOptions(context, options, callOptions), async (attempt) => {
      await context.client.request("any", "alterClientQuotas", request, attempt);
    });
  }
}

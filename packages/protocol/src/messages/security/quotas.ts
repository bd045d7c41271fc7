// Quotas: how much a user, or a client of some name, may ask of each broker. Kafka's model (KIP-546).

import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  text,
} from "../../schema.js";

const QUOTAS_MAX = 1_000;

/** The first three are Kafka's. */
export const quotaKeys = [
  "producer_byte_rate",
  "consumer_byte_rate",
  "request_percentage",
  "connection_byte_rate",
  "max_connections",
] as const;

const quotaKey = oneOf(...quotaKeys);
export type QuotaKey = Infer<typeof quotaKey>;

/** The entity of a quota. "*" is the default for all without their own. */
const entity = {
  /** null matches any user. */
  user: nullable(text(200)),
  /** null: whatever the client calls itself. */
  clientId: nullable(text(249)),
};

export const describeClientQuotasRequest = map({});

export const describeClientQuotasResponse = map({
  quotas: array(map({ ...entity, limits: array(map({ key: quotaKey, value: integer(1) })) })),
});

export const alterClientQuotasRequest = map({
  /** All of them, or none. */
  quotas: array(
    map({
      ...entity,
      /** `value` null: no limit. Others stay as they were. */
      changes: array(map({ key: quotaKey, value: nullable(integer(1)) }), quotaKeys.length),
    }),
    QUOTAS_MAX,
  ),
  validateOnly: optional(boolean, false),
});

export const alterClientQuotasResponse = map({});

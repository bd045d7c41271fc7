// Quotas for Kafka's own tools (KIP-546). Kafka's default entity is the quota for each user or
// client without its own.

import { EACH, type QuotaEntity } from "@millrace/controller";
import type { RequestOf } from "@millrace/kafka-protocol";
import { MillraceError, type QuotaKey, quotaKeys } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { quotaText } from "../../requests/audit-texts.js";
import { onCluster } from "../../requests/authorization.js";
import { problemOf } from "../translation/errors.js";
import type { KafkaOperation } from "../translation/handler.js";
import { ask } from "../translation/native.js";
import { NAME_LENGTH_MAX, PRINCIPAL_LENGTH_MAX } from "../translation/text-limits.js";

type Services = Needs<"controller" | "runtime">;

/** Kafka's types of entities, by what they are called here. */
const entityTypes = { user: "user", clientId: "client-id" } as const;
const fields = ["user", "clientId"] as const;
const lengthsMax = { user: PRINCIPAL_LENGTH_MAX, clientId: NAME_LENGTH_MAX } as const;
const MATCHES_NAME = 0;
const MATCHES_DEFAULT = 1;

type KafkaEntity = RequestOf<"alterClientQuotas">["entries"][number]["entity"];

const kafkaEntity = (entity: QuotaEntity): KafkaEntity =>
  fields.flatMap((field) => {
    const name = entity[field];
    return name === null
      ? []
      : [{ entityType: entityTypes[field], entityName: name === EACH ? null : name }];
  });

/** @throws MillraceError `INVALID_REQUEST` */
function entityOf(parts: KafkaEntity): QuotaEntity {
  const entity: { -readonly [F in keyof QuotaEntity]: QuotaEntity[F] } = {
    user: null,
    clientId: null,
  };
  for (const { entityName, entityType } of parts) {
    const field = fields.find((each) => entityTypes[each] === entityType);
    if (field === undefined) {
      throw new MillraceError("INVALID_REQUEST", "quotas are for users and client ids");
    }
    if ((entityName?.length ?? 0) > lengthsMax[field]) {
      const message = `a quota's ${entityType} has at most ${lengthsMax[field]} characters`;
      throw new MillraceError("INVALID_REQUEST", message);
    }
    entity[field] = entityName ?? EACH;
  }
  return entity;
}

/** @throws MillraceError `INVALID_REQUEST` */
function changeOf({
  key: name,
  remove,
  value,
}: RequestOf<"alterClientQuotas">["entries"][number]["ops"][number]): {
  key: QuotaKey;
  value: number | null;
} {
  const key = quotaKeys.find((known) => known === name);
  if (key === undefined) {
    throw new MillraceError("INVALID_REQUEST", `there are the quotas ${quotaKeys.join(", ")}`);
  }
  if (!remove && !(Number.isSafeInteger(value) && value > 0)) {
    throw new MillraceError("INVALID_REQUEST", `${key} is a whole number above 0`);
  }
  return { key, value: remove ? null : value };
}

function matches(
  { components, strict }: RequestOf<"describeClientQuotas">,
  entity: KafkaEntity,
): boolean {
  const areMet = components.every(({ entityType, match, matchType }) => {
    const part = entity.find((each) => each.entityType === entityType);
    const wanted = matchType === MATCHES_DEFAULT ? null : match;
    const isAny = matchType !== MATCHES_NAME && matchType !== MATCHES_DEFAULT;
    return part !== undefined && (isAny || part.entityName === wanted);
  });
  return areMet && (!strict || entity.length === components.length);
}

export const describeClientQuotas: KafkaOperation<"describeClientQuotas", Services> = {
  authorize: onCluster("describeConfigs"),
  audit: "none",
  quota: "time",
  async handle(broker, filter, call) {
    const { quotas } = await ask(broker, "describeClientQuotas", {}, call);
    const all = quotas.map((quota) => ({ entity: kafkaEntity(quota), values: quota.limits }));
    const entries = all.filter(({ entity }) => matches(filter, entity));
    return { errorCode: 0, errorMessage: null, entries };
  },
  refuse: (_, problem) => ({ ...problem, entries: null }),
};

export const alterClientQuotas: KafkaOperation<"alterClientQuotas", Services> = {
  authorize: onCluster("alterConfigs"),
  audit: ({ entries, validateOnly }) =>
    validateOnly
      ? []
      : entries.map(({ entity, ops }) => {
          const nameOf = (type: string): string | null => {
            const part = entity.find(({ entityType }) => entityType === type);
            return part === undefined ? null : (part.entityName ?? EACH);
          };
          return quotaText(
            { user: nameOf("user"), clientId: nameOf("client-id") },
            ops.map(({ key, remove, value }) => ({ key, value: remove ? null : value })),
          );
        }),
  quota: "time",
  sliced: { lists: [{ list: "entries" }] },
  async handle({ controller }, { entries, validateOnly }) {
    const alter = async ({ entity, ops }: (typeof entries)[number]) => {
      try {
        const quota = { ...entityOf(entity), changes: ops.map(changeOf) };
        await controller.submit("alterClientQuotas", { quotas: [quota], validateOnly });
        return { errorCode: 0, errorMessage: null, entity };
      } catch (error) {
        return { ...problemOf(error), entity };
      }
    };
    return { entries: await Promise.all(entries.map(alter)) };
  },
  refuse: ({ entries }, problem) => ({
    entries: entries.map(({ entity }) => ({ ...problem, entity })),
  }),
};

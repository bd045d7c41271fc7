// Setting and removing quotas. A request takes effect completely or not at all.

import type { QuotaKey } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { ANONYMOUS } from "../../security/acls.js";
import {
  EACH,
  parseQuotas,
  type Quota,
  type QuotaEntity,
  quotaRecord,
  storedQuotas,
} from "../../security/quotas.js";
import { mayNameUser } from "../../security/users.js";
import { type CommandContext, type CommandOutcome, refusal } from "../command.js";

/** Every node keeps all of them in memory, and each change copies them. */
const QUOTAS_MAX = 10_000;

export interface QuotaChange extends QuotaEntity {
  /** `value` null: no limit. */
  readonly changes: readonly { readonly key: QuotaKey; readonly value: number | null }[];
}

export interface AlterClientQuotasRequest {
  readonly quotas: readonly QuotaChange[];
  readonly validateOnly: boolean;
}

export function alterClientQuotas(
  image: MetadataImage,
  { quotas, validateOnly }: AlterClientQuotasRequest,
  { randomUuid }: CommandContext,
): CommandOutcome<Record<string, never>> {
  const problem = quotas.map(changeProblem).find((found) => found !== undefined);
  if (problem !== undefined) {
    return refusal("INVALID_REQUEST", problem);
  }
  const stored = storedQuotas(image);
  const keys = [...(stored?.keys() ?? [])];
  const known = new Map(
    parseQuotas(stored).map((quota, index) => [
      entityText(quota),
      { key: keys[index] as string, quota },
    ]),
  );
  const records: MetadataRecord[] = [];
  for (const { changes, clientId, user } of quotas) {
    const text = entityText({ user, clientId });
    const before = known.get(text);
    const limits: { [K in QuotaKey]?: number } = { ...before?.quota.limits };
    for (const { key, value } of changes) {
      if (value === null) {
        delete limits[key];
      } else {
        limits[key] = value;
      }
    }
    const quota: Quota = { user, clientId, limits };
    const key = before?.key ?? randomUuid();
    if (Object.keys(limits).length > 0) {
      known.set(text, { key, quota });
      records.push(quotaRecord(key, quota));
    } else if (before !== undefined) {
      known.delete(text);
      records.push(quotaRecord(key, null));
    }
  }
  if (known.size > Math.max(QUOTAS_MAX, keys.length)) {
    return refusal(
      "POLICY_VIOLATION",
      `a cluster has at most ${QUOTAS_MAX} quotas: let one be for each user, *`,
    );
  }
  return { ok: true, records: validateOnly ? [] : records, response: {} };
}

const entityText = ({ clientId, user }: QuotaEntity): string => JSON.stringify([user, clientId]);

function changeProblem({ changes, clientId, user }: QuotaChange): string | undefined {
  if (user === null && clientId === null) {
    return "a quota is for a user, for a client id, or for both";
  }
  // A stored quota with such a name can still be removed.
  if (user !== null && !mayNameUser(user) && changes.some(({ value }) => value !== null)) {
    return `a quota is for a user, ${EACH} for each, or ${ANONYMOUS}; got ${JSON.stringify(user)}`;
  }
  if (clientId === "") {
    return `a client id cannot be empty; ${EACH} stands for each`;
  }
  const limitFor = (wanted: QuotaKey): number =>
    changes.find(({ key }) => key === wanted)?.value ?? 0;
  if (limitFor("request_percentage") > 100) {
    return "request_percentage is a share of one broker's time: 100 is all of it";
  }
  return limitFor("max_connections") > 0 && (clientId !== null || user === ANONYMOUS)
    ? "max_connections is for users who log in; connections.max bounds all others together"
    : undefined;
}

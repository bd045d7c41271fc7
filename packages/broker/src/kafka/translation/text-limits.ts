// Kafka's strings hold 32,767 bytes or more. The native protocol and the stored records take less,
// and one longer text would fail every native response that lists it. Identifiers are therefore
// refused where they enter, and texts that only describe something are cut.

import { MillraceError, type WireErrorName } from "@millrace/protocol";

/** The most characters in a group id, member id, instance id, client id or ACL resource name. */
export const NAME_LENGTH_MAX = 249;
export const PRINCIPAL_LENGTH_MAX = 200;
const TRANSACTIONAL_ID_LENGTH_MAX = 32_767;

interface Limit {
  readonly label: string;
  readonly max: number;
  readonly error: WireErrorName;
}

const instanceId: Limit = {
  label: "group.instance.id",
  max: NAME_LENGTH_MAX,
  error: "INVALID_REQUEST",
};

/** By the name of the request's field. */
const limits = Object.entries<Limit>({
  groupId: { label: "group.id", max: NAME_LENGTH_MAX, error: "INVALID_GROUP_ID" },
  memberId: { label: "the member id", max: NAME_LENGTH_MAX, error: "INVALID_REQUEST" },
  groupInstanceId: instanceId,
  instanceId,
  transactionalId: {
    label: "transactional.id",
    max: TRANSACTIONAL_ID_LENGTH_MAX,
    error: "INVALID_REQUEST",
  },
});

/** Returns the error for the first identifier of a request that is too long. */
export function identifierProblem(request: unknown): MillraceError | undefined {
  for (const [field, { error, label, max }] of limits) {
    const value = (request as Record<string, unknown>)[field];
    if (typeof value === "string" && value.length > max) {
      const message = `${label} has ${value.length} characters: shorten it to at most ${max}`;
      return new MillraceError(error, message);
    }
  }
  return undefined;
}

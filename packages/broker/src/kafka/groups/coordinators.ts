// Which broker coordinates a group, or the transactions of a transactional id: they are found in
// the same way.

import { errorCode } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { findCoordinator as findNatively } from "../../handlers/groups/groups.js";
import { groupResource } from "../../requests/authorization.js";
import { hostAndPort } from "../translation/addresses.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";

type Services = Needs<"advertisedUrl" | "controller" | "groups" | "nodeId">;

const TRANSACTION = 1;

async function find(
  broker: Services,
  { keys, keyType }: { readonly keys: readonly string[]; readonly keyType: number },
  call: KafkaCall,
) {
  if (keyType > TRANSACTION) {
    const message = "only groups and transactions have a coordinator";
    return keys.map((key) => nowhere(key, errorCode("INVALID_REQUEST"), message));
  }
  const { body } = await findNatively.handle(broker, { groupIds: keys }, call);
  return body.coordinators.map((found) =>
    found.errorCode === 0
      ? {
          key: found.groupId,
          nodeId: found.nodeId,
          ...hostAndPort(found.url),
          errorCode: 0,
          errorMessage: null,
        }
      : nowhere(found.groupId, kafkaCode(found.errorCode), found.errorMessage),
  );
}

const nowhere = (key: string, code: number, errorMessage: string | null) => ({
  key,
  nodeId: -1,
  host: "",
  port: -1,
  errorCode: code,
  errorMessage,
});

export const findCoordinator: KafkaOperation<"findCoordinator", Services> = {
  authorize: {
    group: "describe",
    // Only the keys of groups need a permission.
    whole: ({ coordinatorKeys, key, keyType }) =>
      keyType === 0 ? (key === "" ? coordinatorKeys : [key]).map(groupResource) : [],
  },
  audit: "none",
  quota: "exempt",
  sliced: { lists: [{ list: "coordinatorKeys", answers: "coordinators" }] },
  async handle(broker, { coordinatorKeys, key, keyType }, call) {
    if (call.version >= 4) {
      return { coordinators: await find(broker, { keys: coordinatorKeys, keyType }, call) };
    }
    const [one] = await find(broker, { keys: [key], keyType }, call);
    return one ?? {};
  },
  refuse: ({ coordinatorKeys, key }, { errorCode: code, errorMessage }) => ({
    ...nowhere(key, code, errorMessage),
    coordinators: coordinatorKeys.map((one) => nowhere(one, code, errorMessage)),
  }),
};

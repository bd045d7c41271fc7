// Ids for idempotent producers, and for those that write transactions.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { initProducerId as initNatively } from "../../handlers/transactions/init-producer-id.js";
import { clusterResource, transactionResource } from "../../requests/authorization.js";
import type { KafkaOperation } from "../translation/handler.js";
import { takeOver } from "./transactions.js";

type Services = Needs<
  "advertisedUrl" | "controller" | "groups" | "nodeId" | "nodes" | "partitions" | "producerIds"
>;

export const initProducerId: KafkaOperation<"initProducerId", Services> = {
  authorize: {
    cluster: "idempotentWrite",
    transactionalId: "write",
    whole: ({ transactionalId: id }) => [
      clusterResource,
      ...(id === null ? [] : [transactionResource(id)]),
    ],
  },
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { producerEpoch, producerId, transactionalId } = request;
    if (transactionalId === null) {
      const own = { transactionTimeoutMs: 0, groupId: null };
      const plain = { transactionalId, producerId, producerEpoch, ...own };
      const { body } = await initNatively.handle(broker, plain, call);
      return { errorCode: 0, ...body };
    }
    if (transactionalId === "") {
      throw new MillraceError("INVALID_REQUEST", "a transactional.id has at least one character");
    }
    // @platformatic/kafka sends 0 when it means none. That id was never issued.
    const former = producerId > 0 ? { producerId, epoch: producerEpoch } : null;
    const timeoutMs = request.transactionTimeoutMs;
    const next = await takeOver(broker, { transactionalId, former, timeoutMs }, call);
    return { errorCode: 0, producerId: next.producerId, producerEpoch: next.epoch };
  },
  refuse: (_, { errorCode }) => ({ errorCode, producerEpoch: -1 }),
};

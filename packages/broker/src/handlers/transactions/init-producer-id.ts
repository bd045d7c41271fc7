// A producer id for an idempotent producer. Always a new one, as in Kafka: the producer counts its
// epochs by itself (KIP-360), and only it knows the last one it used. One that writes transactions
// gets its epochs from their coordinator.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import type { ConnectionOperation } from "../base/handler.js";

type Services = Needs<"groups" | "producerIds">;

export const initProducerId: ConnectionOperation<"initProducerId", Services> = {
  authorize: onCluster("idempotentWrite"),
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { groupId, transactionalId, transactionTimeoutMs: timeoutMs } = request;
    if (transactionalId !== null) {
      throw new MillraceError(
        "INVALID_REQUEST",
        "transactional ids are for Kafka's clients; Millrace's own need none: client.transaction(...)",
      );
    }
    const producerId = await broker.producerIds.allocate(
      (id) => groupId === null || broker.groups.fits(id, groupId),
    );
    if (timeoutMs === 0) {
      return { body: { producerId, producerEpoch: 0 } };
    }
    const { transactions } = broker.groups;
    const { epoch } = await transactions.submit<"register">(producerId, {
      kind: "register",
      producerId,
      timeoutMs,
      owner: call.access.principal,
      clientId: call.caller.clientId,
    });
    call.caller.whenClosed(() => {
      // Without this word the transaction ends by its timeout.
      transactions
        .submit<"disconnected">(producerId, { kind: "disconnected", producerIds: [producerId] })
        .catch(() => undefined);
    });
    return { body: { producerId, producerEpoch: epoch } };
  },
};

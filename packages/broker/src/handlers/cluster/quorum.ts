// Describes and changes the metadata quorum.

import { olderBrokers } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import { within } from "../../util/within.js";
import type { NativeOperation } from "../base/handler.js";

type Services = Needs<"controller" | "runtime">;

export const describeQuorum: NativeOperation<"describeQuorum", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  handle({ controller, runtime }) {
    const { controllerId, endOffset, metadataVersion, progress, term, voters } = controller.quorum;
    const nowMs = runtime.clock.monotonicMs();
    return {
      body: {
        controllerId,
        term,
        metadataVersion,
        endOffset,
        voters: voters.map(({ nodeId }) => {
          const known = progress.find((voter) => voter.nodeId === nodeId);
          const silentMs = Math.round(nowMs - (known?.lastHeardMs ?? Number.NEGATIVE_INFINITY));
          return {
            nodeId,
            flushedOffset: known?.matchedOffset ?? -1,
            silentMs: Number.isFinite(silentMs) ? silentMs : -1,
          };
        }),
      },
    };
  },
};

export const alterVoters: NativeOperation<"alterVoters", Services> = {
  authorize: onCluster("alter"),
  audit: ({ voters }) => [`voters ${voters.join(",")}`],
  quota: "time",
  async handle(broker, { voters, timeoutMs }) {
    const { controller, runtime } = broker;
    if (new Set(voters).size !== voters.length || voters.length % 2 === 0) {
      throw new MillraceError(
        "INVALID_REQUEST",
        "name an odd number of brokers, each once: an even number bears no more failures than one less",
      );
    }
    const request = voters.map((nodeId) => {
      const directoryId = controller.image.brokers.get(nodeId)?.directoryId;
      if (directoryId === undefined) {
        throw new MillraceError("BROKER_ID_NOT_REGISTERED", `the cluster has no broker ${nodeId}`);
      }
      return { nodeId, directoryId };
    });
    await within(runtime.clock, timeoutMs, controller.submit("alterVoters", { voters: request }));
    return { body: {} };
  },
};

export const upgradeCluster: NativeOperation<"upgradeCluster", Services> = {
  authorize: onCluster("alter"),
  audit: ({ validateOnly }) => (validateOnly ? [] : ["cluster"]),
  quota: "time",
  async handle(broker, request) {
    const { timeoutMs, validateOnly } = request;
    const work = broker.controller.submit("upgradeMetadata", { validateOnly });
    const { from, to } = await within(broker.runtime.clock, timeoutMs, work);
    // A controller of an earlier release takes its own version for the newest.
    return { body: { from, to, olderBrokers: olderBrokers(broker.controller.image) } };
  },
};

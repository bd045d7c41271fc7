// The requests that read a queue's settings, and enforce its rate limit.

import { brokersInService, queueObjects } from "@millrace/controller";
import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { ofGroup } from "../../../../requests/authorization.js";
import type { QueueBroker } from "../../services.js";
import { createdTopicsOf } from "../../settings/queue-object.js";
import { QueueSettings } from "../../settings/queue-settings.js";

/** A broker that does not confirm a change within this time applies it when it has caught up. */
const CONFIRM_TIMEOUT_MS = 2_000;
const COORDINATOR_TIMEOUT_MS = 15_000;

/** Sends a request as a node, so the caller's rights must have been checked. */
export async function askCoordinator<
  Api extends "alterQueueSettings" | "configureQueue" | "createQueue" | "limitQueue",
>({ groups, nodes }: QueueBroker, api: Api, request: RequestOf<Api>): Promise<void> {
  const options = { channel: "control", timeoutMs: COORDINATOR_TIMEOUT_MS } as const;
  await nodes.request(await groups.locate(request.groupId), api, request, options);
}

/** Resolves when every broker that can be reached applies the group's current settings. */
export async function whenApplied(
  { controller, nodes }: Pick<QueueBroker, "controller" | "nodes">,
  groupId: string,
): Promise<void> {
  const options = { channel: "control", timeoutMs: CONFIRM_TIMEOUT_MS } as const;
  const confirmations = brokersInService(controller.image)
    .filter((nodeId) => nodeId !== controller.nodeId)
    .map((nodeId) =>
      nodes.request(nodeId, "describeQueueSettings", { groupId, catchesUp: true }, options),
    );
  await Promise.allSettled(confirmations);
}

/** @throws MillraceError `GROUP_ID_NOT_FOUND` for an ordinary group */
export async function assertQueue(broker: QueueBroker, groupId: string): Promise<void> {
  if ((await broker.groups.whenLoaded(groupId)).isOrdinary(groupId)) {
    const message = `${groupId} is an ordinary group; only a queue has a pause and limits`;
    throw new MillraceError("GROUP_ID_NOT_FOUND", message);
  }
}

export const describeQueueSettings: NativeOperation<"describeQueueSettings", QueueBroker> = {
  authorize: { group: "describe", whole: ofGroup },
  audit: "none",
  quota: "time",
  async handle(broker, { catchesUp, groupId }, { access }) {
    if (catchesUp) {
      await broker.freshMetadata.whenCurrent();
    }
    const { values } = new QueueSettings(groupId, broker);
    const createdTopics = createdTopicsOf(broker.controller.image, groupId).filter((name) =>
      access.shows("topic", name),
    );
    const queue = queueObjects.get(broker.controller.image, groupId);
    return {
      body: {
        ...values,
        expiresUnfinished: queue?.expiresUnfinished || undefined,
        createdTopics: createdTopics.length > 0 ? createdTopics : undefined,
      },
    };
  },
};

export const queuePermits: NativeOperation<"queuePermits", QueueBroker> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle({ fitness, rateLimits, registration }, request) {
    // Another broker may be the coordinator by now, and the two would grant twice the limit.
    if (fitness.mayBeReplaced(registration.isControllerSilent) || fitness.isOutdated) {
      throw new MillraceError("NOT_COORDINATOR");
    }
    const permits = rateLimits.grant(request);
    return permits instanceof Promise ? permits.then((body) => ({ body })) : { body: permits };
  },
};

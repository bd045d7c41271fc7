// The requests that set, read and enforce a queue's pause and rate limit.

import {
  brokersInService,
  type QueueSettingName,
  queueObjects,
  queueSettings,
  rateLimitText,
} from "@millrace/controller";
import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { groupText } from "../../../../requests/audit-texts.js";
import { ofGroup } from "../../../../requests/authorization.js";
import type { QueueBroker } from "../../services.js";
import { createdTopicsOf } from "../../settings/queue-object.js";
import { QueueSettings } from "../../settings/queue-settings.js";

/** A broker that does not confirm a change within this time applies it when it has caught up. */
const CONFIRM_TIMEOUT_MS = 2_000;

export type Given = { readonly groupId: string } & {
  readonly [Name in QueueSettingName]?: boolean | number | string | null | undefined;
};

/** Returns the entries for a request's fields that are named as settings. Null changes nothing. */
export const changesOf = (given: Given): { key: string; value: string }[] =>
  Object.entries(queueSettings).flatMap(([name, { key }]) => {
    const value = given[name as QueueSettingName] ?? null;
    return value === null ? [] : { key, value: String(value) };
  });

export const auditTexts = (given: Given): string[] =>
  changesOf(given).map(({ key, value }) => `${groupText(given.groupId)} ${key}=${value}`);

const givenIn = ({
  rateLimit,
  removesRateLimit,
  ...rest
}: RequestOf<"alterQueueSettings">): Given => ({
  ...rest,
  rateLimit: rateLimit !== null || removesRateLimit ? rateLimitText(rateLimit) : null,
});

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

export const alterQueueSettings: NativeOperation<"alterQueueSettings", QueueBroker> = {
  authorize: { group: "alterConfigs", whole: ofGroup },
  audit: (request) => auditTexts(givenIn(request)),
  quota: "time",
  async handle(broker, request) {
    const { groupId } = request;
    await assertQueue(broker, groupId);
    const settings = new QueueSettings(groupId, broker);
    if (settings.values.rateLimit === null && request.rateLimit !== null) {
      await broker.rateLimits.begin(groupId, request.rateLimit);
    }
    try {
      const changes = changesOf(givenIn(request));
      await broker.controller.submit("alterGroupConfig", { groupId, changes, validateOnly: false });
    } finally {
      if (settings.values.rateLimit === null) {
        await broker.rateLimits.forget(groupId);
      }
    }
    await whenApplied(broker, groupId);
    return { body: {} };
  },
};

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

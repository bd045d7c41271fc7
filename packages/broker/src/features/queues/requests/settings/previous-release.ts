// Translates between `configureQueue` and the two requests of 0.11.0: those of its clients, and those
// for a coordinator that still runs it. 0.13.0 deletes this file.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { ofGroup } from "../../../../requests/authorization.js";
import type { QueueBroker } from "../../services.js";
import { applyChange, auditTexts, type ConfiguringBroker } from "./configure-queue.js";
import { askCoordinator } from "./operations.js";

type Change = RequestOf<"configureQueue">;

const adapter = <Api extends "alterQueueSettings" | "limitQueue">(
  body: ResponseOf<Api>,
  changeOf: (request: RequestOf<Api>) => Change,
): NativeOperation<Api, ConfiguringBroker> => ({
  authorize: { group: "alterConfigs", whole: ofGroup },
  audit: (request) => auditTexts(changeOf(request)),
  quota: "time",
  async handle(broker, request) {
    await applyChange(broker, changeOf(request));
    return { body };
  },
});

export const alterQueueSettings: NativeOperation<"alterQueueSettings", ConfiguringBroker> = adapter(
  {},
  ({ groupId, paused, rateLimit, removesRateLimit }) => ({
    groupId,
    settings: {
      paused: paused ?? undefined,
      rateLimit: rateLimit ?? (removesRateLimit ? null : undefined),
    },
  }),
);

export const limitQueue: NativeOperation<"limitQueue", ConfiguringBroker> = adapter(
  { isWhole: true },
  ({
    expiresUnfinished: _,
    groupId,
    maxRunning,
    maxRunningPerKey,
    pauseKeys,
    resumeKeys,
    ...others
  }) => ({
    groupId,
    pauseKeys,
    resumeKeys,
    settings: {
      maxRunning: maxRunning ?? undefined,
      maxRunningPerKey: maxRunningPerKey ?? undefined,
      ...others,
    },
  }),
);

/** Sends the settings of a queue's definition. */
export async function configureAtPreviousRelease(
  broker: QueueBroker,
  { groupId, settings }: Change,
): Promise<void> {
  const {
    keepUnfinished,
    limitPerKey,
    lockMs,
    maxRunning,
    maxRunningPerKey,
    prioritized,
    rateLimit,
  } = settings;
  if (rateLimit !== undefined) {
    const request = { groupId, paused: null, rateLimit, removesRateLimit: rateLimit === null };
    await askCoordinator(broker, "alterQueueSettings", request);
  }
  await askCoordinator(broker, "limitQueue", {
    groupId,
    maxRunning: maxRunning === null ? 0 : (maxRunning ?? null),
    maxRunningPerKey: maxRunningPerKey === null ? 0 : (maxRunningPerKey ?? null),
    limitPerKey,
    lockMs,
    prioritized: prioritized ?? undefined,
    keepUnfinished: keepUnfinished ?? undefined,
    expiresUnfinished: keepUnfinished === undefined ? undefined : keepUnfinished === false,
  });
}

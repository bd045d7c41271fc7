// The request that changes a queue's settings and its paused keys. It runs on the group's coordinator.

import {
  groupConfig,
  keyWord,
  LIMITED_TOPIC_KEY,
  type PausedKeysChange,
  queueSettings,
  rateLimitText,
} from "@millrace/controller";
import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { groupText } from "../../../../requests/audit-texts.js";
import { ofGroup } from "../../../../requests/authorization.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import type { KeyPauses } from "./key-pauses.js";
import { assertQueue, whenApplied } from "./operations.js";
import { checkedEntries, entriesOf, type SettingEntry } from "./setting-entries.js";
import { partitionsText, topicsOfQueue } from "./single-partition.js";

type Request = RequestOf<"configureQueue">;
export type ConfiguringBroker = QueueBroker & { readonly keyPauses: KeyPauses };

const pausedKeysIn = ({ pauseKeys, resumeKeys }: Request): PausedKeysChange | undefined =>
  (pauseKeys ?? resumeKeys) && {
    pause: pauseKeys?.map(keyWord) ?? [],
    resume: resumeKeys?.map(keyWord) ?? [],
  };

const isOn = ({ setting, value }: SettingEntry): boolean => value !== setting.off;

export function auditTexts(request: Request): string[] {
  const group = groupText(request.groupId);
  const { pause = [], resume = [] } = pausedKeysIn(request) ?? {};
  return [
    ...entriesOf(request.settings).map(({ setting, value }) => `${group} ${setting.key}=${value}`),
    ...pause.map((word) => `${group} pause key ${word}`),
    ...resume.map((word) => `${group} resume key ${word}`),
  ];
}

export const configureQueue: NativeOperation<"configureQueue", ConfiguringBroker> = {
  authorize: { group: "alterConfigs", whole: ofGroup },
  audit: auditTexts,
  quota: "time",
  async handle(broker, request) {
    await applyChange(broker, request);
    return { body: {} };
  },
};

/** Resolves when every broker that can be reached applies the change. */
export async function applyChange(broker: ConfiguringBroker, request: Request): Promise<void> {
  const { groupId, settings } = request;
  const given = checkedEntries(settings);
  const pausedKeys = pausedKeysIn(request);
  await assertQueue(broker, groupId);
  await broker.freshMetadata.whenCurrent();
  if (given.length === 0) {
    return pausedKeys && (await broker.keyPauses.change(groupId, pausedKeys));
  }
  const config = groupConfig(broker.controller.image, groupId);
  const changes = [
    ...given
      .filter((it) => isOn(it) || config?.has(it.setting.key))
      .map(({ setting, value }) => ({ key: setting.key, value: value || null })),
    ...(await limitedTopicEntries(broker, groupId, given)),
  ];
  const change = { groupId, changes, ...(pausedKeys && { pausedKeys }), validateOnly: false };
  const { keepUnfinished } = settings;
  if (keepUnfinished !== undefined) {
    // This setting has a second entry, which a refused change must leave alone too.
    await broker.controller.submit("alterGroupConfig", { ...change, validateOnly: true });
    const expiresUnfinished = keepUnfinished === false;
    await broker.controller.submit("alterQueue", { groupId, expiresUnfinished });
  }
  const current = new QueueSettings(groupId, broker);
  const rateLimit = queueSettings.rateLimit.parse(rateLimitText(settings.rateLimit ?? null));
  if (rateLimit !== null && current.values.rateLimit === null) {
    await broker.rateLimits.begin(groupId, rateLimit);
  }
  try {
    await broker.controller.submit("alterGroupConfig", change);
  } finally {
    if (settings.rateLimit !== undefined && current.values.rateLimit === null) {
      await broker.rateLimits.forget(groupId);
    }
  }
  await whenApplied(broker, groupId);
}

/**
 * Names the topic that must keep one partition, because the controller does not know which one a group reads.
 * @throws MillraceError `INVALID_CONFIG` if a setting needs one partition, and the queue has several
 */
async function limitedTopicEntries(
  broker: QueueBroker,
  groupId: string,
  entries: readonly SettingEntry[],
): Promise<{ key: string; value: string }[]> {
  const need = entries.findLast((it) => isOn(it) && it.setting.onePartition)?.setting.onePartition;
  if (need === undefined) {
    return [];
  }
  const topics = await topicsOfQueue(broker, groupId);
  const several = partitionsText(topics);
  if (several !== undefined) {
    const message = `${need.subject} needs a queue of one partition, but ${groupId} reads ${several}; ${need.remedy}`;
    throw new MillraceError("INVALID_CONFIG", message);
  }
  return topics.map(({ name }) => ({ key: LIMITED_TOPIC_KEY, value: name }));
}

// A restored topic may have unfinished jobs that are older than its retention. The next pass would
// delete them, unless something keeps them from the start.

import { groupConfig, queueSettings } from "@millrace/controller";
import { pasteable } from "@millrace/protocol";
import { keepingQueues, recordQueue } from "../../queues/shared.js";
import type { StorageBroker } from "../services.js";
import type { Found } from "./backup-choice.js";

/** Keeps the jobs that the backup's queues kept. Resolves to settings for the topic, and to warnings. */
export async function keepRestoredJobs(
  broker: StorageBroker,
  { backup, source }: Found,
  name: string,
): Promise<{ readonly config: Record<string, string>; readonly warnings: string[] }> {
  const { controller } = broker;
  const before = keepingQueues(backup.image)(source.name);
  if (before.length > 0 && name !== source.name) {
    const command = pasteable`millrace topics alter ${name} --set retention.ms=7d`;
    const warning = `No queue keeps the unfinished jobs of ${name}, so it has retention.ms=-1. To limit that: ${command}`;
    return { config: { "retention.ms": "-1" }, warnings: [warning] };
  }
  const { command, key, off } = queueSettings.keepUnfinished;
  const now = keepingQueues(controller.image)(name);
  const warnings: string[] = [];
  // A queue without the setting keeps its jobs again once its group is restored.
  const hadSetting = (id: string): boolean => groupConfig(backup.image, id)?.get(key) === "true";
  for (const groupId of before.filter((id) => hadSetting(id) && !now.includes(id))) {
    const changes = [{ key, value: "true" }];
    await controller.submit("alterGroupConfig", { groupId, changes, validateOnly: false });
    await recordQueue(broker, { groupId, subscriptions: [name] });
    warnings.push(
      `The queue ${groupId} keeps its unfinished jobs again, as at the backup. To end that: ${command(groupId, off)}`,
    );
  }
  return { config: {}, warnings };
}

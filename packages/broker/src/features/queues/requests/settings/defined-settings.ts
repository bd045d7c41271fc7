// Applies the settings of a queue's definition. An equal setting is left alone, so that a worker needs no
// permission to change it.

import { queueObjects } from "@millrace/controller";
import { isMillraceError, type RequestOf } from "@millrace/protocol";
import { asPart } from "../../../../requests/execute.js";
import type { Call } from "../../../../requests/operation.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import { configureQueue } from "./configure-queue.js";
import { askCoordinator } from "./operations.js";
import { configureAtPreviousRelease } from "./previous-release.js";
import { checkedEntries, storedText } from "./setting-entries.js";

type Request = RequestOf<"ensureQueue">;
type Settings = Request["settings"];
type Name = keyof Settings;

const textOf = (value: Settings[Name]): string =>
  value !== null && typeof value === "object"
    ? `${value.max} jobs in ${value.perMs} ms`
    : String(value);

/** Describes a setting that protects something. Without one, a worker could flood what its definition protects. */
function inForceText(name: Name, value: Settings[Name]): string | undefined {
  const flags: Partial<Record<Name, string>> = {
    prioritized: "order by priority",
    keepUnfinished: "unfinished jobs",
  };
  return value
    ? (flags[name] ?? `${name === "rateLimit" ? "rate limit" : name} of ${textOf(value)}`)
    : undefined;
}

/** Resolves to a warning for each setting that a worker leaves as it is. */
export async function applySettings(
  broker: QueueBroker,
  { queue: groupId, role, settings: wanted }: Request,
  call: Call,
): Promise<string[]> {
  const stored = new QueueSettings(groupId, broker).values;
  const expires = queueObjects.get(broker.controller.image, groupId)?.expiresUnfinished === true;
  const actual: Settings = { ...stored, keepUnfinished: stored.keepUnfinished ?? !expires };
  // A sender only turns flags on.
  const given = checkedEntries(wanted).filter(
    ({ name }) => role !== "sender" || wanted[name] === true,
  );
  const differing = given
    .filter(({ name, setting, value }) => value !== storedText(setting, actual[name]))
    .map(({ name }) => name);
  const hidden = call.access.problemOf("describe", "group", groupId);
  const forbidden = call.access.problemOf("alterConfigs", "group", groupId);
  if (role !== "sender" && given.length > 0 && hidden !== undefined) {
    throw hidden;
  }
  if (forbidden !== undefined && (role === "sender" || differing.length === 0)) {
    return [];
  }
  const inForce = differing.flatMap((name) => inForceText(name, actual[name]) ?? []);
  if (forbidden !== undefined && role === "worker" && inForce.length === differing.length) {
    return inForce.map(
      (limit) =>
        `the queue keeps its ${limit}, because this worker may not change it; grant it alterConfigs on the group, or call ready() as a user who has that right`,
    );
  }
  // Even the default is stored, because a rollback needs it.
  const isImplied = wanted.keepUnfinished === true && stored.keepUnfinished === undefined;
  const changed = [...differing, ...(isImplied ? (["keepUnfinished"] as const) : [])];
  if (changed.length > 0) {
    const settings = Object.fromEntries(changed.map((name) => [name, wanted[name]]));
    await asPart(broker, call, {
      name: "configureQueue",
      operation: { ...configureQueue, handle: atCoordinator },
      request: { groupId, settings },
    });
  }
  return [];
}

async function atCoordinator(
  broker: QueueBroker,
  request: RequestOf<"configureQueue">,
): Promise<{ readonly body: Record<string, never> }> {
  await askCoordinator(broker, "configureQueue", request).catch((error: unknown) => {
    if (!isMillraceError(error) || error.code !== "UNSUPPORTED_VERSION") {
      throw error;
    }
    return configureAtPreviousRelease(broker, request);
  });
  return { body: {} };
}

// Applies the settings of a queue's definition. An equal setting is left alone, so that a worker needs no
// permission to change it.

import { queueObjects } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import { asPart } from "../../../../requests/execute.js";
import type { Call } from "../../../../requests/operation.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import { limitQueue } from "./limit-operations.js";
import { alterQueueSettings } from "./operations.js";

type Request = RequestOf<"ensureQueue">;
type Settings = Request["settings"];
type Name = keyof Settings;

const COORDINATOR_TIMEOUT_MS = 15_000;

/** Sends a request as a node, so the caller's rights must have been checked. */
export async function askCoordinator<
  Api extends "alterQueueSettings" | "createQueue" | "limitQueue",
>(
  { groups, nodes }: QueueBroker,
  api: Api,
  request: RequestOf<Api>,
): Promise<{ readonly body: Record<string, never> }> {
  const options = { channel: "control", timeoutMs: COORDINATOR_TIMEOUT_MS } as const;
  await nodes.request(await groups.locate(request.groupId), api, request, options);
  return { body: {} };
}

const textOf = (value: Settings[Name] = null): string =>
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
  const actual = {
    ...stored,
    prioritized: stored.prioritized === true,
    keepUnfinished: stored.keepUnfinished ?? !expires,
  };
  // A sender only turns flags on.
  const given = (Object.keys(wanted) as Name[]).filter((name) =>
    role === "sender" ? wanted[name] === true : wanted[name] !== undefined,
  );
  const differing = given.filter((name) => textOf(wanted[name]) !== textOf(actual[name]));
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
  await change(
    broker,
    groupId,
    Object.fromEntries(changed.map((name) => [name, wanted[name]])),
    call,
  );
  return [];
}

async function change(
  broker: QueueBroker,
  groupId: string,
  { rateLimit, ...limits }: Settings,
  call: Call,
): Promise<void> {
  if (rateLimit !== undefined) {
    const request = { groupId, paused: null, rateLimit, removesRateLimit: rateLimit === null };
    const handle = () => askCoordinator(broker, "alterQueueSettings", request);
    await asPart(broker, call, {
      name: "alterQueueSettings",
      operation: { ...alterQueueSettings, handle },
      request,
    });
  }
  if (Object.keys(limits).length > 0) {
    const { keepUnfinished, maxRunning, maxRunningPerKey } = limits;
    const request = {
      ...limits,
      groupId,
      maxRunning: maxRunning === null ? 0 : (maxRunning ?? null),
      maxRunningPerKey: maxRunningPerKey === null ? 0 : (maxRunningPerKey ?? null),
      expiresUnfinished: keepUnfinished === undefined ? undefined : !keepUnfinished,
    };
    const handle = () => askCoordinator(broker, "limitQueue", request);
    await asPart(broker, call, {
      name: "limitQueue",
      operation: { ...limitQueue, handle },
      request,
    });
  }
}

// This node's statistics, which `millrace top` and the dashboard share.

import type { TopicImage } from "@millrace/controller";
import { encodeCbor, MillraceError, type ResponseOf, topicStats } from "@millrace/protocol";
import type { LogStatus } from "@millrace/storage";
import type { Needs } from "../../broker-services.js";
import { idleMsOf, lagOf } from "../../coordinators/group-lags.js";
import { statsSeriesNames } from "../../monitoring/node-stats.js";
import { isStatsInterval } from "../../monitoring/stats-history.js";
import { inParallel } from "../../partitions/in-parallel.js";
import type { Partition } from "../../partitions/partition.js";
import { type CountBudget, countRecords } from "../../partitions/record-count.js";
import { onCluster } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import { within } from "../../util/within.js";
import type { NativeOperation } from "../base/handler.js";
import { shown } from "../groups/groups.js";
import { historyExpiresBy } from "./history-retention.js";
import { exceededLimits, heldLogsOf } from "./topic-retention.js";

type Services = Needs<
  | "clients"
  | "controller"
  | "extensions"
  | "figures"
  | "groups"
  | "nodeId"
  | "partitions"
  | "runtime"
  | "softwareVersion"
  | "stats"
>;

type StatsResponse = ResponseOf<"describeStats">;

const CLIENTS_MAX = 1_000;
/** One request reads this much, for this long, to count the records of transactions. */
const COUNTED_BYTES_MAX = 4 * 2 ** 20;
const COUNTING_MS_MAX = 200;
const statesByHarm: readonly LogStatus[] = ["online", "quarantined", "offline"];

export const describeStats: NativeOperation<"describeStats", Services> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle(broker, request, call) {
    const { intervalSeconds, points } = request;
    if (!isStatsInterval(intervalSeconds)) {
      throw new MillraceError("INVALID_REQUEST", "intervalSeconds is 1, 10 or 60");
    }
    const nowMs = broker.runtime.clock.nowMs();
    const { endedSecondsAgo, series } = broker.stats.history.read(intervalSeconds, points);
    const items: Uint8Array[] = [];
    const steps = call.caller.steps();
    const topics = request.topics ? [...broker.controller.image.topicsById.values()] : [];
    const budget = countBudget(broker);
    const estimated = new Set<string>();
    const visible = topics.filter(({ name }) => call.access.shows("topic", name));
    const undelivered = visible.flatMap((topic) => describeUndelivered(broker, topic));
    const exceededRetention: { topic: string; key: string }[] = [];
    const allLed = visible.flatMap((topic) => broker.partitions.ledOf(topic));
    const heldLogs = await heldLogsOf(broker, allLed, call.access);
    const letterTopics = await letterTopicsOf(broker, allLed);
    const losses = (request.groups && broker.extensions.groupHolds?.losses()) || [];
    const endedHolds = shown(losses, call.access)
      .filter(({ topicId }) => topicId === null || !call.access.topicProblem(topicId, "describe"))
      .map(({ groupId, message }) => ({ groupId, message }));
    for (const topic of visible) {
      const led = broker.partitions.ledOf(topic);
      exceededRetention.push(...exceededLimits(broker, led));
      let records = 0;
      for (const partition of led) {
        const count = await countRecords(partition, budget);
        records += count.records;
        if (!count.isExact) {
          estimated.add(topic.name);
        }
      }
      items.push(encodeCbor(describeTopic(broker, topic, led, records), topicStats));
      await steps.next();
    }
    return {
      body: {
        nodeId: broker.nodeId,
        softwareVersion: broker.softwareVersion,
        startedAtMs: broker.figures.platform.startedAtMs,
        nowMs,
        endMs: nowMs - endedSecondsAgo * 1000,
        intervalSeconds,
        series: statsSeriesNames.map((name, index) => ({ name, values: series[index] ?? [] })),
        clients: request.clients ? describeClients(broker) : [],
        groups: request.groups ? describeGroups(broker, call.access) : [],
        topics: [],
        ...(estimated.size > 0 && { estimatedTopics: [...estimated] }),
        ...(undelivered.length > 0 && { undelivered }),
        ...(exceededRetention.length > 0 && { exceededRetention }),
        ...(request.topics && { letterTopics }),
        ...(heldLogs.length > 0 && { heldLogs }),
        ...(endedHolds.length > 0 && { endedHolds }),
      },
      items,
    };
  },
};

/** The smallest logs come first, and a later request goes on where the time has ended. */
async function letterTopicsOf(
  { extensions: { letters }, runtime: { clock } }: Services,
  led: readonly Partition[],
): Promise<string[]> {
  const own = led.filter(({ topic }) => !topic.startsWith("__"));
  const unknown = own.filter((partition) => letters?.known(partition) === undefined);
  const endMs = clock.monotonicMs() + COUNTING_MS_MAX;
  await inParallel(
    unknown.sort((one, other) => one.log.sizeBytes - other.log.sizeBytes),
    async (partition) => {
      if (letters !== undefined && clock.monotonicMs() < endMs) {
        await within(clock, COUNTING_MS_MAX, letters.has(partition)).catch(() => undefined);
      }
    },
  );
  return [
    ...new Set(own.filter((partition) => letters?.known(partition)).map(({ topic }) => topic)),
  ];
}

function describeClients(broker: Services): StatsResponse["clients"] {
  return [...broker.clients()]
    .slice(-CLIENTS_MAX)
    .map(({ clientId, facts, number, remoteAddress }) => ({
      number,
      clientId,
      software: facts.software,
      address: remoteAddress,
      connectedAtMs: facts.connectedAtMs,
      receivedBytes: facts.receivedBytes,
      sentBytes: facts.sentBytes,
    }));
}

function describeGroups(broker: Services, access: Access): StatsResponse["groups"] {
  const find = broker.partitions.hosted.bind(broker.partitions);
  return broker.groups.all().flatMap((coordinator) =>
    shown([...coordinator.overview()], access).map((group) => {
      const { groupId, memberCount, state, topics } = lagOf(group, find);
      const lag = topics.reduce((sum, { records }) => sum + records, 0);
      const names = topics.map(({ topic }) => topic);
      const visible = names.filter((name) => access.shows("topic", name));
      const stats = { groupId, state, memberCount, lag, topics: visible };
      return memberCount === 0 && lag > 0
        ? { ...stats, idleMs: idleMsOf(group, broker.runtime.clock.nowMs()) }
        : stats;
    }),
  );
}

function describeUndelivered(
  { partitions }: Services,
  { isInternal, name: topic, topicId }: TopicImage,
): NonNullable<StatsResponse["undelivered"]> {
  const counts = isInternal ? [] : [...partitions.undelivered.of(topicId)];
  return counts.map(([reason, records]) => ({ topic, reason, records }));
}

/** Since the start it was seen; from before, the newest records tell. */
function lastAppendOf(led: readonly Partition[]): number {
  const seenMs = led[0]?.traffic.lastAppendMs ?? -1;
  return seenMs >= 0 ? seenMs : Math.max(-1, ...led.map(({ log }) => log.newestTimestamp));
}

function countBudget({ runtime: { clock } }: Services): CountBudget {
  const endMs = clock.monotonicMs() + COUNTING_MS_MAX;
  return { bytes: COUNTED_BYTES_MAX, isOverdue: () => clock.monotonicMs() > endMs };
}

function describeTopic(
  broker: Services,
  topic: TopicImage,
  led: readonly Partition[],
  records: number,
): StatsResponse["topics"][number] {
  const { isInternal, name, partitions, topicId } = topic;
  const sum = (of: (partition: (typeof led)[number]) => number): number =>
    led.reduce((total, partition) => total + of(partition), 0);
  const traffic = led[0]?.traffic;
  const worst = Math.max(0, ...led.map(({ log }) => statesByHarm.indexOf(log.state)));
  return {
    name,
    topicId,
    isInternal,
    partitionCount: partitions.length,
    ledCount: led.length,
    records,
    sizeBytes: sum(({ log }) => log.sizeBytes),
    appendedRecords: traffic?.appendedRecords ?? 0,
    appendedBytes: traffic?.appendedBytes ?? 0,
    fetchedBytes: traffic?.fetchedBytes ?? 0,
    lastAppendMs: lastAppendOf(led),
    cleanupPolicy: led[0]?.log.config.cleanupPolicy ?? "",
    state: statesByHarm[worst] ?? "online",
    historyExpiresBy: historyExpiresBy(broker, led),
  };
}

// Whether a broker is there. Each heartbeat extends the session; a broker whose session expires is
// fenced. The sessions are timers and nothing else: they are never written, and a new controller
// gives every broker a full one.

import type { TimerChange } from "@millrace/coordinator";
import type { NodeId, Offset } from "@millrace/protocol";
import type { BrokerImage, MetadataImage, PartitionImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { tightDisks } from "../partitions/disk-room.js";
import {
  changePartitions,
  type PartitionWish,
  replicationRules,
  without,
} from "../partitions/partition-state.js";
import {
  type CommandContext,
  type CommandOutcome,
  type MetadataCommand,
  refusal,
} from "./command.js";

const SESSION_TIMEOUT_MS_DEFAULT = 2000;
/**
 * A timer that is late by this fraction of the session shows that the controller itself stalled.
 */
const STALL_PART = 1 / 4;

export interface BrokerIncarnation {
  readonly nodeId: NodeId;
  readonly brokerEpoch: number;
}

export interface BrokerHeartbeatRequest extends BrokerIncarnation {
  /** How far the broker's own disk has the metadata log; -1 or missing: it does not say. */
  readonly metadataOffset?: Offset;
}

export interface BrokerHeartbeatResponse {
  readonly isFenced: boolean;
}

/** A fenced broker that sends a heartbeat again may lead and rejoin the in-sync replicas. */
export function brokerHeartbeat(
  image: MetadataImage,
  request: BrokerHeartbeatRequest,
  context: CommandContext,
): CommandOutcome<BrokerHeartbeatResponse> {
  const { metadataOffset = -1 } = request;
  const broker = incarnationOf(image, request);
  if ("error" in broker) {
    return broker;
  }
  const { brokerEpoch, isFenced } = broker;
  const heard = { heardBrokerEpoch: brokerEpoch, heardMetadataOffset: metadataOffset };
  return {
    ok: true,
    records: isFenced
      ? unfencingRecords(image, { ...broker, ...heard })
      : image.brokers.size > 1 && isNews(broker, metadataOffset, context)
        ? [brokerChange(broker, heard)]
        : [],
    response: { isFenced: false },
    isDivisible: isFenced,
    timers: sessionTimer(request, context),
  };
}

/**
 * Written once for each change of the metadata, so that the next controller can tell a disk that
 * was set back, too: also that of the one before.
 */
function isNews(
  { brokerEpoch, heardBrokerEpoch, heardMetadataOffset }: BrokerImage,
  metadataOffset: Offset,
  { lastChangeOffset }: CommandContext,
): boolean {
  const hasChange = metadataOffset > lastChangeOffset && heardMetadataOffset <= lastChangeOffset;
  return heardBrokerEpoch !== brokerEpoch || hasChange;
}

/** Its connection closed, and its address refuses a new one; or its session has ended. */
export function fenceBroker(
  image: MetadataImage,
  request: BrokerIncarnation,
): CommandOutcome<null> {
  const broker = image.brokers.get(request.nodeId);
  const isOver =
    broker === undefined || broker.brokerEpoch !== request.brokerEpoch || broker.isFenced;
  return {
    ok: true,
    records: isOver ? [] : fencingRecords(image, broker),
    response: null,
    isDivisible: true,
    timers: isOver ? [] : [{ timer: timerName(request.nodeId), atMs: null }],
  };
}

export interface ControlledShutdownResponse {
  /**
   * The number of partitions that no other replica can lead. They are leaderless once the broker
   * stops.
   */
  readonly remainingLeaders: number;
}

/** Before a broker stops, others lead, and no leader waits for it any more. */
export function controlledShutdown(
  image: MetadataImage,
  request: BrokerIncarnation,
): CommandOutcome<ControlledShutdownResponse> {
  const broker = incarnationOf(image, request);
  if ("error" in broker) {
    return broker;
  }
  const { nodeId } = broker;
  const rules = replicationRules(image, { ...broker, isShuttingDown: true });
  let remainingLeaders = 0;
  const records = [
    ...changePartitions(image, rules, ({ isr, leader }) => {
      const isReplaceable = isr.includes(nodeId) && isr.some(rules.mayLead);
      remainingLeaders += leader === nodeId && !isReplaceable ? 1 : 0;
      return isReplaceable ? { isr: without(isr, [nodeId]) } : undefined;
    }),
    // A node that is alone writes nothing that the release before it does not know.
    ...(image.brokers.size === 1 ? [] : [brokerChange(broker, { isShuttingDown: true })]),
  ];
  return { ok: true, records, response: { remainingLeaders }, isDivisible: true };
}

export interface ReportDiskRequest extends BrokerIncarnation {
  /** It takes no records for want of space. */
  readonly isDiskFull: boolean;
}

/**
 * While a broker's disk is full, others lead what they can, and no leader waits for it where enough
 * other replicas are in sync. With room again it catches up, and may lead as before.
 */
export function reportDisk(image: MetadataImage, request: ReportDiskRequest): CommandOutcome<null> {
  const broker = incarnationOf(image, request);
  if ("error" in broker) {
    return broker;
  }
  const { isDiskFull, nodeId } = request;
  const rules = replicationRules(image, { ...broker, isDiskFull });
  const wishOf = (partition: PartitionImage): PartitionWish => {
    const others = without(partition.isr, [nodeId]);
    return isDiskFull && others.length >= rules.minInsyncReplicas(partition) ? { isr: others } : {};
  };
  const records =
    broker.isDiskFull === isDiskFull
      ? []
      : [
          ...changePartitions(image, rules, (partition) =>
            partition.replicas.includes(nodeId) ? wishOf(partition) : undefined,
          ),
          brokerChange(broker, { isDiskFull }),
        ];
  return { ok: true, records, response: null, isDivisible: true };
}

/** New partitions avoid a broker while its disk is above `balancer.disk.max.percent`. */
export function reportDiskUse(
  image: MetadataImage,
  request: BrokerIncarnation & { readonly isTight: boolean },
): CommandOutcome<null> {
  const broker = incarnationOf(image, request);
  const record = tightDisks.record(String(request.nodeId), request.isTight ? "true" : null);
  return "error" in broker ? broker : { ok: true, records: [record], response: null };
}

export interface EndSessionRequest extends BrokerIncarnation {
  readonly dueMs: number;
  readonly wasExtended: boolean;
}

/**
 * The timer's command. After its own stall the controller waits again for as long, because
 * heartbeats may have been lost with their connections (KAFKA-15019).
 */
export function endBrokerSession(
  image: MetadataImage,
  request: EndSessionRequest,
  context: CommandContext,
): CommandOutcome<null> {
  const timeoutMs = sessionTimeoutMs(context);
  const lateMs = context.monotonicMs - request.dueMs;
  if (request.wasExtended || lateMs < timeoutMs * STALL_PART) {
    return fenceBroker(image, request);
  }
  const delayMs = Math.min(lateMs, timeoutMs);
  const timers = sessionTimer(request, context, { delayMs, wasExtended: true });
  return { ok: true, records: [], response: null, timers };
}

/** None for the controller's own broker: while one of the two works, so does the other. */
export function sessionTimer(
  { nodeId, brokerEpoch }: BrokerIncarnation,
  context: Pick<CommandContext, "controllerId" | "monotonicMs" | "policy">,
  { delayMs = sessionTimeoutMs(context), wasExtended = false } = {},
): readonly TimerChange<MetadataCommand>[] {
  if (nodeId === context.controllerId) {
    return [];
  }
  const atMs = context.monotonicMs + delayMs;
  const request: EndSessionRequest = { nodeId, brokerEpoch, dueMs: atMs, wasExtended };
  return [{ timer: timerName(nodeId), atMs, command: { name: "endBrokerSession", request } }];
}

/** The broker, if it is still this incarnation. */
export function incarnationOf(
  image: MetadataImage,
  { nodeId, brokerEpoch }: BrokerIncarnation,
): BrokerImage | ReturnType<typeof refusal> {
  const broker = image.brokers.get(nodeId);
  return broker?.brokerEpoch === brokerEpoch
    ? broker
    : refusal(
        "STALE_BROKER_EPOCH",
        `broker ${nodeId} is registered with epoch ${broker?.brokerEpoch ?? "none"}, not ${brokerEpoch}: register again`,
      );
}

export function brokerChange(
  broker: BrokerImage,
  change: Partial<
    Pick<
      BrokerImage,
      | "isFenced"
      | "isShuttingDown"
      | "isDraining"
      | "isDiskFull"
      | "heardBrokerEpoch"
      | "heardMetadataOffset"
    >
  >,
): MetadataRecord {
  const { nodeId, brokerEpoch, isFenced, isShuttingDown, isDraining, isDiskFull } = broker;
  const { heardBrokerEpoch, heardMetadataOffset } = broker;
  const heard = { heardBrokerEpoch, heardMetadataOffset };
  const state = { isFenced, isShuttingDown, isDraining, isDiskFull, ...heard };
  return {
    kind: "brokerRegistrationChange",
    body: { nodeId, brokerEpoch, ...state, ...change },
  };
}

const timerName = (nodeId: NodeId): string => `session/${nodeId}`;

export const sessionTimeoutMs = ({ policy }: Pick<CommandContext, "policy">): number =>
  policy.brokerSessionTimeoutMs ?? SESSION_TIMEOUT_MS_DEFAULT;

/** It leaves all ISRs, and others lead in its place, in the same batch. */
function fencingRecords(image: MetadataImage, broker: BrokerImage): readonly MetadataRecord[] {
  const { nodeId } = broker;
  const rules = replicationRules(image, { ...broker, isFenced: true });
  return [
    ...changePartitions(image, rules, ({ isr }) =>
      isr.includes(nodeId) ? { isr: without(isr, [nodeId]) } : undefined,
    ),
    brokerChange(broker, { isFenced: true }),
  ];
}

/** It leads what had no leader, if it may. */
function unfencingRecords(image: MetadataImage, broker: BrokerImage): readonly MetadataRecord[] {
  const state = { isFenced: false, isShuttingDown: false };
  const rules = replicationRules(image, { ...broker, ...state });
  return [
    ...changePartitions(image, rules, ({ leader }) => (leader === -1 ? {} : undefined)),
    brokerChange(broker, state),
  ];
}

// A cluster's problems and their remedies, as text, worst first. Pure.

import type { NodeId } from "@millrace/protocol";
import { pasteable } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { hostCount, hostOf } from "../image/hosts.js";
import {
  type BrokerImage,
  type MetadataImage,
  minInsyncReplicas,
} from "../image/metadata-image.js";
import { brokerFaults } from "./broker-faults.js";
import { brokersDown, drainAdvice } from "./brokers-down.js";
import { configurationProblems } from "./configuration-problems.js";
import { isFault, takesRecords } from "./fitness.js";
import { strandedOn } from "./former-disks.js";
import { allPartitions, brokerNames, examples, type Found } from "./health-text.js";
import { holdProblems } from "./holds.js";
import { lossProblems } from "./losses.js";
import { goalOf, isMoving } from "./partition-state.js";
import { replicasMax } from "./placement.js";
import type { ClusterProblem, Problem } from "./problem.js";
import { without } from "./replica-sets.js";
import { stoppedDrain } from "./stop-obstacles.js";
import { storedReplicas } from "./wanted-replicas.js";

export type { ClusterProblem };

/** The image is frozen then, and may still show the controller as running and in sync. */
export interface ControllerOutage {
  /** The last one; -1: not known. */
  readonly controllerId: NodeId;
  /** The voters, of which a majority must work to elect a controller. */
  readonly voters: readonly NodeId[];
  /** The node that cannot reach the controller. */
  readonly nodeId: NodeId;
}

/**
 * @param fullNodeId a broker whose full disk the metadata does not show
 * @param refusals why nodes were not let in, with what to do
 * @param stalls background work of the brokers that keeps failing
 * @param loads the brokers whose coordinators are still loading
 * @param suspicions faults that the reporting broker sees, although the metadata does not show them
 */
export function clusterProblems(
  image: MetadataImage,
  {
    outage,
    fullNodeId,
    refusals = [],
    stalls = [],
    loads = [],
    suspicions = [],
    hasBackups = false,
  }: {
    readonly outage?: ControllerOutage | undefined;
    readonly fullNodeId?: NodeId | undefined;
    readonly refusals?: readonly string[];
    readonly stalls?: readonly ClusterProblem[];
    readonly loads?: readonly ClusterProblem[];
    readonly suspicions?: readonly ClusterProblem[];
    readonly hasBackups?: boolean;
  } = {},
): readonly ClusterProblem[] {
  const partitions = allPartitions(image);
  // Every command that changes the metadata needs a controller.
  const takesCommands = outage === undefined;
  const problems = [
    ...controllerGone(image, partitions, outage),
    ...leaderless(image, partitions, takesCommands),
    ...belowMinimum(image, partitions, takesCommands),
    ...disksFull(image, partitions, fullNodeId),
    ...holdProblems(image),
    ...brokersDown(image, partitions, takesCommands).map(warning("broker-down")),
    ...lossProblems(image),
    ...refusals.map(warning("node-refused")),
    ...stalls,
    ...loads,
    ...catchingUp(image, partitions, outage),
    ...missingListeners(image),
    ...(takesCommands ? configurationProblems(image) : []),
    ...(takesCommands ? withoutSpare(image, partitions) : []),
    ...(takesCommands ? stoppedDrains(image, partitions) : []),
    ...moving(
      partitions,
      stalls.some(({ severity }) => severity !== "notice"),
    ),
    ...(takesCommands ? single(image, partitions, hasBackups) : []),
  ];
  return worstFirst([...suspicions, ...brokerFaults(image, partitions)], problems);
}

/** A broker's fault is the likely cause of any error, so it is as severe and stands before it. */
function worstFirst(
  faults: readonly ClusterProblem[],
  problems: readonly ClusterProblem[],
): ClusterProblem[] {
  const hasError = problems.some(({ severity }) => severity === "error");
  const causes = faults.map(
    (fault): ClusterProblem =>
      hasError && fault.severity === "warning" ? { ...fault, severity: "error" } : fault,
  );
  return [...causes, ...problems].sort((one, other) => RANKS[one.severity] - RANKS[other.severity]);
}

const RANKS = { error: 0, warning: 1, notice: 2 } as const;

const warning =
  (code: Problem["code"]) =>
  (message: string): Problem => ({ code, severity: "warning", message });

function* controllerGone(
  image: MetadataImage,
  partitions: readonly Found[],
  outage: ControllerOutage | undefined,
): Iterable<Problem> {
  if (outage === undefined) {
    return;
  }
  const { controllerId, nodeId, voters } = outage;
  if (voters.length > 1) {
    const needed = Math.floor(voters.length / 2) + 1;
    const message = `Broker ${nodeId} knows of no broker that decides the cluster's metadata: ${needed} of ${brokerNames(voters, "and")} must run and reach each other. Until then no broker takes over from another, and no topic can be created.`;
    yield { code: "no-controller", severity: "error", message };
    return;
  }
  const broker = image.brokers.get(controllerId);
  const at = broker?.nodeUrl ? ` (${broker.nodeUrl})` : "";
  const [state, advice] =
    broker?.isShuttingDown === true
      ? ["was stopped", "start it again"]
      : [
          `does not answer broker ${nodeId}`,
          "start it again on its own disk, or mend the network between the two",
        ];
  const waiting = partitions.filter(({ partition }) => partition.isr.includes(controllerId));
  const effect =
    waiting.length === 0
      ? ""
      : `${counted(waiting.length, "partition")} ${waiting.length === 1 ? "takes" : "take"} no records with acks=all (${examples(waiting)}), `;
  const message = `Broker ${controllerId}${at}, which alone holds the cluster's metadata, ${state}: ${advice}. Until then ${effect}no broker takes over from another, and no topic can be created.`;
  yield { code: "no-controller", severity: "error", message };
}

/** No command starts one node of `--nodes`. */
function isOnRunningHost({ brokers }: MetadataImage, nodeId: NodeId): boolean {
  const own = brokers.get(nodeId);
  const running = [...brokers.values()].filter((other) => other !== own && !other.isFenced);
  return own !== undefined && running.map(hostOf).includes(hostOf(own));
}

function* leaderless(
  image: MetadataImage,
  partitions: readonly Found[],
  takesCommands: boolean,
): Iterable<Problem> {
  const found = partitions.filter(({ partition }) => partition.leader === -1);
  const canReturn = ({ partition }: Found): boolean =>
    partition.eligibleLeaderReplicas.some((node) => image.brokers.has(node));
  const waiting = found.filter(canReturn);
  const lost = found.filter((item) => !canReturn(item));
  const what = (items: readonly Found[]): string =>
    `${counted(items.length, "partition")} can be neither read nor written (${examples(items)})`;
  if (waiting.length > 0) {
    const nodes = waiting.flatMap(({ partition }) => partition.eligibleLeaderReplicas);
    const verb = [...new Set(nodes)].every((node) => isOnRunningHost(image, node))
      ? "the host must restart"
      : "start";
    const hasSurvivor = waiting.some(({ partition }) =>
      partition.replicas.some((node) => image.brokers.get(node)?.isFenced === false),
    );
    const otherwise =
      takesCommands && hasSurvivor && verb === "start"
        ? " Only if it is permanently lost, let another replica lead and lose what it lacks: millrace partitions elect --unclean"
        : "";
    const reason = waiting.some(({ partition }) => partition.reportedLogs !== undefined)
      ? "whose log may have records that the others lack"
      : "which has all that was committed";
    const message = `${what(waiting)}: ${verb} ${brokerNames(nodes, "or")}, ${reason}.${otherwise}`;
    yield { code: "offline", severity: "error", message };
  }
  if (lost.length > 0) {
    const replicas = lost.flatMap(({ partition }) => partition.replicas);
    const command = takesCommands ? " (millrace partitions elect --unclean)" : "";
    const advice = replicas.some((node) => image.brokers.get(node)?.isFenced === false)
      ? `let another replica lead and lose what it lacks${command}`
      : `start ${brokerNames(replicas, "or")} for an unclean election`;
    const holders = lost.flatMap(({ partition }) => strandedOn(image, partition));
    const rescue =
      holders.length > 0
        ? `start ${brokerNames(holders, "or")} on its former data directory, which has all that was committed`
        : "restore a broker's disk";
    const message = `${what(lost)}, because every complete replica is lost: ${rescue}, or ${advice}.`;
    yield { code: "replicas-lost", severity: "error", message };
  }
}

function* belowMinimum(
  image: MetadataImage,
  partitions: readonly Found[],
  takesCommands: boolean,
): Iterable<Problem> {
  const found = partitions.filter(
    ({ partition }) =>
      partition.leader !== -1 && partition.isr.length < minInsyncReplicas(image, partition),
  );
  if (found.length > 0) {
    const missing = found.flatMap(({ partition: { replicas, isr } }) =>
      replicas.filter((node) => !isr.includes(node)),
    );
    const advice = returnAdvice(image, missing);
    const [take, show] = found.length === 1 ? ["takes", "shows"] : ["take", "show"];
    const otherwise = takesCommands ? drainAdvice(image, found, partitions) : "";
    const message = `${counted(found.length, "partition")} ${take} no records with acks=all, and ${show} only those that were confirmed before, because too few replicas are in sync (${examples(found)}): ${advice}.${otherwise}`;
    yield { code: "below-minimum", severity: "error", message };
  }
}

/** Returns what brings one of these brokers back into the ISR. */
function returnAdvice({ brokers }: MetadataImage, missing: readonly NodeId[]): string {
  const faulty = missing.filter((node) => isFault(brokers.get(node)?.fault));
  const down = without(missing, faulty).filter((node) => brokers.get(node)?.isFenced !== false);
  if (down.length > 0) {
    return `start ${brokerNames(down, "or")}`;
  }
  return faulty.length > 0
    ? `end the fault of ${brokerNames(faulty, "or")}`
    : `${brokerNames(missing, "and")} must catch up first`;
}

function* disksFull(
  image: MetadataImage,
  partitions: readonly Found[],
  fullNodeId: NodeId | undefined,
): Iterable<Problem> {
  for (const { fault, nodeId, isDiskFull, isFenced, nodeUrl } of image.brokers.values()) {
    // A disk without room for the metadata is among the brokers' faults.
    if ((isDiskFull || nodeId === fullNodeId) && !isFenced && fault?.error === undefined) {
      const led = partitions.filter(({ partition }) => partition.leader === nodeId);
      const effect =
        led.length === 0
          ? "others lead in its place"
          : `no other broker can lead ${counted(led.length, "partition")} in its place, which ${led.length === 1 ? "takes" : "take"} no records (${examples(led)})`;
      const at = nodeUrl === null ? "" : ` (${nodeUrl})`;
      const message = `The disk of broker ${nodeId}${at} is full, and ${effect}: free space there, or give it a larger disk. It recovers automatically.`;
      yield { code: "disk-full", severity: led.length === 0 ? "warning" : "error", message };
    }
  }
}

function* catchingUp(
  image: MetadataImage,
  partitions: readonly Found[],
  outage: ControllerOutage | undefined,
): Iterable<Problem> {
  const isThere = (broker: BrokerImage | undefined): boolean =>
    takesRecords(broker) && broker?.nodeId !== outage?.controllerId;
  const lateOf = ({ partition }: Found): readonly NodeId[] =>
    partition.replicas.filter(
      (node) =>
        !partition.isr.includes(node) &&
        !partition.addingReplicas.includes(node) &&
        !partition.removingReplicas.includes(node) &&
        isThere(image.brokers.get(node)),
    );
  const found = partitions.filter(
    (item) => item.partition.leader !== -1 && lateOf(item).length > 0,
  );
  if (found.length > 0) {
    const nodes = brokerNames(found.flatMap(lateOf), "and");
    const message = `Replicas of ${counted(found.length, "partition")} are catching up on ${nodes} (${examples(found)}): wait; if it does not end, check that broker's disk and log, and whether the leader's copy is damaged (${pasteable`millrace topics describe ${found[0]?.topic ?? ""}`}).`;
    yield { code: "catching-up", severity: "warning", message };
  }
}

function* missingListeners({ brokers }: MetadataImage): Iterable<Problem> {
  const namesOf = ({ listeners = [] }: BrokerImage): string[] => listeners.map(({ name }) => name);
  const running = [...brokers.values()].filter(({ isFenced }) => !isFenced);
  for (const name of new Set(running.flatMap(namesOf))) {
    const lacking = running.filter((broker) => !namesOf(broker).includes(name));
    if (lacking.length > 0) {
      const nodes = brokerNames(
        lacking.map(({ nodeId }) => nodeId),
        "and",
      );
      const message = `The listener ${name} is missing on ${nodes}, so its clients are sent to the main address there: start every broker with --listener ${name}:PORT=URL.`;
      yield { code: "listener-missing", severity: "warning", message };
    }
  }
}

/** Lowering the number of replicas leads here, because `min.insync.replicas` stays. */
function* withoutSpare(image: MetadataImage, partitions: readonly Found[]): Iterable<Problem> {
  const found = partitions.filter(({ partition }) => {
    const count = goalOf(partition).length;
    return count > 1 && minInsyncReplicas(image, partition) >= count;
  });
  const [first] = found;
  if (first !== undefined) {
    const count = goalOf(first.partition).length;
    const topics = new Set(found.map(({ topic }) => topic)).size;
    const [subject, whose] =
      topics === 1 ? [`Topic ${first.topic} takes`, "its"] : [`${topics} topics take`, "their"];
    const more =
      replicasMax(image) > count
        ? `add one (${pasteable`millrace topics alter ${first.topic} --replication-factor ${count + 1}`})`
        : "add a host for one more";
    const message = `${subject} no records with acks=all as soon as one of ${whose} brokers stops, because min.insync.replicas asks for all replicas: ${more}, or ask for one less (${pasteable`millrace topics alter ${first.topic} --set min.insync.replicas=${count - 1}`}).`;
    yield { code: "no-spare-replica", severity: "warning", message };
  }
}

function* stoppedDrains(image: MetadataImage, partitions: readonly Found[]): Iterable<Problem> {
  for (const { isDraining, nodeId } of image.brokers.values()) {
    const message = isDraining ? stoppedDrain(partitions, nodeId) : undefined;
    if (message !== undefined) {
      yield { code: "drain-stopped", severity: "notice", message };
    }
  }
}

function* moving(partitions: readonly Found[], hasStalls: boolean): Iterable<Problem> {
  const found = partitions.filter(({ partition }) => isMoving(partition));
  if (found.length > 0) {
    const isHeldUp = hasStalls || found.some(({ partition }) => partition.leader === -1);
    const advice = isHeldUp ? "the failures above may hold them up" : "nothing to do";
    const message = `Replicas of ${counted(found.length, "partition")} are moving to other brokers (${examples(found)}): ${advice}.`;
    yield { code: "moving", severity: "notice", message };
  }
}

/** A command has room for names of this many characters. Health then names the next topics. */
const NAMES_LENGTH_MAX = 30_000;

/** Returns one command for the topics for which no user has chosen a single replica, or else for the first. */
function replicationCommand(
  image: MetadataImage,
  topics: readonly string[],
  count: number,
): string {
  let length = 0;
  const unchosen = topics
    .filter((name) => storedReplicas(image, image.topicsByName.get(name)?.topicId ?? "") !== 1)
    .filter((name) => {
      length += name.length + 1;
      return length <= NAMES_LENGTH_MAX;
    });
  const names = unchosen.length > 0 ? unchosen : topics.slice(0, 1);
  const raw = ["millrace topics alter ", ...names.slice(1).fill(" "), " --replication-factor ", ""];
  return pasteable(Object.assign(raw, { raw }), ...names, count);
}

/** In a cluster whose number of brokers suggests that it keeps more. */
function* single(
  image: MetadataImage,
  partitions: readonly Found[],
  hasBackups: boolean,
): Iterable<Problem> {
  const topics = new Set(
    // More replicas cannot help a partition that has no leader to copy from.
    partitions
      .filter(({ partition }) => partition.replicas.length === 1 && partition.leader !== -1)
      .map(({ topic }) => topic),
  );
  const { brokers } = image;
  if (brokers.size <= 2 || topics.size === 0) {
    return;
  }
  const [first] = topics;
  const names = topics.size === 1 ? `Topic ${first} has` : `${topics.size} topics have`;
  const risk = `${names} a single replica, and would be lost with its disk`;
  const possible = Math.min(3, replicasMax(image));
  if (possible > 1) {
    const message = `${risk}: ask for more (${replicationCommand(image, [...topics], possible)}).`;
    yield { code: "single-replica", severity: "notice", message };
  } else if (hostCount(brokers.values()) === 1 && !hasBackups) {
    const message = `${risk}. The ${brokers.size} nodes share one host, which holds one replica of a partition: add hosts, or turn on backups with remote.storage.url.`;
    yield { code: "single-replica", severity: "notice", message };
  }
}

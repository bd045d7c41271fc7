// Elections that someone asks for: of preferred leaders, by an operator or by the timer that
// balances them, and of replicas that may lack records, by an operator.
// `unclean.leader.election.enable` is part of the rules.

import type { TimerChange } from "@millrace/coordinator";
import type { NodeId } from "@millrace/protocol";
import type { MetadataImage, PartitionImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  changedPartition,
  changePartitions,
  partitionChanges,
  replicationRules,
} from "../../partitions/partition-state.js";
import { hasReported } from "../../partitions/reported-logs.js";
import {
  type CommandContext,
  type CommandOutcome,
  failure,
  type ItemResult,
  type MetadataCommand,
  success,
} from "../command.js";

/**
 * A broker that restarts catches up with many partitions one after the other: they move together.
 */
const BALANCE_INTERVAL_MS = 5000;

export interface ElectLeadersRequest {
  /**
   * `preferred`: the first replica of each partition leads, if it is in sync. `unclean`: partitions
   * without a leader get any live replica; records that it lacks are lost.
   */
  readonly electionType: "preferred" | "unclean";
  /** null: all partitions that need it. */
  readonly topics:
    | readonly { readonly name: string; readonly partitions: readonly number[] | null }[]
    | null;
}

export interface ElectedPartition extends ItemResult {
  readonly name: string;
  readonly partition: number;
  /** -1: none. */
  readonly leader: NodeId;
}

export function electLeaders(
  image: MetadataImage,
  request: ElectLeadersRequest,
): CommandOutcome<readonly ElectedPartition[]> {
  const rules = replicationRules(image);
  const records: MetadataRecord[] = [];
  const response: ElectedPartition[] = [];
  const isUnclean = request.electionType === "unclean";
  for (const { name, partition, number } of wantedPartitions(image, request)) {
    const place = { name, partition: number };
    if (partition === undefined) {
      const problem = failure("UNKNOWN_TOPIC_OR_PARTITION", `no partition ${name}-${number}`);
      response.push({ ...problem, ...place, leader: -1 });
      continue;
    }
    const preferred = partition.replicas[0] ?? -1;
    const after = changedPartition(
      rules,
      partition,
      isUnclean ? { isUnclean } : { leader: preferred },
    );
    const result = electionResult(partition, after, isUnclean ? undefined : preferred);
    if (request.topics !== null || result.error === "NONE") {
      response.push({ ...result, ...place, leader: after.leader });
    }
    records.push(...partitionChanges(partition, after));
  }
  return { ok: true, records, response, isDivisible: true };
}

function* wantedPartitions(
  image: MetadataImage,
  { topics }: ElectLeadersRequest,
): Iterable<{ name: string; number: number; partition: PartitionImage | undefined }> {
  const wanted =
    topics ?? Array.from(image.topicsById.values(), ({ name }) => ({ name, partitions: null }));
  const seen = new Set<string>();
  for (const { name, partitions } of wanted) {
    const known = image.topicsByName.get(name)?.partitions;
    for (const number of partitions ?? known?.keys() ?? [-1]) {
      if (!seen.has(`${name}-${number}`)) {
        seen.add(`${name}-${number}`);
        yield { name, number, partition: known?.[number] };
      }
    }
  }
}

/** @param preferred undefined: an unclean election */
function electionResult(
  before: PartitionImage,
  after: PartitionImage,
  preferred: NodeId | undefined,
): ItemResult {
  if (after.leader === -1) {
    const reason =
      preferred === undefined
        ? "none of its replicas is there"
        : "none of its complete replicas is there; see millrace cluster health";
    return failure("ELIGIBLE_LEADERS_NOT_AVAILABLE", reason);
  }
  if (preferred !== undefined && after.leader !== preferred) {
    const state = obstacleOf(after, preferred);
    return failure("PREFERRED_LEADER_NOT_AVAILABLE", `broker ${preferred} ${state}`);
  }
  return after === before
    ? failure("ELECTION_NOT_NEEDED", `broker ${after.leader} leads already`)
    : success;
}

/** Says why a replica does not lead. */
function obstacleOf(partition: PartitionImage, nodeId: NodeId): string {
  if (!partition.isr.includes(nodeId)) {
    return "is not in sync";
  }
  return hasReported(partition, nodeId)
    ? "has restarted, and the leader has not checked its log yet"
    : "has a fault, or has just recovered from one; see millrace cluster health";
}

/**
 * The timer's command: every partition whose preferred replica is in sync again gets it as leader.
 * A broker whose disk is being tested waits for a later round.
 */
export function balanceLeaders(
  image: MetadataImage,
  _request: null,
  context: CommandContext,
): CommandOutcome<null> {
  const postponed: PartitionImage[] = [];
  const changes = changePartitions(image, replicationRules(image), (partition) => {
    const [leader = -1] = partition.replicas;
    if (context.doubts?.isDiskInDoubt(leader) === true) {
      postponed.push(partition);
      return undefined;
    }
    return { leader };
  });
  const records = [...changes];
  return {
    ok: true,
    records,
    response: null,
    isDivisible: true,
    timers: balanceTimer(postponed, context),
  };
}

/** Due when the preferred replica of one of these partitions is in sync, and another one leads. */
export function balanceTimer(
  partitions: Iterable<PartitionImage>,
  { policy, monotonicMs }: Pick<CommandContext, "policy" | "monotonicMs">,
): readonly TimerChange<MetadataCommand>[] {
  if (policy.isLeaderRebalanceEnabled === false) {
    return [];
  }
  for (const { replicas, leader, isr } of partitions) {
    const [preferred = -1] = replicas;
    if (leader !== preferred && isr.includes(preferred)) {
      // Always one of the same moments, so that further changes do not put it off.
      const atMs = (Math.floor(monotonicMs / BALANCE_INTERVAL_MS) + 2) * BALANCE_INTERVAL_MS;
      const command = { name: "balanceLeaders", request: null };
      return [{ timer: "balance", atMs, command }];
    }
  }
  return [];
}

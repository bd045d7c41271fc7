// The commands that record a running broker's fault or full disk. In the same batch the broker hands
// its partitions to fitter replicas, and leaves each ISR that is large enough without it.

import type { BrokerFault } from "@millrace/protocol";
import type { BrokerImage, MetadataImage, PartitionImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { tightDisks } from "../../partitions/disk-room.js";
import { isFault, takesRecords } from "../../partitions/fitness.js";
import {
  changePartitions,
  type PartitionProposal,
  replicationRules,
  withoutUnfit,
} from "../../partitions/partition-state.js";
import type { CommandContext, CommandOutcome } from "../command.js";
import { balanceTimer } from "../replicas/elect-leaders.js";
import { type BrokerIncarnation, brokerChange, incarnationOf } from "./broker-session.js";

export interface SetFaultRequest extends BrokerIncarnation {
  /** Absent: the broker is fit. */
  readonly fault?: BrokerFault | undefined;
  /** Absent: it stays as it is. */
  readonly isDiskFull?: boolean | undefined;
}

/** Records what the controller has found. A broker that is fit again gets its leaderships back. */
export function setFault(
  image: MetadataImage,
  request: SetFaultRequest,
  context: CommandContext,
): CommandOutcome<null> {
  const broker = incarnationOf(image, request);
  if ("error" in broker) {
    return broker;
  }
  const { fault, isDiskFull = broker.isDiskFull } = request;
  const partitions = [...image.topicsById.values()].flatMap((topic) => topic.partitions);
  return {
    ok: true,
    records: handoverRecords(image, broker, { fault, isDiskFull }),
    response: null,
    isDivisible: true,
    timers: fault === undefined ? balanceTimer(partitions, context) : [],
  };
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

function handoverRecords(
  image: MetadataImage,
  broker: BrokerImage,
  change: Partial<Pick<BrokerImage, "fault" | "isDiskFull">>,
): readonly MetadataRecord[] {
  const { nodeId } = broker;
  const changed = { ...broker, ...change };
  const rules = replicationRules(image, changed);
  // Followers cannot catch up with such a leader, so its ISR would never grow again.
  const isUseless = isFault(changed.fault) && changed.fault.kind !== "slow-disk";
  const wishOf = (partition: PartitionImage): PartitionProposal => {
    const { eligibleLeaderReplicas: eligible, isr, leader } = partition;
    const isAlone = leader === nodeId && isr.length === 1;
    // An eligible replica has every acknowledged record, and an empty ISR elects one.
    const hasHeir = eligible.some((node) => takesRecords(image.brokers.get(node)));
    return { isr: isUseless && isAlone && hasHeir ? [] : withoutUnfit(rules, partition, isr) };
  };
  return [
    ...changePartitions(image, rules, (partition) =>
      partition.replicas.includes(nodeId) ? wishOf(partition) : undefined,
    ),
    brokerChange(broker, change),
  ];
}

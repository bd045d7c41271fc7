// Describes the brokers that are down, host by host. A remedy appears only if it can succeed. Pure.

import type { NodeId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { hostOf } from "../image/hosts.js";
import type { BrokerImage, MetadataImage, PartitionImage } from "../image/metadata-image.js";
import { isFault } from "./fitness.js";
import { brokerNames, type Found } from "./health-text.js";
import { goalOf } from "./partition-state.js";
import { placeableBrokers } from "./placement.js";

/** The brokers of one host that are down, and the partitions with a replica on them. */
interface Outage {
  readonly down: readonly BrokerImage[];
  readonly held: readonly PartitionImage[];
}

/** A fenced broker with a fault is known to run, and health describes that fault instead. */
const isDown = ({ fault, isFenced }: BrokerImage): boolean => isFenced && !isFault(fault);

/** Returns one message for each host with a broker that is down. */
export function brokersDown(
  image: MetadataImage,
  partitions: readonly Found[],
  takesCommands: boolean,
): string[] {
  const brokers = [...image.brokers.values()];
  const hosts = new Set(brokers.filter(isDown).map(hostOf));
  return Array.from(hosts, (host) => {
    const nodes = brokers.filter((broker) => hostOf(broker) === host);
    const down = nodes.filter(isDown);
    const held = partitions
      .map(({ partition }) => partition)
      .filter(({ replicas }) => down.some(({ nodeId }) => replicas.includes(nodeId)));
    const names = namesOf(down);
    const effect = effectOf(held);
    if (down.length < nodes.length) {
      return `A host runs without its ${names}${effect}. With --nodes, the host restarts a node by itself: if this lasts, read its log.`;
    }
    const subject = down.length === 1 ? names.replace("broker", "Broker") : `The host of ${names}`;
    const other = takesCommands ? alternativeOf(image, { down, held }) : "";
    return `${subject} is down${effect}: start it again${other}.`;
  });
}

function namesOf(down: readonly BrokerImage[]): string {
  const ids = down.map(({ nodeId }) => nodeId);
  const urls = down.flatMap(({ nodeUrl }) => nodeUrl ?? []);
  return `${brokerNames(ids, "and")}${urls.length === 0 ? "" : ` (${urls.join(", ")})`}`;
}

function effectOf(held: readonly PartitionImage[]): string {
  const alone = held.filter(
    ({ replicas, addingReplicas, leader }) =>
      leader === -1 && replicas.length - addingReplicas.length === 1,
  ).length;
  const having = (count: number, what: string): string[] =>
    count === 0 ? [] : [`${counted(count, "partition")} ${count === 1 ? "has" : "have"} ${what}`];
  const effects = [
    ...having(alone, "no running replica"),
    ...having(held.length - alone, "one replica less"),
  ];
  return effects.length === 0 ? "" : `, so ${effects.join(" and ")}`;
}

/** Returns the way to do without the host; empty if there is none. */
function alternativeOf(image: MetadataImage, { down, held }: Outage): string {
  // A drain copies from the leader.
  if (held.some(({ leader }) => leader === -1)) {
    return "";
  }
  const isOn = (partition: PartitionImage, nodeId: NodeId): boolean =>
    goalOf(partition).includes(nodeId);
  const staying = held.filter((partition) => down.some(({ nodeId }) => isOn(partition, nodeId)));
  if (held.length > 0 && staying.length === 0) {
    return ", or wait until its replicas have moved";
  }
  if (!haveSpareHosts(image, staying)) {
    return ", or add a host that can take its replicas";
  }
  const verb = held.length === 0 ? "remove" : "drain";
  return `, or give it up (${down.map(({ nodeId }) => `millrace brokers ${verb} ${nodeId}`).join("; ")})`;
}

/** Whether each partition has a running host that could take one of its replicas. */
function haveSpareHosts(image: MetadataImage, partitions: readonly PartitionImage[]): boolean {
  const running = placeableBrokers(image).filter(({ isFenced }) => !isFenced);
  const hosts = [...new Set(running.map(hostOf))];
  return partitions.every((partition) => {
    const taken = goalOf(partition)
      .flatMap((nodeId) => image.brokers.get(nodeId) ?? [])
      .map(hostOf);
    return hosts.some((host) => !taken.includes(host));
  });
}

/** Returns the advice to give up the brokers that these partitions wait for, where that can succeed. */
export function drainAdvice(
  image: MetadataImage,
  waiting: readonly Found[],
  all: readonly Found[],
): string {
  const needed = new Set(waiting.flatMap(({ partition }) => goalOf(partition)));
  const commands = [...image.brokers.values()]
    .filter((broker) => isDown(broker) && needed.has(broker.nodeId))
    .filter(({ nodeId }) => {
      const held = all
        .map(({ partition }) => partition)
        .filter((it) => goalOf(it).includes(nodeId));
      return held.every(({ leader }) => leader !== -1) && haveSpareHosts(image, held);
    })
    .map(({ nodeId }) => `millrace brokers drain ${nodeId}`);
  return commands.length === 0
    ? ""
    : ` If a broker is permanently lost, move its replicas to the others: ${commands.join("; ")}`;
}

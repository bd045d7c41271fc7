// Describes the faults of brokers that still run, with their effects and remedies. Pure.

import type { BrokerFault, NodeId } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import type { BrokerImage, MetadataImage } from "../image/metadata-image.js";
import { brokerNames, examples, type Found } from "./health-text.js";
import type { Problem } from "./problem.js";

type FaultCode = BrokerFault["kind"] | "disk-full" | "failing-disk";

/**
 * Returns the code that health shows. A disk that returns errors is stored as a stalled one, because
 * the cluster treats both alike, and every release with faults knows that kind.
 */
export function faultCode({ error, kind }: BrokerFault): FaultCode {
  if (error === undefined) {
    return kind;
  }
  return error === "STORAGE_FULL" ? "disk-full" : "failing-disk";
}

/** Returns a sentence without its full stop, which names the broker first. */
export function faultText(nodeId: NodeId, fault: BrokerFault, place = ""): string {
  const id = `${nodeId}${place}`;
  const { error, peers } = fault;
  switch (faultCode(fault)) {
    case "disk-full":
      return `The disk of broker ${id} is full`;
    case "failing-disk":
      return `The disk of broker ${id} fails with ${error}`;
    case "stalled-disk":
      return `The disk of broker ${id} has stopped responding`;
    case "slow-disk":
      return `The disk of broker ${id} is far slower than the other brokers' disks`;
    case "unreachable":
      return `Broker ${id} runs, but no other broker can reach it`;
    case "broken-link":
      return `Broker ${id} runs, but its link to ${brokerNames(peers, "and")} is broken`;
    case "recovering":
      return `Broker ${id} has recovered from a fault`;
  }
}

const remedies: Readonly<Record<Exclude<FaultCode, "recovering">, string>> = {
  "disk-full": "Free space there, or give it a larger disk",
  "failing-disk": "Check that disk or its volume, and the kernel's log",
  "stalled-disk": "Check that disk or its volume",
  "slow-disk": "Check that disk, and what else uses it",
  unreachable: "Check its --node-url, the DNS answer for that name, and firewalls",
  "broken-link": "Check the network and the firewalls between them",
};

const placeOf = ({ nodeUrl }: BrokerImage): string => (nodeUrl === null ? "" : ` (${nodeUrl})`);

/** Returns one problem for each broker that has a fault, or is recovering from one. */
export function* brokerFaults(
  image: MetadataImage,
  partitions: readonly Found[],
): Iterable<Problem> {
  for (const broker of image.brokers.values()) {
    const { fault, isFenced, nodeId } = broker;
    if (fault === undefined) {
      continue;
    }
    const text = faultText(nodeId, fault, placeOf(broker));
    const code = faultCode(fault);
    if (code !== "recovering") {
      const led = partitions.filter(({ partition }) => partition.leader === nodeId);
      const remedy =
        fault.error === "TOO_MANY_OPEN_FILES" ? "Raise its limit of open files" : remedies[code];
      const message = `${text}. ${effectOf(nodeId, partitions, led)}. ${remedy}; the broker returns by itself when the fault ends.`;
      const isBlocking = led.length > 0 && fault.kind === "stalled-disk";
      yield { code, severity: isBlocking ? "error" : "warning", message };
    } else if (!isFenced) {
      const message = `${text}, and leads again after a quiet period: nothing to do.`;
      yield { code: "recovering", severity: "notice", message };
    }
  }
}

function effectOf(nodeId: NodeId, partitions: readonly Found[], led: readonly Found[]): string {
  const weakened = partitions.filter(
    ({ partition: { isr, replicas } }) => replicas.includes(nodeId) && !isr.includes(nodeId),
  );
  const leading =
    led.length === 0
      ? "Other brokers lead in its place"
      : `It still leads ${counted(led.length, "partition")} that no other broker can take over (${examples(led)})`;
  const verb = weakened.length === 1 ? "has" : "have";
  return weakened.length === 0
    ? leading
    : `${leading}, and ${counted(weakened.length, "partition")} ${verb} one in-sync replica less`;
}

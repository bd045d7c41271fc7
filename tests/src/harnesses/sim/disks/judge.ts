// The final checks of the suite `disks`.

import type { ClusterProblem } from "@millrace/client-admin";
import type { Cluster } from "../liveness/cluster.js";
import { PARTITIONS } from "./shop.js";

/** Compaction lets the replicas of the other topics differ. */
const COMPARED: readonly (readonly [string, number])[] = [
  ...PARTITIONS.map((partition) => ["orders", partition] as const),
  ["mails", 0],
];

export async function problemsOf(cluster: Cluster): Promise<readonly ClusterProblem[]> {
  return (await Promise.all(cluster.members.map((member) => cluster.problemsAt(member)))).flat();
}

/** Returns the text of all records that the brokers have set aside. */
function setAsideText({ members }: Cluster): string {
  const files = members.flatMap(({ machine: { disk } }) =>
    disk.paths().flatMap((path) => (path.startsWith("/data/set-aside/") ? [disk.peek(path)] : [])),
  );
  return Buffer.concat(files).toString("latin1");
}

/**
 * Returns whether something was lost.
 * @throws Error if it must not be, or if health is wrong about it
 */
export async function checkLoss(
  cluster: Cluster,
  { isCommitLost, values }: { readonly values: readonly string[]; readonly isCommitLost: boolean },
  mayLose: boolean,
): Promise<boolean> {
  const problems = await problemsOf(cluster);
  const loss = problems.find(({ code }) => code === "records-lost");
  if (values.length === 0 && !isCommitLost) {
    if (loss !== undefined && !mayLose) {
      throw new Error(`health reports a loss, but there is none: ${loss.message}`);
    }
    return false;
  }
  const what = values.length > 0 ? `${values.length} records, such as ${values[0]},` : "commits";
  const isReported =
    loss !== undefined || problems.some(({ code }) => code === "records-set-aside");
  if (!mayLose || !isReported) {
    throw new Error(`${what} are lost${isReported ? "" : " in silence"}`);
  }
  const kept = setAsideText(cluster);
  const gone = values.find((value) => !kept.includes(value));
  if (gone !== undefined) {
    throw new Error(`${gone} is lost, and no broker has set it aside`);
  }
  return true;
}

/** Returns a partition whose replicas have different bytes in their files. */
function unequalPartition({ host }: Cluster): string | undefined {
  const found = COMPARED.find(([topic, partition]) => {
    const logs = host.logs(topic, partition, () => true).map((log) => Buffer.from(log));
    return logs.some((log) => !log.equals(logs[0] ?? log));
  });
  return found?.join("-");
}

/** Damage that no reader has met is left to the verification, which begins a minute after a start. */
export async function checkEqualReplicas(cluster: Cluster): Promise<void> {
  const areEqual = (): boolean => unequalPartition(cluster) === undefined;
  await cluster.until("equal replicas", areEqual).catch(() => {
    throw new Error(`the replicas of ${unequalPartition(cluster)} differ`);
  });
}

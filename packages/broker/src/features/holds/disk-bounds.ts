// Decides which holds give way to a tight disk, and which refuse records. Pure.

import { type DiskReport, usedPercent } from "@millrace/controller";
import type { NodeId } from "@millrace/protocol";

/** Held bytes below this share of a disk's free space do no harm, however full the disk is. */
const HARMLESS_SHARE = 0.1;
/** Each step begins this many points of use below `balancer.disk.max.percent`. */
const POINTS_BELOW_LIMIT = { idle: 15, all: 5 } as const;

export type Step = keyof typeof POINTS_BELOW_LIMIT;

/** The expired bytes of one partition, by who keeps them. */
export interface HeldBytes {
  readonly replicas: readonly NodeId[];
  /** The bytes that go if the groups without readers give way, and if all groups do. */
  readonly freedBy: Readonly<Record<Step, number>>;
  /** The bytes that stay even then. */
  readonly firmBytes: number;
}

export interface DiskMeasures<Log> {
  readonly givingWay: Map<Log, Step>;
  /** The logs whose firm holds fill a disk, each with that disk's broker. */
  readonly refusing: Map<Log, NodeId>;
}

type Disk = Omit<DiskReport, "logs"> & { readonly nodeId: NodeId };

/** The largest holds give way first, until the rest is harmless. */
export function judgeDisks<Log extends HeldBytes>(
  logs: readonly Log[],
  disks: readonly Disk[],
  maxPercent: number,
): DiskMeasures<Log> {
  const measures: DiskMeasures<Log> = { givingWay: new Map(), refusing: new Map() };
  const freedIn = (log: Log): number => {
    const step = measures.givingWay.get(log);
    return step === undefined ? 0 : log.freedBy[step];
  };
  for (const disk of disks) {
    const own = logs.filter(({ replicas }) => replicas.includes(disk.nodeId));
    const sum = (bytesOf: (log: Log) => number): number =>
      own.reduce((total, log) => total + bytesOf(log), 0);
    const [groupBytes, { capacityBytes }] = [sum(({ freedBy }) => freedBy.all), disk];
    let freedBytes = sum(freedIn);
    const isTight = (percent: number, heldBytes: number): boolean => {
      const freeBytes = disk.freeBytes + freedBytes;
      const isFilled = usedPercent({ capacityBytes, freeBytes }) >= percent;
      return isFilled && heldBytes > HARMLESS_SHARE * freeBytes;
    };
    for (const step of ["idle", "all"] as const) {
      const gainOf = (log: Log): number => log.freedBy[step] - freedIn(log);
      const largestFirst = own
        .filter((log) => gainOf(log) > 0)
        .sort((one, other) => gainOf(other) - gainOf(one));
      for (const log of largestFirst) {
        if (isTight(maxPercent - POINTS_BELOW_LIMIT[step], groupBytes - freedBytes)) {
          freedBytes += gainOf(log);
          measures.givingWay.set(log, step);
        }
      }
    }
    for (const log of own.filter(({ firmBytes }) => isTight(maxPercent, firmBytes))) {
      measures.refusing.set(log, disk.nodeId);
    }
  }
  return measures;
}

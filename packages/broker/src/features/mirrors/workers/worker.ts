// A worker is one of the loops that a broker runs for a mirror.

import type { Mirror } from "@millrace/controller";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Partition } from "../../../partitions/partition.js";
import type { OwnCluster } from "../own-cluster.js";
import type { Problems } from "../problems.js";
import type { MirrorSecrets } from "../secrets.js";
import type { MirrorBroker } from "../services.js";
import type { CutStore } from "../stored-cuts/cut-store.js";
import type { Lag } from "./lag.js";

export interface MirrorServices {
  readonly broker: MirrorBroker;
  readonly own: OwnCluster;
  readonly cuts: CutStore;
  readonly secrets: MirrorSecrets;
}

export interface WorkerContext extends MirrorServices {
  /**
   * The mirror when the workers began, with its secrets opened. They are replaced when its
   * connection or limit changes.
   */
  readonly settings: Mirror;
  readonly signal: AbortSignalLike;
}

export interface Worker {
  readonly problems: Problems;
  /** Does the work that is due. It is called several times a second, one call at a time. */
  step(mirror: Mirror): Promise<void>;
  lagOf?(partition: Partition): Lag | undefined;
  comparedEpochOf?(partition: Partition): number;
  /** Returns whether the planner must wait for a change of the partition. */
  isChanging?(partition: Partition, mirror: Mirror): boolean;
  /** Resolves when the work between the steps has ended, after the signal has aborted. */
  stopped?(): Promise<void>;
}

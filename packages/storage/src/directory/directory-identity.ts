// The node and cluster that a data directory belongs to. Types only.

export interface DirectoryIdentity {
  readonly clusterId: string;
  readonly nodeId: number;
  /** Canonical UUID text; a new one for every new (or wiped) directory. */
  readonly directoryId: string;
  /** The node decides the cluster's metadata; else it follows another that does. */
  readonly isController: boolean;
}

/** The identity of the node that a new directory belongs to. */
export type NewIdentity = Omit<DirectoryIdentity, "directoryId">;

/**
 * Finds out whose a new directory shall be, while it is locked and before anything is written.
 * Omitted fields get the values of a node with its own cluster.
 */
export type IdentifyDirectory = (directoryId: string) => Promise<Partial<NewIdentity>>;

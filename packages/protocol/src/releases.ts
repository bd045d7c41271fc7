// The releases of Millrace that may talk to this one. An older peer would misread its messages.

/** The name that Millrace's clients and nodes give in a `hello` request. */
export const CLIENT_SOFTWARE = "millrace-js";

/** The name that a broker gives in its response. */
export const BROKER_SOFTWARE = "millrace";

const OLDEST_MINOR = 11;

/** The oldest release that works beside this one. */
export const OLDEST_PEER_RELEASE: string = `0.${OLDEST_MINOR}.0`;

/** Whether a peer is a client or a broker of an older release. Other software has versions of its own. */
export function isOutdatedPeer(peer: {
  readonly software: string;
  readonly softwareVersion: string;
}): boolean {
  const isOurs = peer.software === CLIENT_SOFTWARE || peer.software === BROKER_SOFTWARE;
  return isOurs && Number(/^0\.(\d+)\./.exec(peer.softwareVersion)?.[1]) < OLDEST_MINOR;
}

/** A stored form or a request that the previous release would misread or ignore. */
export interface Gate {
  /** The first `metadata.version` whose release knows it. */
  readonly version: number;
  /** Its name in a refusal. */
  readonly subject: string;
}

/**
 * All gates. A stored form waits until the cluster has its gate's version, and a request until
 * its broker knows that version. A test fails for a gate that the previous release passes.
 */
export const gates = {
  /** An older controller takes its own version for the newest. */
  clusterUpgrade: { version: 21, subject: "metadata.version 21" },
  /** An older controller does not look for records. */
  compactedGrowth: {
    version: 21,
    subject: "more partitions for a compacted topic without allowReordering (--allow-reordering)",
  },
  /** An older broker would retry the job, which would then fail for its lost steps. */
  startAfresh: { version: 21, subject: "a retry with startAfresh" },
  longCursors: { version: 21, subject: "a cursor of more than 128 partitions" },
  /** An older broker would retry the job without it. */
  retryFrom: { version: 21, subject: "a retry from a step" },
} as const satisfies Record<string, Gate>;

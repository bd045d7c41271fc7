// A disk that was set back may come from the time when its node decided alone. If it decided
// anything again, the cluster would have two histories. So it asks first whether another node knows
// more by now, and waits for a response if there are others.

import { reasonOf } from "@millrace/protocol";
import { isUpToDate } from "@millrace/raft";
import type { AbortSignalLike, Logger, ServerRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { NewestLog, OtherNodes } from "../cluster-metadata.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { downloadSnapshot } from "./download.js";

/** The wait for other nodes is logged after this time, which a common start does not need. */
const PEER_WAIT_NOTICE_MS = 5_000;

export interface SuccessorsOptions {
  readonly runtime: Pick<ServerRuntime, "clock"> & { readonly logger: Logger };
  readonly store: MetadataStore;
  /** undefined: there are none. */
  readonly nodes: OtherNodes | undefined;
}

/**
 * Resolves when no node that answers knows more than this log, which it changes. A node that never
 * had company takes silence for an answer, too.
 * @returns whether the disk was an old copy
 * @throws the signal's reason
 */
export async function learnFromSuccessors(
  { nodes, runtime, store }: SuccessorsOptions,
  signal: AbortSignalLike,
): Promise<boolean> {
  const { clock, logger } = runtime;
  const tellsAtMs = clock.monotonicMs() + PEER_WAIT_NOTICE_MS;
  let wasTold = false;
  let isOld = false;
  const retrying = (error: unknown): void => {
    if (!wasTold && clock.monotonicMs() >= tellsAtMs) {
      wasTold = true;
      logger.error(
        { reason: reasonOf(error) },
        "this node's disk names it the only voter, but the other brokers may have newer metadata: it waits until one of them responds. If all of them are permanently lost, stop this node and run `millrace cluster recover` on its data directory",
      );
    }
  };
  await retry({ clock, signal, report: { retrying } }, async () => {
    while (nodes !== undefined && decidesAlone(store)) {
      const newest = await newestLog(store, nodes);
      if (newest === undefined || isUpToDate(store.end, newest)) {
        return;
      }
      if (!isOld) {
        isOld = true;
        logger.error(
          { ...newest, offset: store.log.logEndOffset },
          "the disk of this node is an old copy, from when this node alone decided the metadata. It fetches the later changes.",
        );
      }
      await fetchFrom(nodes.at(newest.nodeId), store, signal);
    }
  });
  return isOld;
}

/** By its own log. A new cluster has nothing that others could know better. */
const decidesAlone = ({ log, nodes: { isVoter, voters } }: MetadataStore): boolean =>
  isVoter && voters.length === 1 && log.logEndOffset > 0;

/** undefined: there is no other. @throws MillraceError when others do not answer */
async function newestLog(store: MetadataStore, nodes: OtherNodes): Promise<NewestLog | undefined> {
  const { others, registrations } = store.nodes;
  const urls = [...registrations.values()].flatMap(({ nodeUrl }) => nodeUrl ?? []);
  try {
    return await nodes.findNewestLog(urls);
  } catch (error) {
    if (others.size === 0) {
      return undefined;
    }
    throw error;
  }
}

async function fetchFrom(
  link: ReturnType<OtherNodes["at"]>,
  store: MetadataStore,
  signal: AbortSignalLike,
): Promise<void> {
  const fromOffset = Math.min(store.view.endOffset, store.log.logEndOffset);
  const { batches, snapshot } = await link.fetchMetadata(fromOffset, signal);
  if (snapshot === undefined) {
    await store.takeCommitted(batches);
  } else {
    await store.snapshots.receive(snapshot, downloadSnapshot(link, snapshot, signal));
    await store.install(snapshot);
  }
}

// A node whose metadata log is damaged may fetch it again, but only from others that decide without
// it: else what is left here may be the best copy that there is.

import { type MillraceError, type NodeId, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, Logger, ServerRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime";
import type { OtherNodes } from "../cluster-metadata.js";
import { readBarrier } from "../commands/read-barrier.js";
import type { MetadataStore } from "../log/metadata-store.js";

/** The wait is logged this often. Others that start at the same time have elected a leader by then. */
const NOTICE_INTERVAL_MS = 30_000;

const STILL_WAITING =
  "this node waits for a majority of the other voters, which replace its damaged metadata: start them. Only if no other voter exists, or all are permanently lost, stop this node and run `millrace log repair DATA_DIRECTORY --topic-partition __cluster_metadata-0 --only-copy`, and then `millrace cluster recover` if voters are lost";

export interface RefetchOptions {
  readonly runtime: Pick<ServerRuntime, "clock"> & { readonly logger: Logger };
  readonly nodeId: NodeId;
  /** undefined: there are none. */
  readonly nodes: OtherNodes | undefined;
  readonly signal: AbortSignalLike | undefined;
}

/**
 * Resolves when another node decides the metadata, and has them all. It waits without a limit,
 * because the others may return much later, and a service manager would not start this one again.
 * @param store as far as it could be read
 * @param damage what is wrong with it
 * @throws MillraceError `damage` on a node without others; the signal's reason
 */
export async function whenDecidedElsewhere(
  { nodeId, nodes, runtime, signal }: RefetchOptions,
  store: Pick<MetadataStore, "nodes">,
  damage: MillraceError,
): Promise<void> {
  const { clock, logger } = runtime;
  if (nodes === undefined) {
    throw damage;
  }
  const urls = [...store.nodes.registrations.values()].flatMap(({ nodeUrl }) => nodeUrl ?? []);
  logger.error(
    { reason: damage.reason },
    "this node's copy of the metadata is damaged: it is fetched again when other nodes decide without this one",
  );
  let noticeCount = 0;
  const retrying = (error: unknown, forMs: number): void => {
    if (forMs >= (noticeCount + 1) * NOTICE_INTERVAL_MS) {
      noticeCount += 1;
      logger.error({ reason: reasonOf(error) }, STILL_WAITING);
    }
  };
  await retry({ clock, signal, report: { retrying } }, async () => {
    const controllerId = await nodes.findController(urls);
    if (controllerId === nodeId) {
      throw new Error("the others wait for this node");
    }
    await readBarrier(nodes.at(controllerId));
  });
}

// A node whose metadata log is damaged may fetch it again, but only from others that decide without
// it: else what is left here may be the best copy that there is.

import { MillraceError, type NodeId, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, Logger, ServerRuntime } from "@millrace/runtime";
import { retry } from "@millrace/runtime/internal";
import type { OtherNodes } from "../cluster-metadata.js";
import { readBarrier } from "../commands/read-barrier.js";
import type { MetadataStore } from "../log/metadata-store.js";

/** Others that start at the same time have elected a leader by then. */
const REFETCH_TIMEOUT_MS = 30_000;

export interface RefetchOptions {
  readonly runtime: Pick<ServerRuntime, "clock"> & { readonly logger: Logger };
  readonly nodeId: NodeId;
  /** undefined: there are none. */
  readonly nodes: OtherNodes | undefined;
  readonly signal: AbortSignalLike | undefined;
}

/**
 * Resolves when another node decides the metadata, and has them all.
 * @param store as far as it could be read
 * @param damage what is wrong with it
 * @throws MillraceError with the code of `damage` when there is no such node; the signal's reason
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
  try {
    await retry({ clock, signal, limitMs: REFETCH_TIMEOUT_MS }, async () => {
      const controllerId = await nodes.findController(urls);
      if (controllerId === nodeId) {
        throw new Error("the others wait for this node");
      }
      await readBarrier(nodes.at(controllerId));
    });
  } catch (error) {
    const message = `${damage.reason}. No other node could give this one its metadata: ${reasonOf(error)}`;
    throw signal?.aborted ? error : new MillraceError(damage.code, message, { cause: damage });
  }
}

// The service for other nodes: the committed part of this node's metadata log and, on the
// controller, their commands.

import { MillraceError, type NodeId, type Offset } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { Budget, joined } from "@millrace/runtime";
import type { SnapshotId } from "@millrace/storage";
import type {
  ControllerLink,
  ForwardedAnswer,
  MetadataBatches,
  QuorumMessage,
} from "../cluster-metadata.js";
import type { CommandName } from "../commands/index.js";
import type { MetadataStore } from "../log/metadata-store.js";

const FETCH_BYTES_MAX = new Budget("metadata.response.bytes", 1024 * 1024);
/** A node without a response for longer than this has lost the controller. */
const FETCH_WAIT_MS = 10_000;

export interface MetadataSourceOptions {
  readonly clock: Clock;
  readonly store: MetadataStore;
  readonly controllerId: () => NodeId;
  readonly submit: (name: CommandName, request: unknown) => Promise<ForwardedAnswer>;
  readonly receive: (message: QuorumMessage) => void;
}

export class MetadataSource implements ControllerLink {
  readonly #options: MetadataSourceOptions;

  constructor(options: MetadataSourceOptions) {
    this.#options = options;
  }

  get controllerId(): NodeId {
    return this.#options.controllerId();
  }

  async fetchMetadata(fromOffset: Offset, signal: AbortSignalLike): Promise<MetadataBatches> {
    const { clock, store } = this.#options;
    const { log, snapshots, view } = store;
    if (fromOffset > view.endOffset) {
      throw new MillraceError(
        "OFFSET_OUT_OF_RANGE",
        `this node knows the metadata up to offset ${view.endOffset}, the other one up to ${fromOffset}`,
      );
    }
    if (fromOffset < log.logStartOffset || fromOffset === 0) {
      const snapshot = await snapshots.newest();
      if (snapshot !== undefined) {
        return { batches: new Uint8Array(0), committedOffset: view.endOffset, snapshot };
      }
    }
    if (fromOffset === view.endOffset) {
      await view.whenAt(fromOffset + 1, { clock, signal, timeoutMs: FETCH_WAIT_MS });
    }
    const committedOffset = view.endOffset;
    const { chunks, release } = await log.read({
      offset: fromOffset,
      maxBytes: FETCH_BYTES_MAX.limit,
      endOffset: committedOffset,
      minOneBatch: true,
    });
    const batches = joined(chunks);
    release?.();
    return { batches, committedOffset };
  }

  fetchSnapshot(
    id: SnapshotId,
    position: number,
  ): Promise<{ readonly bytes: Uint8Array; readonly sizeBytes: number }> {
    return this.#options.store.snapshots.readPart(id, {
      position,
      maxBytes: FETCH_BYTES_MAX.limit,
    });
  }

  submit(name: CommandName, request: unknown): Promise<ForwardedAnswer> {
    return this.#options.submit(name, request);
  }

  receive(message: QuorumMessage): void {
    this.#options.receive(message);
  }
}

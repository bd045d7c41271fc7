// How a node gets the metadata that no leader sends to it: brokers beyond the voters, and voters
// that were forgotten or are new. It fetches committed records from a node that has them, and keeps
// them in its own log: a restart fetches only what is new.

import { type NodeId, reasonOf } from "@millrace/protocol";
import {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
  type Logger,
  type ServerRuntime,
} from "@millrace/runtime";
import { RETRY_PAUSE_MS } from "@millrace/runtime/internal";
import type { SnapshotId } from "@millrace/storage";
import type { ControllerLink, OtherNodes } from "../cluster-metadata.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { downloadSnapshot } from "../quorum/download.js";
import type { Quorum } from "../quorum/quorum.js";
import { Waiters } from "./waiters.js";

/** A voter without a leader takes part in an election first. */
const ELECTION_MS = 3_000;
const FOLLOWING = { operation: "fetching the metadata" };

export interface MetadataFollowerOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "stalls"> & { readonly logger: Logger };
  readonly store: MetadataStore;
  readonly quorum: Quorum;
  readonly nodes: OtherNodes | undefined;
  /** Ends it. */
  readonly signal: AbortSignalLike;
  /** `foundId` changed. */
  readonly onFound: () => void;
}

export class MetadataFollower {
  readonly #options: MetadataFollowerOptions;
  readonly #news: Waiters;
  #foundId: NodeId = -1;
  #leaderlessSinceMs: number;
  /** Aborts the request in flight. */
  #asking: AbortControllerLike | undefined;
  #following: Promise<void> = Promise.resolve();
  #toldReason = "";

  constructor(options: MetadataFollowerOptions) {
    const { clock } = options.runtime;
    this.#options = options;
    this.#news = new Waiters(clock);
    this.#leaderlessSinceMs = clock.monotonicMs();
  }

  /** The controller, as other nodes say; -1: not known. */
  get foundId(): NodeId {
    return this.#foundId;
  }

  start(): void {
    const { nodes, signal } = this.#options;
    if (nodes !== undefined) {
      signal.addEventListener("abort", () => this.doubt(), { once: true });
      this.#following = this.#follow(nodes);
    }
  }

  /** Call it when this voter learns of a new leader. */
  roleChanged(): void {
    this.#foundId = -1;
    this.#leaderlessSinceMs = this.#options.runtime.clock.monotonicMs();
    this.#news.wake();
  }

  /** The controller that was found does not answer, or is it no more. */
  doubt(): void {
    this.#foundId = -1;
    this.#asking?.abort(new Error("another controller is looked for"));
    this.#news.wake();
  }

  async close(): Promise<void> {
    this.#news.wake();
    await this.#following;
  }

  async #follow(nodes: OtherNodes): Promise<void> {
    const { quorum, runtime, signal, store } = this.#options;
    while (!signal.aborted) {
      const electionMs = store.nodes.voters.length === 0 || !store.nodes.isVoter ? 0 : ELECTION_MS;
      const waitMs = this.#leaderlessSinceMs + electionMs - runtime.clock.monotonicMs();
      if (quorum.leaderId !== -1) {
        runtime.stalls?.resolved(FOLLOWING);
        await this.#news.wait();
      } else if (waitMs > 0) {
        await this.#news.wait(waitMs);
      } else {
        try {
          await this.#fetch(nodes);
          this.#toldReason = "";
          runtime.stalls?.resolved(FOLLOWING);
        } catch (error) {
          runtime.stalls?.retrying(FOLLOWING, error);
          this.#tell(reasonOf(error));
          this.#foundId = -1;
          await this.#news.wait(RETRY_PAUSE_MS);
        }
      }
    }
  }

  async #fetch(nodes: OtherNodes): Promise<void> {
    const { onFound, quorum, store } = this.#options;
    const { log, view } = store;
    if (this.#foundId === -1) {
      this.#foundId = await nodes.findController();
      onFound();
    }
    const link = nodes.at(this.#foundId);
    const asking = createAbortController();
    this.#asking = asking;
    const fromOffset = Math.min(view.endOffset, log.logEndOffset);
    const { batches, snapshot } = await link.fetchMetadata(fromOffset, asking.signal);
    if (quorum.isLeading || asking.signal.aborted) {
      return;
    }
    if (snapshot !== undefined) {
      await this.#take(link, snapshot, asking.signal);
    } else if (batches.length > 0) {
      await quorum.exclusively(() => store.takeCommitted(batches));
    }
    if (log.logEndOffset < view.endOffset) {
      // A full disk took records back, which are fetched again until there is room.
      await this.#news.wait(RETRY_PAUSE_MS);
    }
  }

  async #take(
    link: Pick<ControllerLink, "fetchSnapshot">,
    snapshot: SnapshotId,
    signal: AbortSignalLike,
  ): Promise<void> {
    const { quorum, store } = this.#options;
    if (!store.holds(snapshot)) {
      await store.snapshots.receive(snapshot, downloadSnapshot(link, snapshot, signal));
    }
    await quorum.exclusively(async () => {
      if (store.holds(snapshot)) {
        store.commitTo(snapshot.endOffset);
      } else {
        await store.install(snapshot);
      }
    });
  }

  #tell(reason: string): void {
    if (reason !== this.#toldReason && !this.#options.signal.aborted) {
      this.#toldReason = reason;
      this.#options.runtime.logger.warn(
        { reason },
        "the metadata cannot be followed at the moment",
      );
    }
  }
}

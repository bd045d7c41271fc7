// How a node gets the metadata that no leader sends to it: brokers beyond the voters, and voters
// that were removed or are new. It fetches committed records from a node that has them, and keeps
// them in its own log: a restart fetches only what is new.

import { type NodeId, reasonOf } from "@millrace/protocol";
import {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
  type Logger,
  RETRY_PAUSE_MS,
  type ServerRuntime,
} from "@millrace/runtime";
import type { SnapshotId } from "@millrace/storage";
import type { ControllerLink, OtherNodes } from "../cluster-metadata.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { downloadSnapshot } from "../quorum/download.js";
import type { Quorum } from "../quorum/quorum.js";
import { Waiters } from "./waiters.js";

/** A voter without a leader takes part in an election first. */
const ELECTION_MS = 3_000;
/**
 * A leader that misses two heartbeats may have removed this voter. The voter must find that out
 * before it gives the leader up, because its broker's session needs a known controller.
 */
export const LEADER_SILENCE_MS = 500;
const FOLLOWING = { operation: "fetching the metadata" };

type MetadataLink = Pick<ControllerLink, "fetchMetadata" | "fetchSnapshot">;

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
  /** Whether the quorum named a leader at the last change of the role. */
  #hasLeader = false;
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

  /** Call it when this node's role, term or leader has changed. */
  roleChanged(): void {
    const { quorum, runtime } = this.#options;
    const hadLeader = this.#hasLeader;
    this.#hasLeader = quorum.leaderId !== -1;
    // A voter that no leader can reach starts one election after the other. It must keep the
    // controller that it has found, or its broker's heartbeats would stop each time.
    if (hadLeader || this.#hasLeader) {
      this.#leaderlessSinceMs = runtime.clock.monotonicMs();
      this.doubt();
    }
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
    const { quorum, runtime, signal } = this.#options;
    while (!signal.aborted) {
      const waitMs = this.#fetchesAtMs - runtime.clock.monotonicMs();
      if (waitMs <= 0) {
        await this.#attempt(nodes);
        continue;
      }
      if (quorum.leaderId !== -1) {
        this.#succeeded();
      }
      await this.#news.wait(quorum.isLeading ? undefined : waitMs);
    }
  }

  /** The time from which this node fetches, unless a leader sends something first. */
  get #fetchesAtMs(): number {
    const { quorum, store } = this.#options;
    if (quorum.isLeading) {
      return Number.POSITIVE_INFINITY;
    }
    if (quorum.leaderId !== -1) {
      return quorum.leaderHeardAtMs + LEADER_SILENCE_MS;
    }
    return this.#leaderlessSinceMs + (store.nodes.isVoter ? ELECTION_MS : 0);
  }

  async #attempt(nodes: OtherNodes): Promise<void> {
    const asking = createAbortController();
    this.#asking = asking;
    try {
      await this.#fetch(nodes.at(await this.#findSource(nodes)), asking.signal);
      this.#succeeded();
    } catch (error) {
      if (!asking.signal.aborted) {
        this.#failed(error);
      }
      this.#foundId = -1;
      await this.#news.wait(RETRY_PAUSE_MS);
    }
  }

  async #findSource(nodes: OtherNodes): Promise<NodeId> {
    const { onFound, quorum } = this.#options;
    if (quorum.leaderId !== -1) {
      return quorum.leaderId;
    }
    if (this.#foundId === -1) {
      this.#foundId = await nodes.findController();
      onFound();
    }
    return this.#foundId;
  }

  async #fetch(link: MetadataLink, signal: AbortSignalLike): Promise<void> {
    const { quorum, store } = this.#options;
    const { log, view } = store;
    const fromOffset = Math.min(view.endOffset, log.logEndOffset);
    const { batches, snapshot } = await link.fetchMetadata(fromOffset, signal);
    if (quorum.isLeading || signal.aborted) {
      return;
    }
    if (snapshot !== undefined) {
      await this.#take(link, snapshot, signal);
    } else if (batches.length > 0) {
      await quorum.exclusively(() => store.takeCommitted(batches));
    }
    if (log.logEndOffset < view.endOffset) {
      // A full disk took records back, which are fetched again until there is room.
      await this.#news.wait(RETRY_PAUSE_MS);
    }
  }

  async #take(link: MetadataLink, snapshot: SnapshotId, signal: AbortSignalLike): Promise<void> {
    const { quorum, store } = this.#options;
    if (!store.holds(snapshot)) {
      if (quorum.leaderId !== -1 || quorum.isFetchingSnapshot) {
        // The quorum downloads what its leader names, and two downloads would share their files.
        await this.#news.wait(RETRY_PAUSE_MS);
        return;
      }
      await store.snapshots.receive(snapshot, downloadSnapshot(link, snapshot, signal));
    }
    await quorum.exclusively(async () => {
      if (store.holds(snapshot)) {
        store.commitTo(snapshot.endOffset);
      } else if (!signal.aborted) {
        await store.install(snapshot);
      }
    });
  }

  #succeeded(): void {
    this.#toldReason = "";
    this.#options.runtime.stalls?.resolved(FOLLOWING);
  }

  #failed(error: unknown): void {
    const { logger, stalls } = this.#options.runtime;
    const reason = reasonOf(error);
    stalls?.retrying(FOLLOWING, error);
    if (reason !== this.#toldReason) {
      this.#toldReason = reason;
      logger.warn({ reason }, "the metadata cannot be followed at the moment");
    }
  }
}

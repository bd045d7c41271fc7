// This node as the leader of the metadata log, from its election to the next: a first record of its
// own, then everything that earlier leaders left is committed, and then the state machine begins
// that decides the commands.

import {
  type LeaderEpoch,
  MillraceError,
  type NodeId,
  type Offset,
  RecordBatchBuilder,
} from "@millrace/protocol";
import type { RoleChange, Voter } from "@millrace/raft";
import type { Logger, Timer } from "@millrace/runtime";
import { RETRY_PAUSE_MS } from "@millrace/runtime";
import type { ControllerRuntime } from "../cluster-metadata.js";
import type { Doubts, TopicPolicy } from "../commands/command.js";
import { encodeMetadataRecord } from "../image/metadata-record.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { LeaderMetadataLog } from "../quorum/leader-metadata-log.js";
import type { Quorum } from "../quorum/quorum.js";
import { ActiveController } from "./active-controller.js";

const TAKING_OVER = { operation: "taking over as the active controller" };
/** A new leader whose first record is not committed in this time lets another voter try. */
const TAKE_OVER_MS = 2_000;

export interface MetadataLeaderOptions {
  readonly runtime: ControllerRuntime & { readonly logger: Logger };
  readonly self: Voter;
  readonly policy: TopicPolicy;
  readonly store: MetadataStore;
  readonly quorum: Quorum;
  readonly doubts: Doubts | undefined;
  /** This node decides from now on. */
  readonly onActive: () => void;
}

interface Term {
  readonly epoch: LeaderEpoch;
  readonly log: LeaderMetadataLog;
  /** All that earlier leaders left is committed when the view gets there. */
  readonly fromOffset: Offset;
  hasBegun: boolean;
}

export class MetadataLeader {
  readonly #options: MetadataLeaderOptions;
  #term: Term | undefined;
  #active: ActiveController | undefined;
  /** The controller that this node last followed. */
  #formerControllerId: NodeId = -1;
  #deadline: Timer | undefined;
  /** It doubles after each failure, so that a cluster whose disks are all slow gets a controller too. */
  #takeOverMs = TAKE_OVER_MS;

  constructor(options: MetadataLeaderOptions) {
    this.#options = options;
  }

  /** While this node decides. */
  get active(): ActiveController | undefined {
    return this.#active;
  }

  /** As `active`, while it takes commands: not while it hands over. */
  get taking(): ActiveController | undefined {
    return this.#options.quorum.isResigning ? undefined : this.#active;
  }

  changeRole({ leaderId, role, term }: RoleChange): void {
    if (role === "follower" && leaderId >= 0) {
      this.#formerControllerId = leaderId;
    }
    if (role !== "leader" || this.#term?.epoch !== term) {
      const message =
        "another node took over before the change was confirmed: it may have been made";
      this.stop(new MillraceError("NETWORK_EXCEPTION", message));
    }
    if (role === "leader" && this.#term === undefined) {
      this.#setDeadline();
      this.#lead(term);
    }
  }

  /** The view moved on. */
  applied(): void {
    this.#term?.log.committed();
    this.#beginIfReady();
  }

  stop(reason: MillraceError): void {
    this.#deadline?.cancel();
    this.#term?.log.lose(reason);
    this.#term = undefined;
    this.#active = undefined;
  }

  /** Only an active controller judges its own disk, so a bad disk would keep this node in office. */
  #setDeadline(): void {
    const { quorum, runtime } = this.#options;
    this.#deadline = runtime.clock.setTimer(this.#takeOverMs, () => {
      // Fewer other voters are no majority without this one.
      if (quorum.progress.length >= 2) {
        runtime.logger.warn(
          { waitedMs: this.#takeOverMs },
          "this node cannot commit to the metadata log: another voter takes over",
        );
        this.#takeOverMs *= 2;
        quorum.handOver();
      }
    });
  }

  #lead(epoch: LeaderEpoch): void {
    const { quorum, runtime, self, store } = this.#options;
    const { nodeId } = self;
    const { clock, compute, logger } = runtime;
    const log = new LeaderMetadataLog(store, epoch);
    if (!store.isAlone) {
      const value = encodeMetadataRecord({ kind: "newLeader", body: { nodeId } });
      const batch = new RecordBatchBuilder();
      batch.append({ key: null, value, timestamp: clock.nowMs() });
      const outcome = log.append(batch.build({ compute }), { mayUseReserve: true });
      if (!outcome.ok) {
        runtime.stalls?.retrying(TAKING_OVER, outcome.message);
        logger.error({ reason: outcome.message }, "this node cannot decide the metadata yet");
        clock.setTimer(RETRY_PAUSE_MS, () => {
          if (quorum.isLeading && quorum.term === epoch && this.#term === undefined) {
            this.#lead(epoch);
          }
        });
        return;
      }
    }
    runtime.stalls?.resolved(TAKING_OVER);
    this.#term = { epoch, log, fromOffset: log.endOffset, hasBegun: false };
    quorum.logChanged();
    this.#beginIfReady();
  }

  #beginIfReady(): void {
    const { doubts, onActive, policy, quorum, runtime, self, store } = this.#options;
    const term = this.#term;
    if (term === undefined || term.hasBegun || store.view.endOffset < term.fromOffset) {
      return;
    }
    term.hasBegun = true;
    this.#deadline?.cancel();
    this.#takeOverMs = TAKE_OVER_MS;
    const formerController = {
      nodeId: this.#formerControllerId,
      silentMs: runtime.clock.monotonicMs() - quorum.leaderHeardAtMs,
    };
    const { log } = term;
    ActiveController.begin({
      runtime,
      store,
      log,
      self,
      policy,
      formerController,
      doubts,
    }).then(
      (active) => {
        if (this.#term === term) {
          this.#active = active;
          onActive();
        }
      },
      (error: unknown) => {
        runtime.logger.error({ error }, "this node cannot decide the metadata");
      },
    );
  }
}

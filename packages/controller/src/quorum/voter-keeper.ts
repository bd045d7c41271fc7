// Keeps as many voters as there should be, on the node that decides.

import { isMillraceError, MillraceError, type NodeId, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike, Logger, ServerRuntime, Timer } from "@millrace/runtime";
import type { AlterVotersRequest } from "../commands/brokers/alter-voters.js";
import type { CommandName } from "../commands/index.js";
import type { BrokerHistory } from "../fitness/broker-history.js";
import type { MetadataStore } from "../log/metadata-store.js";
import { isSound } from "../partitions/fitness.js";
import { type Quorum, VOTER_SILENCE_MS } from "./quorum.js";
import { nextVoters, stepTowards } from "./voters.js";

const RETRY_MS = 1_000;
const CHANGING = { operation: "changing the voters" };

export interface VoterKeeperOptions {
  readonly runtime: Pick<ServerRuntime, "clock" | "stalls"> & { readonly logger: Logger };
  readonly store: MetadataStore;
  readonly quorum: Quorum;
  readonly history: BrokerHistory;
  readonly nodeId: NodeId;
  readonly signal: AbortSignalLike;
  /** Decides a command on this node. */
  readonly submit: (name: CommandName, request: unknown) => Promise<unknown>;
}

export class VoterKeeper {
  readonly #options: VoterKeeperOptions;
  /** Since this node decides. */
  readonly #heard = new Set<NodeId>();
  #isChanging = false;
  /** The pause after a change that failed. */
  #timer: Timer | undefined;
  /** Runs while a broker is down and does not count as dead yet. */
  #awayTimer: Timer | undefined;

  constructor(options: VoterKeeperOptions) {
    this.#options = options;
  }

  /** This node begins to decide. */
  begin(): void {
    this.#heard.clear();
  }

  /** A broker gave a heartbeat. */
  heard(nodeId: NodeId): void {
    if (!this.#heard.has(nodeId)) {
      this.#heard.add(nodeId);
      this.tend();
    }
  }

  /**
   * Takes the next step, if there is one. To be called after each change of the image while this
   * node decides.
   */
  tend(): void {
    const { history, nodeId, quorum, runtime, store } = this.#options;
    const states = history.states(store.view.image, runtime.clock.monotonicMs(), true);
    const dead = new Set([...states.keys()].filter((id) => states.get(id) === "dead"));
    const contacts = { heard: this.#heard, dead };
    if ([...states.values()].includes("away")) {
      this.#awayTimer ??= this.#tendLater(() => {
        this.#awayTimer = undefined;
      });
    }
    const voters = this.#isChanging ? undefined : nextVoters(store.view.image, nodeId, contacts);
    if (voters === undefined || this.#timer !== undefined) {
      return;
    }
    if (!voters.some((voter) => voter.nodeId === nodeId)) {
      // Another one takes this node out.
      quorum.handOver();
      return;
    }
    this.#options.submit("alterVoters", { voters }).then(
      () => {
        runtime.stalls?.resolved(CHANGING);
        this.tend();
      },
      (error: unknown) => {
        runtime.stalls?.retrying(CHANGING, error);
        const level = isMillraceError(error) && error.retriable ? "debug" : "warn";
        runtime.logger[level]({ reason: reasonOf(error) }, "the voters are not changed yet");
        this.#timer = this.#tendLater(() => {
          this.#timer = undefined;
        });
      },
    );
  }

  /** One change at a time, in steps that are safe: `commit` knows nothing of that. */
  async change(
    { voters }: AlterVotersRequest,
    commit: (step: AlterVotersRequest) => Promise<unknown>,
  ): Promise<null> {
    const { nodeId, quorum, runtime, store } = this.#options;
    if (this.#isChanging) {
      throw refused("another change of the voters is under way");
    }
    this.#isChanging = true;
    try {
      // From now on others count on what it promises.
      await quorum.rememberVote();
      for (;;) {
        const step = stepTowards(store.nodes.voters, voters, nodeId);
        if (step === undefined) {
          return null;
        }
        const problem =
          quorum.whyNotVoters(step) ?? this.#whyNoMajority(step) ?? this.#whyNoMajority(voters);
        if (problem !== undefined) {
          throw refused(problem);
        }
        await commit({ voters: step });
        const voterIds = step.map((voter) => voter.nodeId);
        runtime.logger.info({ voters: voterIds }, "the metadata have other voters now");
      }
    } finally {
      this.#isChanging = false;
    }
  }

  #tendLater(onDue: () => void): Timer {
    const { quorum, runtime, signal } = this.#options;
    return runtime.clock.setTimer(RETRY_MS, () => {
      onDue();
      if (quorum.isLeading && !signal.aborted) {
        this.tend();
      }
    });
  }

  /** New voters count at once. Without a majority of them, nothing could undo the change. */
  #whyNoMajority(voters: AlterVotersRequest["voters"]): string | undefined {
    const { nodeId: ownId, quorum, runtime, store } = this.#options;
    const sinceMs = runtime.clock.monotonicMs() - VOTER_SILENCE_MS;
    const isSilent = (nodeId: NodeId): boolean => {
      const progress = quorum.progress.find((follower) => follower.nodeId === nodeId);
      const broker = store.view.image.brokers.get(nodeId);
      return progress === undefined
        ? broker !== undefined && !isSound(broker)
        : progress.matchedOffset === 0 || progress.lastHeardMs < sinceMs;
    };
    const silent = voters.filter(({ nodeId }) => nodeId !== ownId && isSilent(nodeId));
    return silent.length * 2 < voters.length
      ? undefined
      : `broker ${silent[0]?.nodeId} does not respond, so the new voters would have no majority`;
  }
}

const refused = (reason: string): MillraceError =>
  new MillraceError("REASSIGNMENT_IN_PROGRESS", `the voters cannot be changed now: ${reason}`);

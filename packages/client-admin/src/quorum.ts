// Who decides the cluster's metadata: what `Admin.quorum` holds.

import { readArgument } from "@millrace/client-core";
import type { NodeId } from "@millrace/protocol";
import * as takes from "./arguments.js";
import { readCallOptions } from "./call-options.js";
import { type AdminContext, type CallOptions, call } from "./item-outcomes.js";

const CONTROLLER_TIMEOUT_MS = 2_000;

/** A broker that votes on the cluster's metadata. */
export interface Voter {
  readonly nodeId: NodeId;
  /** Everything before it is on its disk; -1: the controller did not answer. */
  readonly flushedOffset: number;
  /** Since the controller last heard it, in milliseconds; -1: never, or the controller did not answer. */
  readonly silentMs: number;
}

/** How the cluster's metadata are decided. */
export interface QuorumDescription {
  /** -1: none at the moment. */
  readonly controllerId: NodeId;
  /** Of the newest election; grows with each. */
  readonly term: number;
  /** `metadata.version`: 3 and later may have several voters. */
  readonly metadataVersion: number;
  /** Where the controller's log ends; -1: it did not answer. */
  readonly endOffset: number;
  readonly voters: readonly Voter[];
}

/** What became of `metadata.version`. */
export interface ClusterUpgrade {
  readonly from: number;
  readonly to: number;
  /** Brokers that know none as new as the controller's release does. */
  readonly olderBrokers: readonly NodeId[];
}

/** The brokers that vote on the cluster's metadata, and the version of these. */
export class Quorum {
  readonly #context: AdminContext;

  constructor(context: AdminContext) {
    this.#context = context;
  }

  /** Which broker decides, and how far the voters are. */
  async describe(options: CallOptions = {}): Promise<QuorumDescription> {
    const given = readCallOptions(this.#context, options, takes.callOptions);
    return call(this.#context, given, async (attempt) => {
      const { client } = this.#context;
      const { body } = await client.request("any", "describeQuorum", {}, attempt);
      const { controllerId: nodeId } = body;
      if (body.endOffset >= 0 || nodeId < 0) {
        return body;
      }
      // This node knows who votes, and not how far they are.
      const timeoutMs = Math.min(attempt.timeoutMs, CONTROLLER_TIMEOUT_MS);
      const atController = client.request(
        { nodeId },
        "describeQuorum",
        {},
        { ...attempt, timeoutMs },
      );
      return await atController.then(
        (answer) => answer.body,
        () => body,
      );
    });
  }

  /**
   * Makes these brokers the voters, one after the other. An odd number: an even one bears no more failures than one less.
   * @throws MillraceError `INVALID_REQUEST`, `BROKER_ID_NOT_REGISTERED`, `UNSUPPORTED_VERSION` (call `upgrade` first)
   */
  async alterVoters(nodeIds: readonly NodeId[], options: CallOptions = {}): Promise<void> {
    const voters = readArgument(nodeIds, "nodeIds", takes.nodeIds);
    const given = readCallOptions(this.#context, options, takes.callOptions);
    await call(this.#context, given, async (attempt) => {
      const body = { voters, timeoutMs: Math.ceil(attempt.timeoutMs) };
      await this.#context.client.request("controller", "alterVoters", body, attempt);
    });
  }

  /**
   * Goes on to the newest `metadata.version` that all brokers know: what an earlier release cannot read may be written from then
   * on. There is no way back. `validateOnly` only says what would be done.
   */
  async upgrade(
    options: CallOptions & { readonly validateOnly?: boolean | undefined } = {},
  ): Promise<ClusterUpgrade> {
    const given = readCallOptions(this.#context, options, takes.validateOptions);
    return call(this.#context, given, async (attempt) => {
      const validateOnly = given.validateOnly ?? false;
      const body = { validateOnly, timeoutMs: Math.ceil(attempt.timeoutMs) };
      const answer = await this.#context.client.request(
        "controller",
        "upgradeCluster",
        body,
        attempt,
      );
      return answer.body;
    });
  }
}

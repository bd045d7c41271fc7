// Sends the followers' `compareLogs` questions, many partitions in one request.

import {
  errorName,
  MillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { NodeRequests } from "../../nodes/node-requests.js";

export type Question = RequestOf<"compareLogs">["partitions"][number];
export type ComparisonResult = ResponseOf<"compareLogs">["partitions"][number]["verdict"];

/** The leader reads a batch for each, and serves the followers' first partitions meanwhile. */
const PARTITIONS_PER_REQUEST = new Budget("replica.comparison.partitions", 200);
const TIMEOUT_MS = 10_000;

export interface ComparisonsOptions {
  readonly clock: Pick<Clock, "defer">;
  readonly nodes: NodeRequests;
  readonly nodeId: NodeId;
  readonly brokerEpoch: () => number;
}

interface Waiting {
  readonly question: Question;
  resolve(verdict: ComparisonResult): void;
  reject(error: unknown): void;
}

export class Comparisons {
  readonly #options: ComparisonsOptions;
  /** By leader. An entry exists while its requests are being sent. */
  readonly #waiting = new Map<NodeId, Waiting[]>();

  constructor(options: ComparisonsOptions) {
    this.#options = options;
  }

  /** @throws MillraceError if the leader cannot answer now */
  ask(leaderId: NodeId, question: Question): Promise<ComparisonResult> {
    return new Promise((resolve, reject) => {
      const waiting = this.#waiting.get(leaderId) ?? [];
      if (!this.#waiting.has(leaderId)) {
        this.#waiting.set(leaderId, waiting);
        this.#options.clock.defer(() => void this.#sendAll(leaderId, waiting));
      }
      waiting.push({ question, resolve, reject });
    });
  }

  async #sendAll(leaderId: NodeId, waiting: Waiting[]): Promise<void> {
    while (waiting.length > 0) {
      const sent = waiting.splice(0, PARTITIONS_PER_REQUEST.limit);
      await this.#send(leaderId, sent).catch((error: unknown) => {
        for (const { reject } of [...sent, ...waiting.splice(0)]) {
          reject(error);
        }
      });
    }
    this.#waiting.delete(leaderId);
  }

  async #send(leaderId: NodeId, sent: readonly Waiting[]): Promise<void> {
    const { brokerEpoch, nodeId: replicaId, nodes } = this.#options;
    const partitions = sent.map(({ question }) => question);
    const request = { replicaId, replicaEpoch: brokerEpoch(), partitions };
    const options = { channel: "catch-up", timeoutMs: TIMEOUT_MS } as const;
    const { body } = await nodes.request(leaderId, "compareLogs", request, options);
    for (const [index, { reject, resolve }] of sent.entries()) {
      const { errorCode = -1, errorMessage, verdict = "unknown" } = body.partitions[index] ?? {};
      if (errorCode === 0) {
        resolve(verdict);
      } else {
        reject(new MillraceError(errorName(errorCode), errorMessage ?? undefined));
      }
    }
  }
}

// The way to the node that coordinates a group. It is looked up when it is needed, and again when
// it may have moved.

import { errorFromItem, type RequestOptions, underSignal } from "@millrace/client-core";
import {
  type ApiName,
  isMillraceError,
  type NodeId,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { ClusterPort } from "../cluster-port.js";
import type { ReaderNumber } from "../reader-number.js";

export class CoordinatorLink {
  readonly #client: Pick<ClusterPort, "idlePolls" | "request">;
  readonly #groupId: string;
  readonly #reader: ReaderNumber;
  #nodeId: NodeId | undefined;
  #search: Promise<NodeId> | undefined;

  constructor(
    client: Pick<ClusterPort, "idlePolls" | "request">,
    groupId: string,
    reader: ReaderNumber,
  ) {
    this.#client = client;
    this.#groupId = groupId;
    this.#reader = reader;
  }

  /** Heartbeats and commits of several groups share a connection to each node, apart from records. */
  get #channel(): string {
    return this.#reader.channel("heartbeat");
  }

  /** False while requests wait for the search, so that none of them has been sent. */
  get isFound(): boolean {
    return this.#nodeId !== undefined;
  }

  /** How long an idle member's request may wait; undefined if it must be brief. */
  get idleWaitMs(): number | undefined {
    return this.#client.idlePolls?.waitMs(this.#nodeId ?? -1, this.#channel);
  }

  /**
   * One attempt. After a failure that another node might not have, the next request looks for the
   * coordinator again.
   * @throws MillraceError what `ClusterClient.request` throws, and `findCoordinator` answers
   */
  async request<Name extends ApiName>(
    api: Name,
    body: RequestOf<Name>,
    options: Pick<RequestOptions, "signal" | "timeoutMs"> = {},
  ): Promise<ResponseOf<Name>> {
    const nodeId = this.#nodeId ?? (await underSignal(this.#find(), options.signal));
    try {
      const answer = await this.#client.request({ nodeId }, api, body, {
        ...options,
        channel: this.#channel,
      });
      return answer.body;
    } catch (error) {
      if (isMillraceError(error) && mayHaveMoved(error) && this.#nodeId === nodeId) {
        this.#nodeId = undefined;
      }
      throw error;
    }
  }

  /**
   * One attempt to describe the group. Resolves to undefined when it does not exist.
   * @throws MillraceError as `request`
   */
  async describe(): Promise<ResponseOf<"consumerGroupDescribe">["groups"][number] | undefined> {
    const { groups } = await this.request("consumerGroupDescribe", { groupIds: [this.#groupId] });
    const [group = { errorCode: -1, errorMessage: "no response for the group" }] = groups;
    if (group.errorCode === 0) {
      return groups[0];
    }
    const error = errorFromItem(group);
    if (error.code === "GROUP_ID_NOT_FOUND") {
      return undefined;
    }
    if (mayHaveMoved(error)) {
      this.#nodeId = undefined;
    }
    throw error;
  }

  #find(): Promise<NodeId> {
    this.#search ??= this.#ask().finally(() => {
      this.#search = undefined;
    });
    return this.#search;
  }

  async #ask(): Promise<NodeId> {
    const groupIds = [this.#groupId];
    const { body } = await this.#client.request("any", "findCoordinator", { groupIds });
    const [found] = body.coordinators;
    if (found === undefined || found.errorCode !== 0) {
      throw errorFromItem(found ?? { errorCode: -1, errorMessage: "no response for the group" });
    }
    this.#nodeId = found.nodeId;
    return found.nodeId;
  }
}

const moved: ReadonlySet<string> = new Set([
  "NOT_COORDINATOR",
  "COORDINATOR_NOT_AVAILABLE",
  "CONNECTION_FAILED",
  "NETWORK_EXCEPTION",
  "REQUEST_TIMED_OUT",
  "BROKER_NOT_AVAILABLE",
]);

const mayHaveMoved = ({ code }: { readonly code: string }): boolean => moved.has(code);

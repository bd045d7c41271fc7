// The requests that a mirror sends to the brokers of its own cluster, including this one.

import { type Answer, errorFromItem } from "@millrace/client-core";
import type { AlterMirrorRequest, Mirror } from "@millrace/controller/internal";
import type { NodeId, RequestOf, ResponseOf, TopicId } from "@millrace/protocol";
import { joined, queueStateSteps } from "@millrace/protocol/internal";
import type { BrokerServices } from "../broker-services.js";
import type { ConnectionCall, ConnectionOperation } from "../handlers/base/handler.js";
import { nativeOperations } from "../handlers/native-operations.js";
import { inParallel } from "../partitions/in-parallel.js";
import { enableQueuesAndStreams } from "../queues/enable-queues-and-streams.js";
import { type Caller, createCaller } from "../requests/caller.js";
import { createCall } from "../requests/operation.js";

const TIMEOUT_MS = 5_000;

type OwnApi =
  | "fetch"
  | "listGroups"
  | "listOffsets"
  | "mirrorProgress"
  | "offsetCommit"
  | "offsetFetch"
  | "queueState";

export type MirrorProgress = ResponseOf<"mirrorProgress">["mirrors"][number];
export type PartitionProgress = MirrorProgress["partitions"][number];

export interface GroupOffset {
  readonly topicId: TopicId;
  readonly partition: number;
  readonly offset: number;
  readonly metadata: string | null;
  /** The records beyond the offset that the group has finished or tried. */
  readonly progress: Uint8Array | null;
}

/** @throws MillraceError the first error among a response's items */
export function demandSuccess(
  items: Iterable<{ readonly errorCode: number; readonly errorMessage?: string | null }>,
): void {
  for (const { errorCode, errorMessage = null } of items) {
    if (errorCode !== 0) {
      throw errorFromItem({ errorCode, errorMessage });
    }
  }
}

export class OwnCluster {
  /** This broker as the caller of its own operations. */
  readonly caller: Caller;
  readonly #broker: BrokerServices;

  constructor(broker: BrokerServices) {
    this.#broker = broker;
    const caller = createCaller(broker, { user: undefined, remoteAddress: "mirror" });
    this.caller = Object.assign(caller, { isNode: true, number: 0 });
  }

  get liveBrokers(): NodeId[] {
    const brokers = [...this.#broker.controller.image.brokers.values()];
    return brokers.filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId);
  }

  async request<N extends OwnApi>(nodeId: NodeId, api: N, body: RequestOf<N>): Promise<Answer<N>> {
    const broker = this.#broker;
    if (nodeId !== broker.nodeId) {
      const channel = api === "fetch" ? "catch-up" : "control";
      return await broker.nodes.request(nodeId, api, body, { channel, timeoutMs: TIMEOUT_MS });
    }
    const access = broker.callers.access(this.caller, {});
    const call = { ...createCall(broker, this.caller), access } as ConnectionCall;
    const operation = nativeOperations[api] as unknown as ConnectionOperation<N>;
    const answer = await operation.handle(broker, body, call);
    const records = joined(answer.records ?? []);
    answer.release?.();
    return { body: answer.body, records };
  }

  /** Returns the reports of all brokers that respond. The others' partitions are missing. */
  async progress(): Promise<MirrorProgress[]> {
    const answers = await Promise.allSettled(
      this.liveBrokers.map((nodeId) => this.request(nodeId, "mirrorProgress", {})),
    );
    return answers.flatMap((each) => (each.status === "fulfilled" ? each.value.body.mirrors : []));
  }

  /** Returns all committed offsets of a group. */
  async offsets(groupId: string): Promise<readonly GroupOffset[]> {
    const nodeId = await this.#broker.groups.locate(groupId);
    const request = { groupId, partitions: null, withProgress: true };
    const { partitions } = (await this.request(nodeId, "offsetFetch", request)).body;
    demandSuccess(partitions);
    return partitions;
  }

  /** @throws MillraceError `NON_EMPTY_GROUP` while the group has members */
  async commit(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    const nodeId = await this.#broker.groups.locate(groupId);
    // Leader epochs differ between clusters.
    const partitions = offsets.map(({ metadata, offset, partition, progress, topicId }) => ({
      topicId,
      partition,
      offset,
      metadata,
      epoch: -1,
      leaderEpoch: -1,
      progress,
    }));
    const request = { groupId, memberId: null, partitions };
    demandSuccess((await this.request(nodeId, "offsetCommit", request)).body.partitions);
  }

  /**
   * Replaces the state of a queue, and creates the queue if it is missing.
   * @throws MillraceError `NON_EMPTY_GROUP` while the queue has workers
   */
  async replaceQueue(groupId: string, offsets: readonly GroupOffset[]): Promise<void> {
    await enableQueuesAndStreams(this.#broker);
    const nodeId = await this.#broker.groups.locate(groupId);
    const unused = { leaderEpoch: -1, stateEpoch: -1, sequence: 0 };
    await inParallel(offsets, async ({ offset, partition, progress, topicId }) => {
      const state = { groupId, topicId, partition, position: { offset, progress } };
      await this.request(nodeId, "queueState", {
        ...state,
        ...unused,
        step: queueStateSteps.replace,
      });
    });
  }

  /**
   * Stores a changed mirror with its topics, and returns it with its new revision.
   * @throws MillraceError `INVALID_UPDATE_VERSION` if the stored mirror has another revision
   */
  async store(
    mirror: Mirror,
    changes: Partial<Omit<AlterMirrorRequest, "name" | "revision">> = {},
  ): Promise<Mirror> {
    const { name, revision } = mirror;
    const request = { name, revision, mirror, topics: [], newTopic: null, ...changes };
    return { ...mirror, revision: await this.#broker.controller.submit("alterMirror", request) };
  }
}

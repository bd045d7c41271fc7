// Apache Kafka as a source. Its batches are in the same format, so they arrive untouched.

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, type NodeId } from "@millrace/protocol";
import { demandSuccess } from "../../cluster-requests.js";
import { copiedKeys, partitionName } from "../topics.js";
import type { KafkaCluster, KafkaTopic } from "./kafka-cluster.js";
import {
  FETCH_WAIT_MS,
  type FetchedPartition,
  type Source,
  type SourceGroup,
  type SourcePartition,
  type SourceTopic,
  type SourceView,
  type WantedPartition,
} from "./source.js";

const TOPIC_RESOURCE = 2;
/** Before Kafka 3.6 this one key bounds a timestamp in both directions. */
const TIMESTAMP_BOUND = "message.timestamp.difference.max.ms";
const noRecords = new Uint8Array(0);

type Led = KafkaTopic["partitions"][number] & { readonly topic: string };

/** An empty value counts: an empty `cleanup.policy` keeps every record. */
function settingsOf(
  configs: readonly { readonly name: string; readonly value: string | null }[],
): Record<string, string> {
  const given = configs.flatMap(({ name, value }): [string, string][] =>
    value === null ? [] : [[name, value]],
  );
  const { [TIMESTAMP_BOUND]: bound, ...settings } = Object.fromEntries(given);
  return bound === undefined
    ? settings
    : {
        "message.timestamp.after.max.ms": bound,
        "message.timestamp.before.max.ms": bound,
        ...settings,
      };
}

export class KafkaSource implements Source {
  readonly #cluster: KafkaCluster;

  constructor(cluster: KafkaCluster) {
    this.#cluster = cluster;
  }

  async describe(): Promise<SourceView> {
    const { clusterId, controllerId, topics } = await this.#cluster.metadata();
    const all = topics.flatMap(({ name, partitions }) =>
      partitions.map((partition) => ({ ...partition, topic: name })),
    );
    const [configs, leaders] = await Promise.all([
      this.#configs(controllerId, topics),
      Promise.allSettled(
        [...Map.groupBy(all, ({ leaderId }) => leaderId)].map(([id, led]) =>
          this.#partitions(id, led),
        ),
      ),
    ]);
    const failure = leaders.find((each) => each.status === "rejected");
    const found = new Map(leaders.flatMap((each) => ("value" in each ? each.value : [])));
    if (failure !== undefined && found.size === 0) {
      throw failure.reason;
    }
    const described = topics.map(({ name, partitions, topicId }): [string, SourceTopic] => [
      name,
      {
        name,
        topicId,
        config: configs.get(name) ?? {},
        inheritsRetention: false,
        hasDefinedRetention: false,
        endedHolds: undefined,
        role: undefined,
        queueTopics: undefined,
        lineage: [],
        isMirror: false,
        generation: 0,
        history: null,
        blockedBy: null,
        delayedRecords: 0,
        promotion: null,
        partitions: partitions.map((_, index) =>
          found.get(partitionName({ topic: name, partition: index })),
        ),
      },
    ]);
    return { clusterId, schemasEndOffset: -1, topics: new Map(described) };
  }

  async fetch(
    nodeId: NodeId,
    wanted: readonly WantedPartition[],
    maxBytes: number,
  ): Promise<(FetchedPartition | undefined)[]> {
    const topics = [...Map.groupBy(wanted, ({ topic }) => topic)].map(([topic, partitions]) => ({
      topic,
      topicId: partitions[0]?.topicId as string,
      partitions: partitions.map(({ leaderEpoch, offset, partition }) => ({
        partition,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset: offset,
        partitionMaxBytes: maxBytes,
      })),
    }));
    const request = { maxWaitMs: FETCH_WAIT_MS, minBytes: 1, maxBytes, topics };
    const answer = await this.#cluster.request(nodeId, "fetch", request);
    demandSuccess([answer]);
    const results = new Map<string, FetchedPartition>();
    // A response names its topics up to version 12, and has their ids from then on.
    for (const { partitions, topic, topicId } of answer.responses) {
      for (const result of partitions) {
        const records = result.records?.[0] ?? noRecords;
        results.set(`${topic || topicId} ${result.partitionIndex}`, { ...result, records });
      }
    }
    return wanted.map(
      ({ partition, topic, topicId }) =>
        results.get(`${topicId} ${partition}`) ?? results.get(`${topic} ${partition}`),
    );
  }

  async groups(): Promise<SourceGroup[]> {
    const lists = this.#cluster.nodeIds.map(async (nodeId) => {
      const answer = await this.#cluster.request(nodeId, "listGroups", {});
      demandSuccess([answer]);
      return answer.groups
        .filter(({ protocolType }) => protocolType !== "share")
        .map(({ groupId }) => this.#group(nodeId, groupId));
    });
    return (await Promise.all(lists)).flat();
  }

  close(): Promise<void> {
    return this.#cluster.close();
  }

  #group(nodeId: NodeId, groupId: string): SourceGroup {
    const offsets: SourceGroup["offsets"] = async (view) => {
      const answer = await this.#cluster.request(nodeId, "offsetFetch", { groupId, topics: null });
      demandSuccess([answer]);
      return answer.topics.flatMap(({ name, partitions }) => {
        const topic = view.topics.get(name);
        if (topic === undefined) {
          return [];
        }
        demandSuccess(partitions);
        return partitions.map(({ committedOffset: offset, metadata, partitionIndex }) => ({
          topic: name,
          partition: partitionIndex,
          offset,
          metadata,
          progress: null,
        }));
      });
    };
    return { groupId, isQueue: false, offsets };
  }

  async #configs(
    nodeId: NodeId,
    topics: readonly KafkaTopic[],
  ): Promise<Map<string, Record<string, string>>> {
    const resources = topics.map(({ name }) => ({
      resourceType: TOPIC_RESOURCE,
      resourceName: name,
      configurationKeys: [...copiedKeys, TIMESTAMP_BOUND],
    }));
    const { results } = await this.#cluster.request(nodeId, "describeConfigs", { resources });
    demandSuccess(
      results.map(({ errorCode, errorMessage, resourceName }) => ({
        errorCode,
        errorMessage: `DescribeConfigs of topic ${resourceName} failed: ${errorMessage}`,
      })),
    );
    return new Map(results.map(({ configs, resourceName }) => [resourceName, settingsOf(configs)]));
  }

  /** Returns one leader's partitions by name, without those that it does not lead any more. */
  async #partitions(leaderId: NodeId, led: readonly Led[]): Promise<[string, SourcePartition][]> {
    const list = async (timestamp: number, isolationLevel = 0): Promise<Map<string, number>> => {
      const topics = [...Map.groupBy(led, ({ topic }) => topic)].map(([name, partitions]) => ({
        name,
        partitions: partitions.map(({ leaderEpoch, partitionIndex }) => ({
          partitionIndex,
          timestamp,
          currentLeaderEpoch: leaderEpoch,
        })),
      }));
      const request = { replicaId: -1, isolationLevel, topics };
      const answer = await this.#cluster.request(leaderId, "listOffsets", request);
      return new Map(
        answer.topics.flatMap(({ name: topic, partitions }) =>
          partitions
            .filter(({ errorCode }) => errorCode === 0)
            .map(({ offset, partitionIndex: partition }) => [
              partitionName({ topic, partition }),
              offset,
            ]),
        ),
      );
    };
    const [starts, stable, ends] = await Promise.all([
      list(EARLIEST_TIMESTAMP),
      list(LATEST_TIMESTAMP, 1),
      list(LATEST_TIMESTAMP),
    ]);
    return led.flatMap(({ leaderEpoch, partitionIndex: partition, topic }) => {
      const name = partitionName({ topic, partition });
      const [startOffset, endOffset] = [starts.get(name), ends.get(name)];
      const isSettled = stable.get(name) === endOffset;
      return startOffset === undefined || endOffset === undefined
        ? []
        : [[name, { partition, leaderId, leaderEpoch, startOffset, endOffset, isSettled }]];
    });
  }
}

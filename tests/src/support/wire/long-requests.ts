// Every request with a long list, in both protocols, ready to be sent to a broker. A test counts the
// work that each causes, and a benchmark measures its time.

import { connect, type Socket } from "node:net";
import {
  apis,
  encodeRequest,
  type ApiName as KafkaApiName,
  type RequestInput,
} from "@millrace/kafka-protocol";
import { Millrace } from "millrace";
import { type Known, longLists, longRequest } from "./long-lists.js";
import { RawClient } from "./raw-client.js";

/** The size of the native requests. It is enough for 100,000 partitions, the schemas' limit. */
const FRAME_BYTES = 5_000_000;
/** The first count is below the limit of most native lists, and the second is Kafka's limit here. */
const KAFKA_NAME_COUNTS = [9_900, 40_000];
/** A user has at most 1,000 ACLs, and this many users reach the cluster's limit. */
const ACL_USERS = 40;
const BINARY_FRAME = 2;

export interface LongRequest {
  readonly name: string;
  /**
   * Connects, and encodes the request. The returned function sends it, and resolves when the whole
   * response has arrived. It rejects if the broker closes the connection instead.
   */
  readonly prepare: (port: number) => Promise<() => Promise<void>>;
}

/**
 * Enforces ACLs, and allows anonymous clients each operation without making them superusers. The broker
 * then checks every entry of a list, and describes it for the audit log.
 */
export async function enforceAcls(url: string): Promise<void> {
  await using client = new Millrace(url);
  const { acls, users } = client.admin();
  await users.create("admin", "correct-horse-battery-staple");
  const all = { effect: "allow", operation: "all", patternType: "literal" } as const;
  const named = ["topic", "group", "transactionalId"] as const;
  await acls.add([
    { ...all, principal: "admin", resourceType: "everything", name: "" },
    { ...all, principal: "ANONYMOUS", resourceType: "cluster", name: "" },
    ...named.map((resourceType) => ({ ...all, principal: "ANONYMOUS", resourceType, name: "*" })),
  ]);
  await acls.enforce();
}

/** A topic that is there, whatever the requests before did to it. */
async function knownTopic(client: RawClient): Promise<Known> {
  const topic = "known";
  // The largest `max.message.bytes` of all topics sets the broker's limit on frames.
  const config = { "max.message.bytes": String(FRAME_BYTES) };
  const wanted = { name: topic, partitions: 3, replicationFactor: 1, config };
  const request = { topics: [wanted], validateOnly: false, timeoutMs: 10_000 };
  await client.request("createTopics", request);
  const { body } = await client.request("metadata", { topics: [topic], topicIds: [] });
  return { topic, topicId: body.topics[0]?.topicId ?? "" };
}

const namesUpTo = (count: number): string[] =>
  Array.from({ length: count }, (_, number) => `x${number}`);

/** One entry fewer than there are names, because the topic's own entry counts towards the limit. */
const partitionsFor = <Entry>(names: string[], entryOf: (partition: number) => Entry): Entry[] =>
  names.slice(1).map((_, partition) => entryOf(partition));

/** Clients of Kafka ask for all groups of a broker at once, where Millrace's own ask for one. */
const kafkaRequests: { readonly [N in KafkaApiName]?: (names: string[]) => RequestInput<N> } = {
  findCoordinator: (coordinatorKeys) => ({ coordinatorKeys }),
  describeGroups: (groups) => ({ groups }),
  deleteGroups: (groupsNames) => ({ groupsNames }),
  consumerGroupDescribe: (groupIds) => ({ groupIds, includeAuthorizedOperations: false }),
  offsetFetch: (names) => ({ groups: names.map((groupId) => ({ groupId, topics: null })) }),
  metadata: (names) => ({
    topics: names.map((name) => ({ name })),
    allowAutoTopicCreation: false,
  }),
  describeConfigs: (names) => ({
    resources: names.map((name) => ({
      resourceType: 2,
      resourceName: name,
      configurationKeys: null,
    })),
  }),
  alterConfigs: (names) => ({
    resources: names.map((name) => ({ resourceType: 2, resourceName: name, configs: [] })),
    validateOnly: false,
  }),
  produce: (names) => ({
    acks: -1,
    timeoutMs: 5_000,
    transactionalId: null,
    topicData: [
      { name: "known", partitionData: partitionsFor(names, (index) => ({ index, records: null })) },
    ],
  }),
  fetch: (names) => ({
    maxWaitMs: 0,
    minBytes: 1,
    topics: [
      {
        topic: "known",
        partitions: partitionsFor(names, (partition) => ({
          partition,
          fetchOffset: 0,
          partitionMaxBytes: 1,
        })),
      },
    ],
  }),
  listOffsets: (names) => ({
    replicaId: -1,
    topics: [
      {
        name: "known",
        partitions: partitionsFor(names, (partitionIndex) => ({ partitionIndex, timestamp: -1 })),
      },
    ],
  }),
  offsetCommit: (names) => ({
    groupId: "x",
    memberId: "",
    topics: [
      {
        name: "known",
        partitions: partitionsFor(names, (partitionIndex) => ({
          partitionIndex,
          committedOffset: 0,
          committedMetadata: null,
        })),
      },
    ],
  }),
  joinGroup: (names) => ({
    groupId: "x",
    sessionTimeoutMs: 6_000,
    rebalanceTimeoutMs: 6_000,
    memberId: "",
    protocolType: "consumer",
    protocols: names.map((name) => ({ name, metadata: new Uint8Array(1) })),
  }),
  createAcls: (names) => ({
    creations: names.map((resourceName, index) => ({
      ...{ resourceType: 2, resourceName, resourcePatternType: 3 },
      ...{ principal: `User:x${index % ACL_USERS}`, host: "*", operation: 3, permissionType: 3 },
    })),
  }),
  // After the rules were made.
  deleteAcls: (names) => ({
    filters: names.map((resourceNameFilter) => ({
      ...{ resourceTypeFilter: 2, resourceNameFilter, patternTypeFilter: 3 },
      ...{ principalFilter: null, hostFilter: null, operation: 1, permissionType: 1 },
    })),
  }),
};

/** A connection that has asked for the versions: before that only short messages are taken. */
async function openKafka(port: number): Promise<Socket> {
  const socket = connect(port, "127.0.0.1");
  const header = { apiVersion: 0, correlationId: 1, clientId: null };
  const versions = Buffer.concat(encodeRequest("apiVersions", header, {}));
  await askKafka(socket, versions);
  return socket;
}

/** Resolves when the whole response has arrived. */
function askKafka(socket: Socket, message: Uint8Array): Promise<void> {
  const length = Buffer.alloc(4);
  length.writeInt32BE(message.length);
  socket.write(Buffer.concat([length, message]));
  return new Promise((resolve, reject) => {
    let bytesLeft: number | undefined;
    const onData = (chunk: Buffer): void => {
      bytesLeft = (bytesLeft ?? chunk.readInt32BE() + 4) - chunk.length;
      if (bytesLeft <= 0) {
        socket.off("data", onData);
        resolve();
      }
    };
    socket.on("data", onData);
    socket.on("error", () => {});
    socket.on("close", () => reject(new Error("the broker closed the connection")));
  });
}

const nativeRequests = longLists.map(
  (list): LongRequest => ({
    name: `${list.api} ${list.path}`,
    async prepare(port) {
      const client = await RawClient.greeted(port);
      const frame = longRequest(list, await knownTopic(client), FRAME_BYTES);
      return async () => {
        client.send(frame);
        // The response is not decoded, because it can have more items than a client accepts.
        const { opcode } = await client.nextFrame();
        client.destroy();
        if (opcode !== BINARY_FRAME) {
          throw new Error("the broker closed the connection");
        }
      };
    },
  }),
);

const longKafkaRequest = (name: KafkaApiName, count: number): LongRequest => ({
  name: `Kafka's ${name} with ${count} names`,
  async prepare(port) {
    const body = kafkaRequests[name]?.(namesUpTo(count)) as never;
    const header = { apiVersion: apis[name].versions.max, correlationId: 1, clientId: null };
    const message = Buffer.concat(encodeRequest(name, header, body));
    const socket = await openKafka(port);
    return async () => {
      await askKafka(socket, message);
      socket.destroy();
    };
  },
});

/** Send them in this order to one broker: the topics and rules of one slow down the later ones. */
export const longRequests: readonly LongRequest[] = [
  ...nativeRequests,
  ...(Object.keys(kafkaRequests) as KafkaApiName[]).flatMap((name) =>
    KAFKA_NAME_COUNTS.map((count) => longKafkaRequest(name, count)),
  ),
];

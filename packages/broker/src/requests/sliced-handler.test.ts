import type { ApiName as KafkaApiName, RequestInput } from "@millrace/kafka-protocol";
import { type ApiName, errorCode, type RequestOf } from "@millrace/protocol";
import { type ServerRuntime, withBudgets } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { kafkaOperations, nativeOperations } from "../testing/declared-operations.js";
import { KafkaClient } from "../testing/kafka-client.js";
import {
  batchOf,
  clockMethods,
  createTopic,
  type RunningBroker,
  World,
  withWork,
} from "../testing/simulated-broker.js";
import { createUsers } from "../testing/users.js";
import type { WireClient } from "../testing/wire-client.js";
import { SLICE_ENTRIES } from "./slices.js";

/** The last version of Kafka's produce that names topics. */
const NAMED = 12;
const timeoutMs = 10_000;
const FORBIDDEN = errorCode("TOPIC_AUTHORIZATION_FAILED");

interface Scene {
  readonly world: World;
  readonly running: RunningBroker;
  readonly client: WireClient;
  readonly kafka: KafkaClient;
  readonly topicId: string;
}

const upTo = (length: number): number[] => Array.from({ length }, (_, index) => index);
const rule = { principal: "ANONYMOUS", operation: "all", patternType: "prefixed" } as const;

const deny = ({ controller }: RunningBroker, name: string): Promise<unknown> =>
  controller.submit("alterAcls", {
    create: (["topic", "group"] as const).map((resourceType) => ({
      ...rule,
      ...{ effect: "deny" as const, resourceType, name },
    })),
    delete: [],
    isEnforced: null,
  });

/** Runs a test with the topics "a" and "b", where names that begin with "no" are forbidden. */
async function inSlicesOf<T>(entries: number, body: (scene: Scene) => Promise<T>): Promise<T> {
  let result: T | undefined;
  const test = async ({ client, running, world }: Omit<Scene, "kafka" | "topicId">) => {
    const topicId = await createTopic(client, "a", { partitions: 3 });
    await createTopic(client, "b");
    await client.request("findCoordinator", { groupIds: ["first"] });
    await createUsers(world, running, { names: ["admin"], areFirst: true });
    const create = (["cluster", "topic", "group", "transactionalId"] as const).map((type) => ({
      ...{ ...rule, effect: "allow" as const, patternType: "literal" as const },
      ...{ resourceType: type, name: type === "cluster" ? "" : "*" },
    }));
    await running.controller.submit("alterAcls", { create, delete: [], isEnforced: true });
    await deny(running, "no");
    await world.clientRuntime.clock.sleep(1_000);
    const kafka = await KafkaClient.open(world.clientRuntime.network);
    result = await body({ world, running, client, kafka, topicId });
  };
  await withBudgets(
    (budget) => (budget === SLICE_ENTRIES ? entries : budget.defaultLimit),
    () => World.run(test, {}, { change: withWork }),
  );
  return result as T;
}

const allowed = ["a", ...upTo(20).map((index) => `x${index}`), "b"];
const repeated = [...allowed, "x0", "a"];
/** Kafka's operations refuse single entries. */
const mixed = ["no0", ...allowed.slice(0, 9), "no1", ...allowed.slice(9), "x0"];
const partitions = upTo(25);
const inTopics = <Entry>(entryOf: (name: string) => Entry): Entry[] =>
  ["a", "no", "x", "b"].map(entryOf);

const nativeRequests: { readonly [N in ApiName]?: (scene: Scene) => RequestOf<N> } = {
  createTopics: () => ({
    topics: repeated.map((name) => ({ name, partitions: 1, replicationFactor: 1, config: {} })),
    ...{ validateOnly: false, timeoutMs },
  }),
  createPartitions: () => ({
    topics: repeated.map((name) => ({ name, totalCount: 4 })),
    ...{ validateOnly: false, timeoutMs },
  }),
  deleteTopics: ({ topicId }) => ({ topics: repeated, topicIds: [topicId], timeoutMs }),
  describeConfigs: () => ({
    resources: allowed.map((name) => ({ type: "topic", name, keys: null })),
  }),
  deleteRecords: ({ topicId }) => ({
    partitions: partitions.map((partition) => ({ topicId, partition, beforeOffset: -1 })),
    timeoutMs,
  }),
  findCoordinator: () => ({ groupIds: repeated }),
  consumerGroupDescribe: () => ({ groupIds: repeated }),
  deleteGroups: () => ({ groupIds: repeated }),
};

const newRetention = {
  resources: [...mixed, "a"].map((resourceName) => ({
    ...{ resourceType: 2, resourceName },
    configs: [{ name: "retention.ms", configOperation: 0, value: "60000" }],
  })),
  validateOnly: false,
};

const kafkaRequests: { readonly [N in KafkaApiName]?: (scene: Scene) => RequestInput<N> } = {
  produce: ({ world }) => ({
    ...{ acks: -1, timeoutMs },
    topicData: inTopics((name) => ({
      name,
      partitionData: partitions.map((index) => ({
        index: index % 4,
        records: [batchOf(world.clientRuntime, ["v"])],
      })),
    })),
  }),
  offsetForLeaderEpoch: () => ({
    topics: inTopics((topic) => ({
      topic,
      partitions: partitions.map((partition) => ({ partition, leaderEpoch: 0 })),
    })),
  }),
  describeProducers: () => ({
    topics: inTopics((name) => ({ name, partitionIndexes: partitions })),
  }),
  createTopics: () => ({
    topics: mixed.map((name) => ({
      ...{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    })),
    timeoutMs,
  }),
  createPartitions: () => ({
    topics: mixed.map((name) => ({ name, count: 4, assignments: null })),
    ...{ timeoutMs, validateOnly: false },
  }),
  deleteTopics: () => ({ topics: mixed.map((name) => ({ name })), timeoutMs }),
  describeConfigs: () => ({
    resources: mixed.map((name) => ({
      ...{ resourceType: 2, resourceName: name, configurationKeys: null },
    })),
  }),
  alterConfigs: () => newRetention,
  incrementalAlterConfigs: () => newRetention,
  describeUserScramCredentials: () => ({ users: [...mixed, "admin"].map((name) => ({ name })) }),
  alterClientQuotas: () => ({
    entries: mixed.map((entityName, value) => ({
      entity: [{ entityType: "user", entityName }],
      ops: [{ key: "producer_byte_rate", value, remove: false }],
    })),
    validateOnly: false,
  }),
  findCoordinator: () => ({ coordinatorKeys: repeated }),
  describeGroups: () => ({ groups: mixed }),
  consumerGroupDescribe: () => ({ groupIds: mixed, includeAuthorizedOperations: true }),
  shareGroupDescribe: () => ({ groupIds: mixed, includeAuthorizedOperations: true }),
  describeShareGroupOffsets: () => ({
    groups: mixed.map((groupId) => ({ groupId, topics: null })),
  }),
  deleteGroups: () => ({ groupsNames: mixed }),
  offsetFetch: () => ({ groups: mixed.map((groupId) => ({ groupId, topics: null })) }),
  describeTransactions: () => ({ transactionalIds: mixed }),
  addPartitionsToTxn: () => ({
    transactions: repeated.map((transactionalId) => ({
      ...{ transactionalId, producerId: 1, producerEpoch: 0, verifyOnly: true },
      topics: [{ name: "a", partitions: [0] }],
    })),
  }),
  createAcls: () => ({
    creations: mixed.map((resourceName, index) => ({
      ...{ resourceType: index % 4, resourceName, resourcePatternType: 3 },
      ...{ principal: "User:u", host: "*", operation: 3, permissionType: 3 },
    })),
  }),
};

const slicedIn = (operations: Readonly<Record<string, { readonly sliced?: unknown }>>): string[] =>
  Object.keys(operations).filter((name) => operations[name]?.sliced !== undefined);

/** New topics draw their ids. */
const withoutIds = (response: unknown): unknown =>
  JSON.parse(JSON.stringify(response).replaceAll(/[0-9a-f]{8}-[0-9a-f-]{27}/g, "ID"));

describe("a sliced operation answers as if it had got the whole request", () => {
  async function expectSame(ask: (scene: Scene) => Promise<unknown>): Promise<void> {
    const whole = withoutIds(await inSlicesOf(1_000, ask));
    expect(JSON.stringify(whole).length).toBeGreaterThan(500);
    expect(withoutIds(await inSlicesOf(2, ask))).toEqual(whole);
  }

  it.each(slicedIn(nativeOperations) as ApiName[])("%s", (name) =>
    expectSame(async (scene) => {
      const { body } = await scene.client.request(name, nativeRequests[name]?.(scene) as never);
      return body;
    }),
  );

  it.each(slicedIn(kafkaOperations) as KafkaApiName[])("Kafka's %s", (name) =>
    expectSame((scene) => {
      const request = kafkaRequests[name]?.(scene) as never;
      return scene.kafka.request(name, request, name === "produce" ? NAMED : undefined);
    }),
  );
});

describe("a long request", () => {
  const newTopics = (names: readonly string[]): RequestOf<"createTopics"> => ({
    topics: names.map((name) => ({ name, partitions: 1, replicationFactor: 1, config: {} })),
    ...{ validateOnly: false, timeoutMs },
  });
  const created = ({ controller }: RunningBroker): string[] =>
    [...controller.image.topicsByName.keys()].filter((name) => name.startsWith("x"));

  it("changes nothing if its last entry is forbidden", () =>
    inSlicesOf(2, async ({ client, running }) => {
      const { error } = await client.request("createTopics", newTopics([...allowed, "no"]));
      expect([error, created(running)]).toEqual(["TOPIC_AUTHORIZATION_FAILED", []]);
    }));

  it("changes nothing if a repeat in another slice makes it invalid", () =>
    inSlicesOf(2, async ({ client, topicId }) => {
      const wanted = [...partitions, 0].map((partition) => ({
        topicId,
        partition,
        beforeOffset: 0,
      }));
      const { error } = await client.request("deleteRecords", { partitions: wanted, timeoutMs });
      expect(error).toBe("INVALID_REQUEST");
    }));

  it("refuses every repeat of a name that fills several slices", () =>
    inSlicesOf(2, async ({ client, running }) => {
      const { body } = await client.request("createTopics", newTopics(upTo(41).map(() => "x")));
      expect(body.topics.filter((topic) => topic.errorCode !== 0)).toHaveLength(41);
      expect(created(running)).toEqual([]);
    }));

  /** Denies the names that begin with "x" as soon as the first such topic exists. */
  function revokeMidway(running: RunningBroker): void {
    const unsubscribe = running.controller.subscribe(() => {
      if (created(running).length > 0) {
        unsubscribe();
        void Promise.resolve().then(() => deny(running, "x"));
      }
    });
  }

  it("ends at the slice after its permission was revoked", () =>
    inSlicesOf(2, async ({ client, running }) => {
      revokeMidway(running);
      const { error } = await client.request("createTopics", newTopics(allowed));
      expect(error).toBe("TOPIC_AUTHORIZATION_FAILED");
      expect(created(running).length).toBeLessThan(6);
    }));

  it("has its later entries refused after that, in Kafka's protocol", () =>
    inSlicesOf(2, async (scene) => {
      revokeMidway(scene.running);
      const request = kafkaRequests.createTopics?.(scene) as never;
      const { topics } = await scene.kafka.request("createTopics", request);
      const codeOf = (wanted: string) => topics.find(({ name }) => name === wanted)?.errorCode;
      expect([codeOf("x1"), codeOf("x19")]).toEqual([0, FORBIDDEN]);
    }));

  it("is refused whole if a permission that it has passed is revoked during its check", () =>
    inSlicesOf(2, async ({ client, running, world }) => {
      const names = ["a", ...upTo(2_000).map((index) => `x${index}`)];
      const { clock } = world.clientRuntime;
      const answer = client.request("describeTopics", { topics: names });
      const revoked = clock.sleep(0).then(() => deny(running, "a"));
      const [{ error }] = await Promise.all([answer, revoked]);
      expect(error).toBe("TOPIC_AUTHORIZATION_FAILED");
    }));

  it("names the first of thousands of unknown settings of a new topic", () =>
    inSlicesOf(100, async ({ kafka }) => {
      const configs = upTo(3_000).map((index) => ({ name: `k${index}`, value: "1" }));
      const topic = { name: "x", numPartitions: 1, replicationFactor: 1, assignments: [], configs };
      const { topics } = await kafka.request("createTopics", { topics: [topic], timeoutMs });
      const errorMessage = expect.stringContaining('key "k0"');
      expect(topics).toMatchObject([{ errorCode: errorCode("INVALID_CONFIG"), errorMessage }]);
    }));

  it("explains its first refusals only", () =>
    inSlicesOf(100, async ({ kafka }) => {
      const topics = upTo(500).map((index) => ({ name: `no${index}` }));
      const { responses } = await kafka.request("deleteTopics", { topics, timeoutMs });
      expect(responses.map((each) => each.errorCode)).toEqual(topics.map(() => FORBIDDEN));
      expect(responses[0]?.errorMessage).toContain("no0");
      expect(new Set(responses.map((each) => each.errorMessage)).size).toBe(101);
    }));

  it("tells Kafka's clients which entries took effect before a slice failed", () =>
    inSlicesOf(2, async ({ kafka }) => {
      const acl = { resourcePatternType: 3, principal: "User:ANONYMOUS", host: "*" };
      const noAlter = { resourceType: 4, resourceName: "kafka-cluster", operation: 7 };
      const creations = upTo(6).map((index) =>
        index === 3
          ? { ...acl, ...noAlter, permissionType: 2 }
          : { ...acl, resourceType: 2, resourceName: `x${index}`, operation: 3, permissionType: 3 },
      );
      const { results } = await kafka.request("createAcls", { creations });
      const revoked = errorCode("CLUSTER_AUTHORIZATION_FAILED");
      expect(results.map((each) => each.errorCode)).toEqual([0, 0, 0, 0, revoked, revoked]);
    }));

  it("does not reveal a hidden topic's id by the messages of its refusals", () =>
    inSlicesOf(1_000, async ({ kafka, running, topicId }) => {
      await deny(running, "a");
      const messagesAfter = async (id: string): Promise<unknown[]> => {
        const named = upTo(100).map((index) => ({ name: `no${index}` }));
        const topics = [{ name: null, topicId: id }, ...named];
        const { responses } = await kafka.request("deleteTopics", { topics, timeoutMs });
        return responses.map((each) => each.errorMessage);
      };
      const unknownId = "00000000-0000-4000-8000-000000000001";
      expect(await messagesAfter(topicId)).toEqual(await messagesAfter(unknownId));
    }));

  it("ends its long poll for a request that arrived before its start", () => {
    /** A round of the event loop takes 20 ms, so the second request arrives within the first pause. */
    const change = (runtime: ServerRuntime): ServerRuntime => {
      const { clock } = runtime;
      const defer = (callback: () => void): void => void clock.setTimer(20, callback);
      return { ...runtime, clock: { ...clockMethods(clock), defer } };
    };
    const test = async ({ client, world }: Pick<Scene, "client" | "world">): Promise<void> => {
      await createTopic(client, "a");
      const { clock, network } = world.clientRuntime;
      const kafka = await KafkaClient.open(network);
      const wanted = upTo(1_100).map(() => ({
        partition: 0,
        fetchOffset: 0,
        partitionMaxBytes: 1,
      }));
      const poll = { maxWaitMs: 500, minBytes: 1, topics: [{ topic: "a", partitions: wanted }] };
      const startMs = clock.monotonicMs();
      await Promise.all([kafka.request("fetch", poll, NAMED), kafka.request("apiVersions", {})]);
      expect(clock.monotonicMs() - startMs).toBeLessThan(250);
    };
    return World.run(test, {}, { change });
  });

  it("is appended without acks although its client closes at once", () =>
    inSlicesOf(2, async ({ kafka, world }) => {
      const records = [batchOf(world.clientRuntime, ["v"])];
      for (const batches of [60, 1, 30]) {
        const partitionData = upTo(batches).map(() => ({ index: 0, records }));
        const topicData = [{ name: "a", partitionData }];
        kafka.tell("produce", { acks: 0, timeoutMs, topicData }, NAMED);
      }
      kafka.connection.close();
      await world.clientRuntime.clock.sleep(1_000);
      const other = await KafkaClient.open(world.clientRuntime.network);
      const topicData = [{ name: "a", partitionData: [{ index: 0, records }] }];
      const { responses } = await other.request(
        "produce",
        { acks: 1, timeoutMs, topicData },
        NAMED,
      );
      expect(responses[0]?.partitionResponses[0]?.baseOffset).toBe(91);
    }));

  it.each([false, true])("stays ahead of a pipelined one, also behind a quota: %s", (hasQuota) =>
    inSlicesOf(2, async ({ client, kafka, world }) => {
      if (hasQuota) {
        const changes = [{ key: "producer_byte_rate" as const, value: 1_000 }];
        const quotas = [{ user: null, clientId: kafka.clientId, changes }];
        await client.request("alterClientQuotas", { quotas, validateOnly: false });
      }
      const send = async (batches: number, value = "v"): Promise<number | undefined> => {
        const records = [batchOf(world.clientRuntime, [value])];
        const partitionData = upTo(batches).map(() => ({ index: 0, records }));
        const request = { acks: -1, timeoutMs, topicData: [{ name: "a", partitionData }] };
        const { responses } = await kafka.request("produce", request, NAMED);
        return responses[0]?.partitionResponses.at(-1)?.baseOffset;
      };
      const offsets = await Promise.all([send(1, "v".repeat(15_000)), send(60), send(1), send(30)]);
      expect(offsets).toEqual([0, 60, 61, 91]);
    }),
  );
});

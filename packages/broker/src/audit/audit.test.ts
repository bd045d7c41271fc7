// Who changed what, as the topic has it, in virtual time.

import {
  AUDIT_TOPIC,
  type AuditEvent,
  batchHeaders,
  errorCode,
  type RequestOf,
  readBatch,
} from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../testing/kafka-client.js";
import {
  BROKER_URL,
  createTopic,
  fetchRequest,
  type RunningBroker,
  World,
  wanted,
} from "../testing/simulated-broker.js";
import { createUsers, logIn, logInByKafka } from "../testing/users.js";
import { WireClient } from "../testing/wire-client.js";

const decoder = createTextDecoder();
const NO_ID = "00000000-0000-0000-0000-000000000000";

interface Scene {
  readonly world: World;
  readonly running: RunningBroker;
  readonly admin: WireClient;
  clientOf(name: string, password?: string): Promise<WireClient>;
  /** What the topic holds by now, without logins. */
  events(): Promise<readonly AuditEvent[]>;
  loginEvents(): Promise<readonly AuditEvent[]>;
}

function run(
  body: (scene: Scene) => Promise<void>,
  { config = {}, topics = [] }: { config?: Record<string, string>; topics?: string[] } = {},
): Promise<void> {
  return World.run(
    async ({ world, running }) => {
      await createUsers(world, running, { names: ["admin"], areFirst: true });
      await createUsers(world, running, { names: ["billing"] });
      await running.controller.submit("createTopics", {
        topics: topics.map((name) => ({ name, partitions: 1, replicationFactor: 1, config: {} })),
        validateOnly: false,
      });
      const clientOf = async (name: string, password?: string): Promise<WireClient> => {
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        await logIn(world, client, name, password);
        return client;
      };
      const admin = await clientOf("admin");
      const allEvents = async (): Promise<readonly AuditEvent[]> => {
        await world.clientRuntime.clock.sleep(5_000);
        const topic = running.controller.image.topicsByName.get(AUDIT_TOPIC);
        if (topic === undefined) {
          return [];
        }
        const request = fetchRequest([wanted(topic.topicId)]);
        const { records } = await admin.request("fetch", request);
        const { compute } = world.clientRuntime;
        const found: AuditEvent[] = [];
        for (const { position } of batchHeaders(records)) {
          const batch = await readBatch(records, position, { compute, maxDecompressedBytes: 0 });
          for (const { value } of batch) {
            found.push(JSON.parse(decoder.decode(value ?? new Uint8Array(0))));
          }
        }
        return found;
      };
      const isLogin = ({ request }: AuditEvent): boolean => request === "authenticate";
      await body({
        world,
        running,
        admin,
        clientOf,
        events: async () => (await allEvents()).filter((event) => !isLogin(event)),
        loginEvents: async () => (await allEvents()).filter(isLogin),
      });
    },
    config,
    { requiresLogin: true },
  );
}

const altering = (key: string, value: string): RequestOf<"alterConfigs"> => ({
  resources: [{ type: "topic", name: "orders", operations: [{ operation: "set", key, value }] }],
  validateOnly: false,
});

describe("the audit", () => {
  it("tells the slices that took effect from the one that met a revoked permission", () => {
    const names = Array.from({ length: 350 }, (_, index) => `t${index}`);
    return run(
      async ({ clientOf, events, running: { controller } }) => {
        const right = { effect: "allow", operation: "delete", patternType: "prefixed" } as const;
        const rules = [
          { ...right, principal: "billing", resourceType: "topic", name: "t" } as const,
        ];
        await controller.submit("alterAcls", { create: rules, delete: [], isEnforced: null });
        const billing = await clientOf("billing");
        const isGone = (name: string): boolean => !controller.image.topicsByName.has(name);
        const unsubscribe = controller.subscribe(() => {
          if (isGone("t0")) {
            unsubscribe();
            void controller.submit("alterAcls", { create: [], delete: rules, isEnforced: null });
          }
        });
        const request = { topics: names, topicIds: [], timeoutMs: 10_000 };
        const { error } = await billing.request("deleteTopics", request);
        expect(error).toBe("TOPIC_AUTHORIZATION_FAILED");
        const done = (await events()).filter((event) => event.error === "NONE");
        expect(done.flatMap(({ changes }) => changes)).toEqual(
          names.filter(isGone).map((name) => `topic:${name}`),
        );
        expect([isGone("t0"), isGone("t349")]).toEqual([true, false]);
      },
      { topics: names },
    );
  });

  it("says who changed what in both protocols, what was refused, and no secret", () =>
    run(async ({ admin, clientOf, events, world }) => {
      await createTopic(admin, "orders");
      await admin.request("alterConfigs", altering("retention.ms", "1000"));
      await admin.request("alterConfigs", altering("ssl.key.password", "hunter2"));
      const billing = await clientOf("billing");
      await billing.request("deleteTopics", { topics: ["orders"], topicIds: [], timeoutMs: 1000 });
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, kafka, "admin");
      await kafka.request("deleteTopics", {
        topics: [{ name: "orders", topicId: NO_ID }],
        timeoutMs: 1000,
      });
      // Looking changes nothing.
      await admin.request("describeUsers", {});
      const all = await events();
      expect(
        all.map(({ changes, error, principal, request }) => [
          principal,
          request,
          changes.join(),
          error,
        ]),
      ).toEqual([
        ["admin", "createTopics", "topic:orders", "NONE"],
        ["admin", "alterConfigs", "topic:orders retention.ms=1000", "NONE"],
        ["admin", "alterConfigs", "topic:orders ssl.key.password=...", "INVALID_CONFIG"],
        ["billing", "deleteTopics", "topic:orders", "TOPIC_AUTHORIZATION_FAILED"],
        ["admin", "deleteTopics", "topic:orders", "NONE"],
      ]);
      expect(all[0]).toMatchObject({ nodeId: 0, token: null, address: expect.stringMatching(/./) });
    }));

  it("records a topic that a Kafka client creates by asking for its metadata", () =>
    run(
      async ({ events, world }) => {
        const kafka = await KafkaClient.open(world.clientRuntime.network);
        await logInByKafka(world, kafka, "admin");
        const request = {
          topics: [{ name: "orders", topicId: NO_ID }],
          allowAutoTopicCreation: true,
        };
        await kafka.request("metadata", request);
        await kafka.request("metadata", request);
        expect(await events()).toMatchObject([
          { principal: "admin", request: "createTopics", changes: ["topic:orders"], error: "NONE" },
        ]);
      },
      { config: { "auto.create.topics.enable": "true" } },
    ));

  it("takes a bounded number of refusals, and all that was changed", () =>
    run(async ({ admin, clientOf, events }) => {
      const billing = await clientOf("billing");
      for (let count = 0; count < 500; count++) {
        await billing.request("deleteGroups", { groupIds: ["x"] });
      }
      await createTopic(admin, "orders");
      const all = await events();
      expect(all.filter(({ error }) => error !== "NONE")).toHaveLength(100);
      expect(all.filter(({ request }) => request === "createTopics")).toHaveLength(1);
      expect(all.flatMap(({ changes }) => changes)).toContain("400 more were left out");
    }));

  it("has each user's first login of a day, and a bounded number of refused ones", () =>
    run(async ({ clientOf, loginEvents }) => {
      for (let count = 0; count < 5; count++) {
        await clientOf("billing");
      }
      const brief = (events: readonly AuditEvent[]): readonly string[] =>
        events.map(({ changes, error, principal }) => `${principal} ${changes} ${error}`);
      const first = ["admin login NONE", "billing login NONE"];
      expect(brief(await loginEvents())).toEqual(first);
      await expect(clientOf("billing", "wrong-horse-battery")).rejects.toThrow(
        "SASL_AUTHENTICATION_FAILED",
      );
      // A password typed where the name belongs.
      await expect(clientOf("correct-horse", "billing")).rejects.toThrow(
        "SASL_AUTHENTICATION_FAILED",
      );
      const refused = [
        "ANONYMOUS login as billing SASL_AUTHENTICATION_FAILED",
        "ANONYMOUS login SASL_AUTHENTICATION_FAILED",
      ];
      expect(brief(await loginEvents())).toEqual([...first, ...refused]);
      for (let count = 0; count < 30; count++) {
        await expect(clientOf(`outsider-${count}`)).rejects.toThrow("SASL_AUTHENTICATION_FAILED");
      }
      expect(await loginEvents()).toHaveLength(2 + 10);
    }));

  it("names each change with its own outcome, however many harmless ones stand around it", () =>
    run(async ({ admin, events, running, world }) => {
      const outsiders = Array.from({ length: 30 }, (_, number) => `x${number}`);
      const { body } = await admin.request("alterUsers", {
        users: [...outsiders, "billing"].map((name) => ({
          name,
          change: "delete",
          verifier: null,
        })),
      });
      expect(body.users.at(-1)?.errorCode).toBe(0);
      const rule = { principal: "shop", effect: "allow", patternType: "literal" } as const;
      const reading = { ...rule, operation: "read", resourceType: "topic" } as const;
      const create = [...outsiders, "secret"].map((name) => ({ ...reading, name }));
      await admin.request("alterAcls", { create, delete: [], isEnforced: null });
      const all = await events();
      const named = (request: string, error: string): readonly string[] =>
        all
          .filter((event) => event.request === request && event.error === error)
          .flatMap(({ changes }) => changes);
      expect(named("alterUsers", "NONE")).toEqual(["delete user:billing"]);
      expect(named("alterUsers", "RESOURCE_NOT_FOUND")).toHaveLength(30);
      expect(named("alterAcls", "NONE")).toHaveLength(31);
      expect(named("alterAcls", "NONE").at(-1)).toBe("add allow shop read topic:secret");

      // In Kafka's protocol some entries never reach the handler.
      await createUsers(world, running, { names: ["shop"] });
      const deleting = { ...rule, operation: "delete", resourceType: "topic" } as const;
      const mayDelete = ["a", "c"].map((name) => ({ ...deleting, name }));
      await admin.request("alterAcls", { create: mayDelete, delete: [], isEnforced: null });
      await createTopic(admin, "b");
      await createTopic(admin, "c");
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, kafka, "shop");
      await kafka.request("deleteTopics", {
        topics: ["a", "b", "c"].map((name) => ({ name, topicId: NO_ID })),
        timeoutMs: 1000,
      });
      const deleted = (await events()).filter(({ request }) => request === "deleteTopics");
      expect(deleted.map(({ changes, error }) => [changes.join(), error])).toEqual([
        ["topic:a", "UNKNOWN_TOPIC_OR_PARTITION"],
        ["topic:b", "TOPIC_AUTHORIZATION_FAILED"],
        ["topic:c", "NONE"],
      ]);
    }));

  it("names the ACLs that Kafka's filters have removed, and only the filters of a refused request", () =>
    run(async ({ admin, events, world }) => {
      const rule = {
        principal: "shop",
        effect: "allow",
        operation: "read",
        resourceType: "topic",
        patternType: "literal",
      } as const;
      const create = ["a", "b", "c"].map((name) => ({ ...rule, name }));
      await admin.request("alterAcls", { create, delete: [], isEnforced: null });
      const any = {
        resourceTypeFilter: 1,
        patternTypeFilter: 1,
        hostFilter: null,
        operation: 1,
        permissionType: 1,
      };
      const filters = [
        { ...any, resourceNameFilter: "b", principalFilter: null },
        { ...any, resourceNameFilter: "unknown", principalFilter: null },
        { ...any, resourceNameFilter: null, principalFilter: "User:shop" },
      ];
      const removedBy = async (user: string) => {
        const kafka = await KafkaClient.open(world.clientRuntime.network);
        await logInByKafka(world, kafka, user);
        const { filterResults } = await kafka.request("deleteAcls", { filters });
        return filterResults.map(({ matchingAcls }) => matchingAcls.map((acl) => acl.resourceName));
      };
      expect(await removedBy("billing")).toEqual([[], [], []]);
      expect(await removedBy("admin")).toEqual([["b"], [], ["a", "c"]]);
      const deleted = (await events()).filter(({ request }) => request === "deleteAcls");
      expect(deleted.map(({ changes, error }) => [error, ...changes])).toEqual([
        [
          "CLUSTER_AUTHORIZATION_FAILED",
          "remove the ACLs of any user on b",
          "remove the ACLs of any user on unknown",
          "remove the ACLs of User:shop on any resource",
        ],
        ["NONE", ...["b", "a", "c"].map((name) => `remove allow shop read topic:${name}`)],
      ]);
    }));

  it("is out of reach for who may do everything with topics, but not with the cluster", () =>
    run(async ({ admin, clientOf, running, world }) => {
      await createTopic(admin, "orders");
      await world.clientRuntime.clock.sleep(5_000);
      const rule = { principal: "billing", effect: "allow", patternType: "literal" } as const;
      const everyTopic = { ...rule, operation: "all", resourceType: "topic", name: "*" } as const;
      await running.controller.submit("alterAcls", {
        create: [everyTopic],
        delete: [],
        isEnforced: null,
      });
      const billing = await clientOf("billing");
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, kafka, "billing");
      const shorten = async (name: string): Promise<readonly (string | number)[]> => {
        const operations = [{ operation: "set", key: "retention.ms", value: "1" }] as const;
        const natively = await billing.request("alterConfigs", {
          resources: [{ type: "topic", name, operations }],
          validateOnly: false,
        });
        const { responses } = await kafka.request("incrementalAlterConfigs", {
          resources: [
            {
              resourceType: 2,
              resourceName: name,
              configs: [{ name: "retention.ms", configOperation: 0, value: "1" }],
            },
          ],
          validateOnly: false,
        });
        return [natively.error, ...responses.map((response) => response.errorCode)];
      };
      expect(await shorten("orders")).toEqual(["NONE", 0]);
      const forbidden = "CLUSTER_AUTHORIZATION_FAILED";
      expect(await shorten(AUDIT_TOPIC)).toEqual([forbidden, errorCode(forbidden)]);
      const topicId = running.controller.image.topicsByName.get(AUDIT_TOPIC)?.topicId ?? "";
      const deletion = { topics: [], topicIds: [topicId], timeoutMs: 1000 };
      expect((await billing.request("deleteTopics", deletion)).error).toBe(forbidden);
    }));

  it("keeps no change waiting when it cannot be written, and is written later", () =>
    run(
      async ({ admin, events }) => {
        // There is no room for a topic of the audit.
        await admin.request("alterConfigs", altering("retention.ms", "1000"));
        expect(await events()).toEqual([]);
        await admin.request("deleteTopics", { topics: ["orders"], topicIds: [], timeoutMs: 1000 });
        const written = (await events()).map(({ request }) => request);
        expect(written).toEqual(["alterConfigs", "deleteTopics"]);
      },
      { config: { "max.partitions": "1", "max.partitions.per.topic": "1" }, topics: ["orders"] },
    ));
});

// A broker that learns of a new topic later than the others must still apply that topic's ACLs.

import { ClusterClient } from "@millrace/client-core";
import { decodeResponse, encodeRequest } from "@millrace/kafka-protocol";
import { errorName } from "@millrace/protocol";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { cluster } from "../operating/operated-cluster.js";

/** Enough topics for the late broker to lead one of them. */
const TOPICS = 3;
const timeoutMs = 10_000;

const rule = { effect: "allow", patternType: "literal", resourceType: "topic", name: "*" };
const acls = [
  { ...rule, principal: "root", operation: "all", resourceType: "everything", name: "" },
  { ...rule, principal: "ANONYMOUS", operation: "create" },
  { ...rule, principal: "ANONYMOUS", operation: "describe" },
];

function withLateBroker(rules, play) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const { client, machines, runtime } = await cluster(simulation, 3, {});
    const admin = client.admin();
    await admin.users.create("root", "the superuser's password");
    await admin.acls.add([...acls, ...rules]);
    await admin.createTopic("mine", { partitions: 3 });
    await admin.acls.enforce();
    await simulation.sleep(1_000);
    simulation.network.setLink("b0", "b2", { minLatencyMs: 300, maxLatencyMs: 300 });
    const raw = new ClusterClient({ runtime, bootstrap: machines[0].url });
    const idOf = async (name) => {
      const { body } = await raw.request("controller", "metadata", {
        topics: [name],
        topicIds: [],
      });
      return body.topics[0].topicId;
    };
    /** Calls `use` when the controller knows the new topic, and the late broker does not. */
    const withNewTopic = async (name, use) => {
      // The creation ends only when the leader knows the topic.
      const created = admin.createTopic(name, { partitions: 1 }).catch(() => {});
      await simulation.sleep(200);
      const outcome = await use(await idOf(name));
      await created;
      return outcome;
    };
    const request = (api, body) => raw.request({ nodeId: machines[2].nodeId }, api, body);
    await play({ idOf, machines, request, runtime, simulation, withNewTopic });
  });
}

/** @param send asks the late broker about a new topic, and resolves to the error's name */
const expectRefusals = (send) =>
  withLateBroker([], async ({ request, runtime, withNewTopic }) => {
    const ask = (api, body) =>
      request(api, body).then(
        () => "NONE",
        ({ code }) => code,
      );
    const outcomes = [];
    for (let at = 0; at < TOPICS; at++) {
      outcomes.push(
        await withNewTopic(`jobs-${at}-dead`, (topicId) => send({ ask, runtime, topicId })),
      );
    }
    expect(outcomes).toEqual(Array(TOPICS).fill("TOPIC_AUTHORIZATION_FAILED"));
  });

async function deleteByKafka({ runtime, topicId }) {
  const { promise, resolve } = Promise.withResolvers();
  const limits = { maxFrameBytes: 1 << 20, connectTimeoutMs: timeoutMs };
  const connection = await runtime.network.dial("tcp://b2:9092", limits, () => ({
    onMessage: (message) => resolve(message.slice()),
    onClose: () => {},
  }));
  const header = { apiVersion: 6, correlationId: 1, clientId: "test" };
  const request = { topics: [{ name: null, topicId }], timeoutMs };
  connection.send(encodeRequest("deleteTopics", header, request));
  const { body } = decodeResponse("deleteTopics", header.apiVersion, await promise);
  connection.terminate();
  return errorName(body.responses[0].errorCode);
}

it("a late broker refuses a forbidden list of failed jobs", () =>
  expectRefusals(({ ask, topicId }) =>
    ask("listLetters", { topicId, filter: {}, cursor: null, limit: 10 }),
  ));

it("a late broker refuses a forbidden deletion by id", () =>
  expectRefusals(({ ask, topicId }) =>
    ask("deleteTopics", { topics: [], topicIds: [topicId], timeoutMs }),
  ));

it("a late broker refuses a Kafka client's forbidden deletion by id", () =>
  expectRefusals(deleteByKafka));

it("a late broker applies a denial that is as new as the topic", () => {
  const mayDelete = { ...rule, principal: "ANONYMOUS", operation: "delete" };
  return withLateBroker([mayDelete], async ({ machines, runtime, simulation, withNewTopic }) => {
    const auth = { username: "root", password: "the superuser's password" };
    const root = new Millrace({ runtime, bootstrap: machines[0].url, auth }).admin();
    await root.acls.list();
    const denying = root.acls.add([{ ...mayDelete, effect: "deny", name: "kept" }]);
    await simulation.sleep(40);
    const outcome = await withNewTopic("kept", (topicId) => deleteByKafka({ runtime, topicId }));
    expect(outcome).toBe("TOPIC_AUTHORIZATION_FAILED");
    await denying;
  });
});

it("a late coordinator stores no forbidden offset", () => {
  const mayRead = { ...rule, principal: "ANONYMOUS", operation: "read" };
  const rules = [
    { ...mayRead, name: "mine" },
    { ...mayRead, resourceType: "group" },
  ];
  return withLateBroker(rules, async ({ idOf, machines, request, simulation, withNewTopic }) => {
    const groupIds = Array.from({ length: 20 }, (_, at) => `group-${at}`);
    // The first search creates the coordinators' topic.
    await request("findCoordinator", { groupIds });
    await simulation.sleep(5_000);
    const { coordinators } = (await request("findCoordinator", { groupIds })).body;
    const { groupId } = coordinators.find(({ nodeId }) => nodeId === machines[2].nodeId);
    const entry = { epoch: -1, offset: 5, leaderEpoch: -1, metadata: null, progress: null };
    // These offsets lie beyond their partitions' ends, so the coordinator waits for the leaders.
    const mine = await idOf("mine");
    const own = [0, 1, 2].map((partition) => ({ ...entry, topicId: mine, partition }));
    await withNewTopic("secret", async (topicId) => {
      const partitions = [{ ...entry, topicId, partition: 0 }, ...own];
      const { body } = await request("offsetCommit", { groupId, memberId: null, partitions });
      const { errorCode } = body.partitions.find((it) => it.topicId === topicId);
      expect(errorName(errorCode)).toBe("UNKNOWN_TOPIC_ID");
    });
  });
});

// A broker that learns of a new topic later than the others must still apply that topic's ACLs.

import { ClusterClient } from "@millrace/client-core";
import { decodeResponse, encodeRequest } from "@millrace/kafka-protocol";
import { errorName } from "@millrace/protocol";
import { Simulation } from "@millrace/runtime/sim";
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

/** @param send asks the late broker about a new topic, and resolves to the error's name */
function expectRefusals(send) {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 3_600_000 });
  return simulation.run(async () => {
    const { client, machines, runtime } = await cluster(simulation, 3, {});
    const admin = client.admin();
    await admin.users.create("root", "the superuser's password");
    await admin.acls.add(acls);
    await admin.acls.enforce();
    await simulation.sleep(1_000);
    simulation.network.setLink("b0", "b2", { minLatencyMs: 300, maxLatencyMs: 300 });
    const raw = new ClusterClient({ runtime, bootstrap: machines[0].url });
    const ask = (api, body) =>
      raw.request({ nodeId: machines[2].nodeId }, api, body).then(
        () => "NONE",
        ({ code }) => code,
      );
    const outcomes = [];
    for (let at = 0; at < TOPICS; at++) {
      const name = `jobs-${at}-dead`;
      // The creation ends only when the leader knows the topic. The controller has its id earlier.
      const created = admin.createTopic(name, { partitions: 1 }).catch(() => {});
      await simulation.sleep(200);
      const { body } = await raw.request("controller", "metadata", {
        topics: [name],
        topicIds: [],
      });
      outcomes.push(await send({ ask, runtime, topicId: body.topics[0].topicId }));
      await created;
    }
    expect(outcomes).toEqual(Array(TOPICS).fill("TOPIC_AUTHORIZATION_FAILED"));
  });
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
  expectRefusals(async ({ runtime, topicId }) => {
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
  }));

import { describe, expect, it } from "vitest";
import { ClusterSecret } from "../../security/cluster-secret.js";
import { BROKER_URL, World } from "../../testing/simulated-broker.js";
import { WireClient } from "../../testing/wire-client.js";

const SECRET = "a-secret-of-many-characters";
const mechanism = "cluster-secret";

describe("authenticate", () => {
  it("lets a node in that has the secret", () =>
    World.run(
      async ({ world, client }) => {
        expect((await client.hello()).body.authMechanisms).toEqual([
          mechanism,
          "SCRAM-SHA-256",
          "SIGNED-LINK",
        ]);
        await client.proveNode(new ClusterSecret(SECRET, world.clientRuntime));
        expect((await client.request("describeCluster", {})).error).toBe("NONE");
      },
      {},
      { clusterSecret: SECRET },
    ));

  it("gives one try", () =>
    World.run(
      async ({ world, client }) => {
        const wrong = new ClusterSecret(`${SECRET}!`, world.clientRuntime);
        await expect(client.proveNode(wrong)).rejects.toThrow("SASL_AUTHENTICATION_FAILED");
        expect((await client.closed).code).toBe(1008);
      },
      {},
      { clusterSecret: SECRET },
    ));

  it("is not for web pages, whatever they know", () =>
    World.run(
      async ({ world }) => {
        const page = world.simulation.node("page").runtime({ origin: "http://localhost:3000" });
        const client = await WireClient.open(page.network, BROKER_URL);
        const proof = client.proveNode(new ClusterSecret(SECRET, page));
        await expect(proof).rejects.toThrow("web page");
        expect((await client.closed).code).toBe(1008);
      },
      {},
      { clusterSecret: SECRET },
    ));

  it("says what to do when the node has no secret, or another mechanism is meant", () =>
    World.run(async ({ client }) => {
      const answer = await client.request("authenticate", {
        mechanism,
        authBytes: new Uint8Array(32),
      });
      expect(answer.error).toBe("UNSUPPORTED_SASL_MECHANISM");
      expect(answer.message).toContain("--cluster-secret-file");
    }));
});

describe("a node, when all seats of clients are taken", () => {
  const full = { "connections.max": "2" };
  const nodeUrl = `${BROKER_URL}/?node`;

  it("has one all the same, once it has proved itself", () =>
    World.run(
      async ({ world }) => {
        await world.client();
        await expect(world.client()).rejects.toThrow("too many connections");
        const node = await WireClient.connect(world.clientRuntime.network, nodeUrl);
        expect((await node.hello()).body.authenticationRequired).toBe(true);
        await node.proveNode(new ClusterSecret(SECRET, world.clientRuntime));
        expect((await node.request("describeCluster", {})).error).toBe("NONE");
        // It takes no client's seat.
        await expect(world.client()).rejects.toThrow("too many connections");
      },
      full,
      { clusterSecret: SECRET },
    ));

  it("leaves an operator some slots, which clients do not get", () =>
    World.run(
      async ({ world }) => {
        await world.client();
        const connect = () =>
          WireClient.connect(world.clientRuntime.network, `${BROKER_URL}/?operator`);
        for (let count = 0; count < 8; count++) {
          await expect(world.client()).rejects.toThrow("connections.max is 2");
          const operator = await connect();
          await operator.hello();
          expect((await operator.request("describeCluster", {})).error).toBe("NONE");
        }
        await expect(connect()).rejects.toThrow("too many connections");
      },
      full,
      { clusterSecret: SECRET },
    ));

  it("is served nothing before that, and not waited for for long", () =>
    World.run(
      async ({ world }) => {
        await world.client();
        const liar = await WireClient.open(world.clientRuntime.network, nodeUrl);
        expect((await liar.request("describeCluster", {})).error).toBe("ILLEGAL_SASL_STATE");
        expect((await liar.closed).code).toBe(1008);
        const silent = await WireClient.open(world.clientRuntime.network, nodeUrl);
        expect((await silent.closed).reason).toBe("no proof in time");
      },
      full,
      { clusterSecret: SECRET },
    ));

  it("comes in though others who prove nothing keep coming", () =>
    World.run(
      async ({ world }) => {
        await world.client();
        const liars: WireClient[] = [];
        for (let count = 0; count < 100; count++) {
          liars.push(await WireClient.open(world.clientRuntime.network, nodeUrl));
        }
        expect((await liars[0]?.closed)?.code).toBe(1006);
        const node = await WireClient.open(world.clientRuntime.network, nodeUrl);
        await node.proveNode(new ClusterSecret(SECRET, world.clientRuntime));
        expect((await node.request("describeCluster", {})).error).toBe("NONE");
      },
      full,
      { clusterSecret: SECRET },
    ));
});

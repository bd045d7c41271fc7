// What a broker that requires a login does for those who have not: nothing, in both protocols, and at little cost.

import { ScramLogin, scramKeys, toBase64 } from "@millrace/client-core";
import {
  type ApiName as KafkaApiName,
  apis as kafkaApis,
  type RequestInput,
} from "@millrace/kafka-protocol";
import { type ApiName, apis } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { kafkaOperations } from "../testing/declared-operations.js";
import { KafkaClient } from "../testing/kafka-client.js";
import { BROKER_URL, type RunningBroker, World } from "../testing/simulated-broker.js";
import { WireClient } from "../testing/wire-client.js";

const PASSWORD = "correct-horse-battery";

async function createUser(
  world: World,
  { controller }: RunningBroker,
  name = "alice",
): Promise<void> {
  const { compute } = world.clientRuntime;
  const salting = { salt: new Uint8Array(16).fill(1), iterations: 4_096 };
  const { serverKey, storedKey } = await scramKeys(compute, PASSWORD, salting);
  const verifier = {
    salt: toBase64(salting.salt),
    iterations: salting.iterations,
    storedKey: toBase64(storedKey),
    serverKey: toBase64(serverKey),
  };
  await controller.submit("alterUsers", { users: [{ name, change: "create", verifier }] });
}

const run = (
  body: (all: { world: World; running: RunningBroker }) => Promise<void>,
  config: Record<string, string> = {},
): Promise<void> =>
  World.run(
    async ({ world, running }) => {
      await createUser(world, running);
      await body({ world, running });
    },
    config,
    { requiresLogin: true },
  );

async function logIn(
  world: World,
  client: WireClient,
  { username = "alice", password = PASSWORD } = {},
): Promise<void> {
  const login = new ScramLogin({ username, password }, world.clientRuntime);
  await login.run(
    async (mechanism, authBytes) => {
      const answer = await client.request("authenticate", { mechanism, authBytes });
      if (answer.error !== "NONE") {
        throw new Error(`${answer.error}: ${answer.message}`);
      }
      return answer.body;
    },
    { mechanisms: ["SCRAM-SHA-256"], security: undefined, isPrivate: true },
  );
}

describe("an unauthenticated client", () => {
  it("is served no API of the native protocol but those that let it in", () =>
    run(async ({ world }) => {
      const names = Object.keys(apis) as ApiName[];
      for (const api of names.filter((name) => name !== "hello" && name !== "authenticate")) {
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        const sent = client.exchange(api, 9, [requestOf(apis[api].key)]);
        expect((await sent).error, api).toBe("ILLEGAL_SASL_STATE");
        expect((await client.closed).code, api).toBe(1008);
      }
    }));

  it("is served no API of Kafka's protocol but those that let it in", () =>
    run(async ({ world }) => {
      const names = Object.keys(kafkaApis) as KafkaApiName[];
      const needsNoLogin = (name: KafkaApiName) =>
        kafkaOperations[name].authorize.callers === "anyone";
      expect(names.filter(needsNoLogin).sort()).toEqual([
        "apiVersions",
        "saslAuthenticate",
        "saslHandshake",
      ]);
      for (const api of names.filter((name) => !needsNoLogin(name))) {
        const client = await KafkaClient.open(world.clientRuntime.network);
        const sent = client.request(api, {} as RequestInput<typeof api>).catch(() => "closed");
        // A body that cannot be encoded proves nothing: the header alone is sent then.
        expect(await sent, api).toBe("closed");
      }
    }));

  it("is let in by the password, and stays who it is", () =>
    run(async ({ world, running }) => {
      await createUser(world, running, "bob");
      const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      await logIn(world, client);
      expect((await client.request("describeCluster", {})).error).toBe("NONE");
      await logIn(world, client);
      expect((await client.request("describeCluster", {})).error).toBe("NONE");
      await expect(logIn(world, client, { username: "bob" })).rejects.toThrow("is alice's");
      expect((await client.closed).code).toBe(1008);
      const other = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      await expect(logIn(world, other, { password: "wrong" })).rejects.toThrow(
        "wrong user name or password",
      );
      expect((await other.closed).code).toBe(1008);
    }));

  it("may send small messages only, and has little time", () =>
    run(async ({ world }) => {
      const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      client.connection.send([new Uint8Array(17 * 1024)]);
      expect((await client.closed).code).toBe(1009);
      const silent = await WireClient.open(world.clientRuntime.network, BROKER_URL);
      expect((await silent.closed).reason).toBe("no proof in time");
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await world.clientRuntime.clock.sleep(11_000);
      expect(kafka.closed).toBeDefined();
    }));

  it("takes no client's seat, however many there are", () =>
    run(
      async ({ world }) => {
        const outsiders: WireClient[] = [];
        for (let count = 0; count < 1_100; count++) {
          outsiders.push(await WireClient.open(world.clientRuntime.network, BROKER_URL));
        }
        expect((await outsiders[0]?.closed)?.code).toBe(1006);
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        await logIn(world, client);
        expect((await client.request("describeCluster", {})).error).toBe("NONE");
      },
      { "connections.max": "3" },
    ));

  it("cannot tell users that exist from others", () =>
    run(async ({ world }) => {
      const challenge = async (name: string): Promise<string> => {
        const client = await WireClient.open(world.clientRuntime.network, BROKER_URL);
        const authBytes = new TextEncoder().encode(`n,,n=${name},r=abcdefghijkl`);
        const answer = await client.request("authenticate", {
          mechanism: "SCRAM-SHA-256",
          authBytes,
        });
        return new TextDecoder().decode(answer.body.authBytes).replace(/r=[^,]*/, "");
      };
      const unknown = await challenge("nobody");
      expect(unknown).toMatch(/^,s=[A-Za-z0-9+/]{22}==,i=\d+$/);
      expect(await challenge("nobody")).toBe(unknown);
      expect(await challenge("nobody-else")).not.toBe(unknown);
      expect(await challenge("alice")).toMatch(/^,s=[A-Za-z0-9+/]{22}==,i=\d+$/);
    }));
});

/** A request without a body that would fit. */
const requestOf = (apiKey: number): Uint8Array =>
  apiKey > 255
    ? Uint8Array.of(0x84, 0x19, apiKey >> 8, apiKey & 255, 0, 9, 0xa0)
    : apiKey > 23
      ? Uint8Array.of(0x84, 0x18, apiKey, 0, 9, 0xa0)
      : Uint8Array.of(0x84, apiKey, 0, 9, 0xa0);

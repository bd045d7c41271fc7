// Every retry loop logs a refusal that lasts, and shows it in `health()`. The broker is simulated,
// and the client's requests of one kind are refused on the way.

import { Admin } from "@millrace/client-admin";
import { Consumer } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { Transactions } from "@millrace/client-producer/transactions";
import { type ApiName, MillraceError } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { expect, it } from "vitest";
import { ClientWorld, topic } from "../properties/client-world.js";

interface Scene {
  readonly client: ClusterClient;
  readonly world: ClientWorld;
  /** Waits some seconds, and expects the cause in the log. */
  expectLogged(): Promise<void>;
}

const refusal = new MillraceError("THROTTLING_QUOTA_EXCEEDED", "the lasting cause");

function refusing(api: ApiName | undefined, body: (scene: Scene) => Promise<void>): Promise<void> {
  const world = new ClientWorld({ seed: 1 });
  return world.run(async () => {
    const lines: string[] = [];
    const warn = (fields: object, message: string) => lines.push(JSON.stringify([message, fields]));
    const { runtime, bootstrap } = world.connect("client");
    const client = new ClusterClient({
      bootstrap,
      runtime: { ...runtime, logger: { ...silentLogger, warn } },
    });
    const request = client.request.bind(client);
    client.request = (target, name, ...rest) =>
      name === api ? Promise.reject(refusal) : request(target, name, ...rest);
    const expectLogged = async () => {
      await world.simulation.sleep(15_000);
      const reports = lines.filter((line) => line.includes("keeps failing"));
      expect(reports[0]).toContain(refusal.reason);
      // One line for each loop that meets the refusal.
      expect(reports.length).toBeLessThanOrEqual(2);
    };
    await body({ client, world, expectLogged });
    await client.close();
  });
}

const stalled = { partitions: [{ code: refusal.code, reason: refusal.reason }] };
const ignore = () => undefined;

it.each<ApiName>(["metadata", "initProducerId", "produce"])("a producer reports %s", (api) =>
  refusing(api, async ({ client, expectLogged }) => {
    const producer = new Producer({ client });
    producer.send({ topic, value: "a" }).catch(ignore);
    await expectLogged();
    expect(producer.health()).toMatchObject(stalled);
    await producer.close({ timeoutMs: 0 });
  }),
);

it.each<ApiName>([
  "metadata",
  "findCoordinator",
  "consumerGroupHeartbeat",
  "offsetFetch",
  "listOffsets",
  "offsetCommit",
  "fetch",
])("a group's member reports %s", (api) =>
  refusing(api, async ({ client, expectLogged }) => {
    const consumer = new Consumer({ client, group: "g", topics: topic, from: "earliest" });
    void consumer.run(ignore);
    await expectLogged();
    expect(consumer.health()).toMatchObject(stalled);
    await consumer.close();
  }),
);

it("a run reports a dead letter that cannot be written", () =>
  refusing(undefined, async ({ client, expectLogged }) => {
    await new Producer({ client }).send({ topic, value: "a" });
    const outlet = { prepare: async () => {}, send: () => Promise.reject(refusal) };
    const consumer = new Consumer({ client, topics: topic, from: "earliest", outlet });
    void consumer.run(() => Promise.reject(new Error("bad")), { deadLetter: "dead" });
    await expectLogged();
    expect(consumer.health()).toMatchObject(stalled);
    await consumer.close();
  }));

it("an admin call reports its refusal", () =>
  refusing("listGroups", async ({ client, expectLogged }) => {
    new Admin({ client }).listGroups().catch(ignore);
    await expectLogged();
  }));

it("a transaction reports its refusal", () =>
  refusing("endTxn", async ({ client, expectLogged }) => {
    new Transactions(client).run((tx) => tx.send({ topic, value: "a" })).catch(ignore);
    await expectLogged();
  }));

it("a member without partitions is ready long before its heartbeat returns", () =>
  refusing(undefined, async ({ client, world }) => {
    const members = [0, 1].map(() => new Consumer({ client, group: "g", topics: topic }));
    await members[0]?.ready();
    const startMs = world.simulation.nowMs;
    await members[1]?.ready();
    expect(world.simulation.nowMs - startMs).toBeLessThan(2_000);
    await Promise.all(members.map((member) => member.close()));
  }));

import { toBase64 } from "@millrace/client-core";
import { RecordBatchBuilder, TOKEN_BYTES, tokenFrom } from "@millrace/protocol";
import { answerWithoutLog, Registry } from "@millrace/schema-registry";
import { afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { RouteTable } from "../../http/route-table.js";
import { BrokerListener } from "../../network/listener.js";
import { createTopic, produce, World } from "../../testing/simulated-broker.js";
import { SimulatedCluster } from "../../testing/simulated-cluster.js";
import { changePassword, createUsers, PASSWORD, verifierOf } from "../../testing/users.js";

// Loading a format takes real time, which virtual time would outrun.
beforeAll(async () => {
  const runtime = { clock: { monotonicMs: () => 0 }, compute: { sha256: (bytes) => bytes } };
  for (const schemaType of ["AVRO", "JSON"]) {
    const body = JSON.stringify({ schemaType, schema: '{"type":"string"}' });
    await answerWithoutLog(
      { operation: "register", subject: "s", parameters: new Map(), body },
      runtime,
    );
  }
});

afterEach(() => vi.restoreAllMocks());

const TOPIC = "__millrace_schemas";
const encoder = new TextEncoder();
const avro = (fields: object[], name = "R") => ({
  schema: JSON.stringify({ type: "record", name, fields }),
});
const [a, b] = ["a", "b"].map((name) => ({ name, type: "int" }));
const basic = (name: string, password = PASSWORD) =>
  `Basic ${toBase64(encoder.encode(`${name}:${password}`))}`;

/** `send` returns the response's JSON, or the `error_code` of a refusal as a string. */
function withRegistry(test: (all) => Promise<void>) {
  const served = vi.spyOn(BrokerListener.prototype, "serve");
  return World.run(async (all) => {
    const [[{ guards: broker }]] = served.mock.calls;
    const raw = (line: string, body?: unknown, authorization?: string) => {
      const [method, path] = line.split(" ");
      const readBody = () =>
        Promise.resolve(encoder.encode(typeof body === "string" ? body : JSON.stringify(body)));
      const headers = authorization === undefined ? {} : { authorization };
      const [{ guards, routes }] = served.mock.lastCall;
      return new RouteTable(routes).serve(
        { method, path, headers, remoteAddress: "127.0.0.1", readBody },
        { broker: guards },
      );
    };
    const send = async (...given: Parameters<typeof raw>) => {
      const { body, status } = await raw(...given);
      return status === 200 ? JSON.parse(body) : String(JSON.parse(body).error_code);
    };
    await test({ ...all, broker, raw, send });
  });
}

describe("the schema registry", () => {
  it.each([
    ["AVRO", '{\r\n"type": "string"\r\n}'],
    ["JSON", '{\r\n"type": "string"\r\n}'],
  ])("ignores a byte-order mark in front of a schema of type %s", (schemaType, schema) =>
    withRegistry(async ({ send }) => {
      const register = (text: string) =>
        send("POST /subjects/s/versions", { schemaType, schema: text });
      expect(await register(`\uFEFF${schema}`)).toMatchObject({ id: 1 });
      expect(await register(schema)).toMatchObject({ id: 1 });
    }),
  );

  it("creates no topic for reads and refusals", () =>
    withRegistry(async ({ send, running }) => {
      expect(await send("GET /subjects")).toEqual([]);
      expect(await send("GET /config")).toEqual({ compatibilityLevel: "BACKWARD" });
      for (const [line, body, code] of [
        ["GET /config/s", undefined, "40408"],
        ["GET /mode/s", undefined, "40409"],
        ["GET /schemas/ids/1", undefined, "40403"],
        ["GET /subjects/s/versions/1", undefined, "40401"],
        ["GET /subjects/s/versions/0", undefined, "42202"],
        ["GET /subjects/a%00/versions", undefined, "42208"],
        ["GET /associations/resources/-/t", undefined, "404"],
        ["PUT /config", { compatibility: "SIDEWAYS" }, "42203"],
        ["PUT /mode", { mode: "OFF" }, "42204"],
        ["POST /subjects/s/versions", "{", "400"],
        ["POST /subjects/s/versions", { schema: 5 }, "42201"],
        ["POST /subjects/s/versions", { schema: `"int"${" ".repeat(2 ** 20)}` }, "42201"],
        ["POST /subjects/s/versions", { ...avro([]), id: 7 }, "42205"],
      ]) {
        expect([line, await send(line, body)]).toEqual([line, code]);
      }
      expect(running.controller.image.topicsByName.size).toBe(0);
    }));

  it("gives equal schemas one id, and names the field of an incompatible one", () =>
    withRegistry(async ({ send, raw }) => {
      expect(await send("POST /subjects/s/versions", avro([a]))).toEqual({ id: 1 });
      expect(
        await send("POST /subjects/:.:s/versions", avro([{ type: "int", name: "a" }])),
      ).toEqual({ id: 1 });
      const { guid } = await send("POST /subjects/:.c:t/versions?verbose=true", avro([a]));
      expect(await send(`GET /schemas/guids/${guid}`)).toEqual(await send("GET /schemas/ids/1"));
      expect(await send("GET /schemas/ids/1/versions")).toEqual([
        { subject: ":.c:t", version: 1 },
        { subject: "s", version: 1 },
      ]);
      expect(await send("GET /contexts")).toEqual([".", ".c"]);
      const { status, body } = await raw("POST /subjects/s/versions", avro([a, b]));
      expect([status, JSON.parse(body).message]).toEqual([409, expect.stringContaining("/b: ")]);
    }));

  it("stores a schema of nearly 1 MiB whose escapes double its size", () =>
    withRegistry(async ({ send }) => {
      const schema = JSON.stringify({ description: '"'.repeat(520_000) });
      await send("POST /subjects/s/versions", { schemaType: "JSON", schema });
      expect((await send("GET /schemas/ids/1")).schema === schema).toBe(true);
    }));

  it("applies all seven levels", () =>
    withRegistry(async ({ send }) => {
      await send("PUT /config", { compatibility: "NONE" });
      await send("POST /subjects/s/versions", avro([a]));
      await send(
        "POST /subjects/s/versions",
        avro([
          { ...a, default: 0 },
          { ...b, default: 0 },
        ]),
      );
      const candidates = [avro([a, b]), avro([]), avro([{ ...a, type: "long" }])];
      for (const [compatibility, expected] of Object.entries({
        NONE: [true, true, true],
        BACKWARD: [true, true, true],
        BACKWARD_TRANSITIVE: [false, true, true],
        FORWARD: [true, true, false],
        FORWARD_TRANSITIVE: [true, false, false],
        FULL: [true, true, false],
        FULL_TRANSITIVE: [false, false, false],
      })) {
        await send("PUT /config/s", { compatibility });
        const answers = await Promise.all(
          candidates.map((each) => send("POST /compatibility/subjects/s/versions", each)),
        );
        expect([compatibility, answers.map((each) => each.is_compatible)]).toEqual([
          compatibility,
          expected,
        ]);
      }
    }));

  it("deletes softly, then permanently, keeps references, and never reuses an id", () =>
    withRegistry(async ({ send }) => {
      const references = [{ name: "R", subject: "inner", version: 1 }];
      await send("POST /subjects/inner/versions", avro([a]));
      await send("POST /subjects/outer/versions", {
        ...avro([{ name: "r", type: "R" }], "O"),
        references,
      });
      for (const [line, expected] of [
        ["GET /subjects/inner/versions/1/referencedby", [2]],
        ["DELETE /subjects/inner", "42206"],
        ["DELETE /subjects/outer?permanent=true", "40405"],
        ["DELETE /subjects/outer/versions/latest", 1],
        ["DELETE /subjects/outer/versions/1", "40406"],
        ["GET /subjects", ["inner"]],
        ["GET /schemas/ids/2", expect.objectContaining({ references })],
        ["DELETE /subjects/inner", [1]],
        ["DELETE /subjects/inner?permanent=true", "42206"],
        ["DELETE /subjects/outer?permanent=true", [1]],
        ["GET /schemas/ids/2", "40403"],
      ]) {
        expect([line, await send(line)]).toEqual([line, expected]);
      }
      expect(await send("POST /subjects/outer/versions", avro([b]))).toEqual({ id: 3 });
    }));

  it("answers a permanent deletion only after a lease from before its restart has ended", () =>
    withRegistry(async ({ send, running, world }) => {
      const { clock } = world.clientRuntime;
      const timeOfDeletion = async (subject) => {
        await send(`DELETE /subjects/${subject}`);
        expect(await send(`DELETE /subjects/${subject}?permanent=true`)).toEqual([1]);
        return clock.monotonicMs();
      };
      await send("POST /subjects/unused/versions", avro([a]));
      await send("POST /subjects/leased/versions", avro([b]));
      const startMs = clock.monotonicMs();
      await send("GET /subjects/leased/versions/1?leaseMs=5000");
      expect((await timeOfDeletion("unused")) - startMs).toBeLessThan(1_000);
      await running.stop();
      const again = await world.start();
      await world.simulation.sleep(1_000);
      expect((await timeOfDeletion("leased")) - startMs).toBeGreaterThanOrEqual(5_000);
      await again.stop();
    }));

  it("obeys modes", () =>
    withRegistry(async ({ send }) => {
      await send("PUT /mode", { mode: "IMPORT" });
      expect(await send("POST /subjects/s/versions", { ...avro([a]), id: 40, version: 3 })).toEqual(
        { id: 40 },
      );
      expect(await send("POST /subjects/t/versions", { ...avro([b]), id: 40 })).toBe("42205");
      await send("PUT /mode", { mode: "READONLY" });
      expect([
        await send("POST /subjects/t/versions", avro([b])),
        await send("DELETE /subjects/s"),
      ]).toEqual(["42205", "42205"]);
      await send("DELETE /mode");
      expect(await send("POST /subjects/t/versions", avro([b]))).toEqual({ id: 41 });
    }));

  it("keeps its own range of ids after a permanent deletion and a restart", () =>
    withRegistry(async ({ send, running, world }) => {
      const execute = Registry.prototype.execute;
      vi.spyOn(Registry.prototype, "execute").mockImplementation(function (request) {
        return execute.call(this, { ...request, idRange: "restored" });
      });
      const { id } = await send("POST /subjects/s/versions", avro([a]));
      await send("DELETE /subjects/s");
      expect(await send("DELETE /subjects/s?permanent=true")).toEqual([1]);
      const range = { offset: 0, maxBytes: 2 ** 20, minOneBatch: true };
      const { chunks } = await running.logs.getLog(TOPIC, 0).read(range);
      // Compaction keeps only this one.
      expect(String(Buffer.concat(chunks)).split("NOOP").at(-1)).toContain(`"lastId":${id}`);
      await running.stop();
      const again = await world.start();
      await world.simulation.sleep(1_000);
      expect(await send("POST /subjects/t/versions", avro([b]))).toEqual({ id: id + 1 });
      await again.stop();
    }));

  it("imports a user's _schemas topic with its ids, and leaves it writable", () =>
    withRegistry(async ({ send, client, world }) => {
      const topicId = await createTopic(client, "_schemas");
      const write = (...pairs) => {
        const builder = new RecordBatchBuilder();
        for (const [key, value] of pairs) {
          const timestamp = world.clientRuntime.clock.nowMs();
          builder.append({
            key: JSON.stringify(key),
            value: value && JSON.stringify(value),
            timestamp,
          });
        }
        return produce(client, topicId, builder.build({ compute: world.clientRuntime.compute }));
      };
      const key = (subject) => ({ keytype: "SCHEMA", subject, version: 1, magic: 1 });
      const cyclic = {
        ...avro([], "C"),
        references: [{ name: "C", subject: "cyclic", version: 1 }],
      };
      await write(
        [{ keytype: "NOOP", magic: 0 }, null],
        [key("kept"), { id: 10, ...avro([a]) }],
        [key("cyclic"), { id: 11, ...cyclic }],
        [key("hidden"), { id: 12, ...avro([b]) }],
        [{ keytype: "DELETE_SUBJECT", subject: "hidden" }, { version: 1 }],
        [key("gone"), { id: 20, ...avro([]) }],
        [key("gone"), null],
        [{ keytype: "CONFIG", subject: "kept" }, { compatibilityLevel: "FULL" }],
      );
      expect(await send("POST /schemas/import/_schemas")).toEqual({ importedVersions: 3 });
      expect(await send("POST /schemas/import/_schemas")).toEqual({ importedVersions: 0 });
      expect(await send("GET /subjects")).toEqual(["cyclic", "kept"]);
      expect(await send("GET /config/kept")).toEqual({ compatibilityLevel: "FULL" });
      expect(await send("POST /subjects/kept/versions", avro([a]))).toEqual({ id: 10 });
      expect(await send("POST /subjects/new/versions", cyclic)).toBe("42201");
      expect(await send("POST /subjects/new/versions", avro([a, b]))).toEqual({ id: 21 });

      await write(
        [key("fine"), { id: 5, ...avro([], "F") }],
        [key("clash"), { id: 21, ...avro([]) }],
      );
      expect(await send("POST /schemas/import/_schemas")).toBe("42205");
      expect(await send("GET /schemas/ids/5")).toBe("40403");
    }));

  it("applies ACLs to paths, lists, ids and references, and audits changes", () =>
    withRegistry(async ({ send, world, running, broker }) => {
      await send("POST /subjects/secret/versions", avro([a]));
      await createUsers(world, running, { areFirst: true, names: ["admin"] });
      await createUsers(world, running, { names: ["team"] });
      const rule = {
        principal: "team",
        effect: "allow",
        resourceType: "subject",
        patternType: "prefixed",
        name: "team-",
      };
      const create = ["read", "write"].map((operation) => ({ ...rule, operation }));
      await running.controller.submit("alterAcls", { create, delete: [], isEnforced: null });
      const watch = vi.spyOn(broker.audit, "watch");
      const references = [{ name: "R", subject: "secret", version: 1 }];
      for (const [line, body, expected] of [
        ["POST /subjects/team-a/versions", avro([b]), { id: 2 }],
        ["POST /subjects/team-b/versions", { schema: '"R"', references }, "40301"],
        ["GET /subjects", undefined, ["team-a"]],
        ["GET /schemas", undefined, [expect.objectContaining({ id: 2 })]],
        ["GET /schemas/ids/1", undefined, "40301"],
        ["GET /schemas/ids/2/subjects", undefined, ["team-a"]],
        ["DELETE /subjects/team-a", undefined, "40301"],
      ]) {
        expect([line, await send(line, body, basic("team"))]).toEqual([line, expected]);
      }
      expect(watch.mock.calls.map(([, { name, changes }]) => [name, ...changes()])).toEqual([
        ["schemas.register", "subject:team-a"],
        ["schemas.register", "subject:team-b"],
        ["schemas.deleteSubject", "subject:team-a"],
      ]);
    }));

  it("takes a token as a Bearer login, with the token's rights", () =>
    withRegistry(async ({ send, world, running }) => {
      await createUsers(world, running, { areFirst: true, names: ["admin"] });
      const { secret, token, tokenId } = tokenFrom(new Uint8Array(TOKEN_BYTES).fill(7));
      const verifier = await verifierOf(world.clientRuntime.compute, secret);
      const rights = [
        {
          operation: "write",
          resourceType: "subject",
          patternType: "literal",
          name: "s",
          keyPrefix: null,
        },
      ];
      await running.controller.submit("createToken", {
        tokenId,
        owner: "admin",
        verifier,
        rights,
        lifetimeMs: 600_000,
      });
      const register = (subject: string) =>
        send(`POST /subjects/${subject}/versions`, avro([a]), `Bearer ${token}`);
      expect([await register("s"), await register("t")]).toEqual([{ id: 1 }, "40301"]);
    }));

  it("derives a correct password's key once, and forgets it with the password", () =>
    withRegistry(async ({ send, world, running, broker }) => {
      await createUsers(world, running, { areFirst: true, names: ["admin"] });
      const derive = vi.spyOn(broker.runtime.compute, "pbkdf2Sha256");
      const list = (authorization: string) => send("GET /subjects", undefined, authorization);
      expect([await list(basic("admin")), await list(basic("admin"))]).toEqual([[], []]);
      expect(derive).toHaveBeenCalledTimes(1);
      await changePassword(world, running, "admin", "another-password");
      expect([await list(basic("admin")), await list("Bearer unknown")]).toEqual([
        "40101",
        "40101",
      ]);
    }));
});

it.each([1, 2])("gives no id twice and loses none while leaders are killed (seed %i)", (seed) =>
  SimulatedCluster.run(
    async (cluster) => {
      const client = cluster.simulation.node("client");
      const send = (nodeId: number, path: string, body?: object) =>
        client.request(
          `http://node-${nodeId}:9092${path}`,
          body && { method: "POST", body: JSON.stringify(body) },
        );
      const acknowledged = new Map<string, number>();
      let isDone = false;
      const register = async (writer: number) => {
        for (let count = 0; !isDone; count++) {
          const name = `W${writer}_${count}`;
          const response = await Promise.race([
            send(writer % 3, `/subjects/${name}/versions`, avro([], name)).catch(() => undefined),
            cluster.simulation.sleep(2000),
          ]);
          if (response?.status === 200) {
            acknowledged.set(name, JSON.parse(text(response)).id);
          }
          await cluster.simulation.sleep(40 + writer);
        }
      };
      const text = ({ body }) => (typeof body === "string" ? body : new TextDecoder().decode(body));
      const writers = [0, 1, 2, 3, 4, 5].map(register);
      const topic = () => cluster.controller.image.topicsByName.get(TOPIC);
      for (let round = 0; round < 3; round++) {
        const before = acknowledged.size;
        const isReady = () =>
          acknowledged.size >= before + 20 && topic().partitions[0].isr.length === 3;
        for (let waits = 0; waits < 100 && !isReady(); waits++) {
          await cluster.simulation.sleep(47);
        }
        expect([round, acknowledged.size >= before + 20, topic().partitions[0].isr.length]).toEqual(
          [round, true, 3],
        );
        // Node 0 holds the only controller, so the leadership moves away from it first.
        if (topic().partitions[0].leader === 0) {
          await moveLeadership(cluster);
        }
        const { leader } = topic().partitions[0];
        await cluster.kill(leader);
        await cluster.simulation.sleep(300);
        await cluster.start(leader);
      }
      isDone = true;
      await Promise.all(writers);

      expect(new Set(acknowledged.values()).size).toBe(acknowledged.size);
      // One of these leads, and the other forwards. The simulated connections of node 0 have no
      // timeout, so they may still wait for a machine that lost power.
      for (const nodeId of [1, 2]) {
        const stored = JSON.parse(text(await send(nodeId, "/schemas")));
        expect(new Set(stored.map(({ id }) => id)).size).toBe(stored.length);
        expect(Object.fromEntries(stored.map(({ subject, id }) => [subject, id]))).toMatchObject(
          Object.fromEntries(acknowledged),
        );
      }
    },
    {},
    seed,
  ),
);

async function moveLeadership(cluster: SimulatedCluster) {
  const { controller } = cluster;
  const topic = () => controller.image.topicsByName.get(TOPIC);
  const partitions = [{ partition: 0, replicas: [1, 2, 0] }];
  await controller.submit("alterPartitionReassignments", {
    topics: [{ name: TOPIC, replicationFactor: -1, partitions }],
  });
  await controller.submit("electLeaders", { electionType: "preferred", topics: null });
  expect(topic().partitions[0].leader).not.toBe(0);
}

// A topic that enforces its schemas, on three simulated brokers.

import { Producer } from "@millrace/client-producer";
import { SchemaRegistry } from "@millrace/client-schemas";
import { answerWithoutLog } from "@millrace/schema-registry";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import type { Site } from "../../harnesses/sim/site.js";
import { withSites } from "../mirrors/sites.js";

// Virtual time does not wait for the import of a format.
await answerWithoutLog(
  {
    operation: "register",
    subject: "any",
    parameters: new Map(),
    body: JSON.stringify({ schema: '"int"' }),
    may: () => true,
  },
  new Simulation({ seed: 1 }).node("any").runtime(),
);

const prefix = (id: number) => Uint8Array.of(0, id >>> 24, id >>> 16, id >>> 8, id, 2);
const guidBytes = (guid: string) =>
  Uint8Array.of(1, ...Buffer.from(guid.replaceAll("-", ""), "hex"));
const register = (site: Site, subject: string, type: string) =>
  new SchemaRegistry(site.client).register(subject, { schemaType: "AVRO", schema: `"${type}"` });

/** Returns "stored", or the error's code and message. */
async function send(site: Site, record: object, options = {}): Promise<string> {
  await using producer = new Producer({ client: site.client, ...options });
  return await producer.send({ topic: "typed", ...record }).then(
    () => "stored",
    ({ message }) => message,
  );
}

const withTopic = (body, part = "value") =>
  withSites(
    async (sites) => {
      const config = { [`confluent.${part}.schema.validation`]: "true" };
      await sites.eu.admin.createTopic("typed", { partitions: 3, config });
      await body({ ...sites, own: await register(sites.eu, `typed-${part}`, "int") });
    },
    { eu: { nodes: 3 } },
  );

const noId = expect.stringMatching(/INVALID_RECORD.*no schema id.*subject typed-value/);

describe("a topic that enforces its values' schema", () => {
  it.each([
    ["plain", {}, {}],
    ["compressed", {}, { compression: "lz4" }],
    ["delayed", { delayMs: 10 }, {}],
  ])("takes only %s records with an id of its subject", (_, fields, options) =>
    withTopic(async ({ eu, own }) => {
      const other = await register(eu, "other-value", "long");
      const header = (value) => [{ key: "__value_schema_id", value }];
      const foreign = expect.stringMatching(/INVALID_RECORD.*has the schema id/);
      for (const [partition, [record, outcome]] of [
        [{ value: prefix(own.id) }, "stored"],
        [{ value: "{}", headers: header(guidBytes(own.guid)) }, "stored"],
        [{ value: null, key: "no id" }, "stored"],
        [{ value: "x".repeat(2_000) }, noId],
        [{ value: new Uint8Array(0) }, noId],
        [{ value: prefix(own.id), headers: header("x") }, noId],
        [{ value: prefix(other.id) }, foreign],
        [{ value: prefix(999) }, foreign],
        [{ value: prefix(own.id), headers: header(guidBytes(other.guid)) }, foreign],
      ].entries()) {
        const whole = { ...record, ...fields, partition: partition % 3 };
        expect(await send(eu, whole, options)).toEqual(outcome);
      }
      await eu.until(async () => (await eu.endOffsets("typed")).join() === "1,1,1");
    }),
  );

  it("refuses plain text over HTTP, through any broker", () =>
    withTopic(async ({ simulation }) => {
      for (const host of ["eu-1", "eu-2", "eu-3"]) {
        const url = `http://${host}:9092/v1/topics/typed?partition=0`;
        const { body, status } = await simulation
          .node("curl")
          .request(url, { method: "POST", body: "a" });
        expect([status, String(body)]).toEqual([400, noId]);
      }
    }));

  it("takes a soft-deleted id, and refuses it after its permanent deletion", () =>
    withTopic(async ({ eu, own, simulation }) => {
      const registry = new SchemaRegistry(eu.client);
      const record = { value: prefix(own.id), partition: 0 };
      await registry.delete("typed-value");
      expect(await send(eu, record)).toBe("stored");
      await registry.delete("typed-value", { permanent: true });
      await simulation.sleep(2_100);
      expect(await send(eu, record)).toContain("INVALID_RECORD");
    }));

  it("keeps its rule in a promoted copy", () =>
    withTopic(async ({ eu, own, us }) => {
      await send(eu, { value: prefix(own.id) });
      await us.admin.mirrors.create("typed", { from: eu.address });
      await us.admin.mirrors.promote("typed");
      expect(await send(us, { value: prefix(own.id) })).toBe("stored");
      expect(await send(us, { value: "text" })).toEqual(noId);
    }));
});

it("enforces the schema of keys by a setting of its own", () =>
  withTopic(async ({ eu, own }) => {
    expect(await send(eu, { key: prefix(own.id), value: "text" })).toBe("stored");
    expect(await send(eu, { key: null, value: "text" })).toBe("stored");
    expect(await send(eu, { key: "text", value: "text" })).toContain("subject typed-key");
  }, "key"));

it("checks ids and mirrors schemas although the ACLs hide all subjects", () =>
  withTopic(async ({ eu, own, us }) => {
    const hideSubjects = async ({ admin }: Site) => {
      const rule = { effect: "allow", operation: "all", patternType: "literal" } as const;
      await admin.users.create("root", "the superuser's password");
      await admin.acls.add([
        { ...rule, principal: "root", resourceType: "everything", name: "" },
        { ...rule, principal: "ANONYMOUS", resourceType: "cluster", name: "" },
        { ...rule, principal: "ANONYMOUS", resourceType: "topic", name: "*" },
      ]);
      await admin.acls.enforce();
    };
    await hideSubjects(us);
    await send(eu, { value: prefix(own.id), partition: 0 });
    await us.admin.mirrors.create("typed", { from: eu.address });
    await us.until(async () => (await us.endOffsets("typed"))[0] === 1);
    await us.admin.mirrors.promote("typed");
    expect(await send(us, { value: prefix(own.id) })).toBe("stored");
  }));

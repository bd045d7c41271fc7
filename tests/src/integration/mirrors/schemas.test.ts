import { Producer } from "@millrace/client-producer";
import { SchemaRegistry } from "@millrace/client-schemas";
import { answerWithoutLog } from "@millrace/schema-registry";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { cutLink, Site } from "../../harnesses/sim/site.js";
import { World } from "../backups/world.js";
import { withSites } from "./sites.js";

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

const registryOf = (site: Site) => new SchemaRegistry(site.client);
const avro = (name: string, ...fields: string[]) => ({
  schemaType: "AVRO" as const,
  schema: JSON.stringify({
    type: "record",
    name,
    fields: fields.map((field) => ({ name: field, type: "int", default: 0 })),
  }),
});
const register = (site: Site, subject: string, schema) =>
  registryOf(site).register(subject, schema);
const textOf = async (site: Site, id: number) => (await registryOf(site).getById(id)).schema;
const prefix = (id: number) => Uint8Array.of(0, id >>> 24, id >>> 16, id >>> 8, id, 2);
const guidBytes = (guid: string) =>
  Uint8Array.of(1, ...Buffer.from(guid.replaceAll("-", ""), "hex"));

async function send(site: Site, record: object, options = {}) {
  await using producer = new Producer({ client: site.client, ...options });
  await producer.send({ topic: "orders", value: "text", ...record });
}

const places = {
  "a value": ({ id }) => ({ value: prefix(id) }),
  "a key": ({ id }) => ({ key: prefix(id) }),
  "a header": ({ id }) => ({ headers: [{ key: "__value_schema_id", value: prefix(id) }] }),
  "a header, as a GUID": ({ guid }) => ({
    headers: [{ key: "__key_schema_id", value: guidBytes(guid) }],
  }),
};

describe.each(Object.entries(places))("an id in %s", (_, recordOf) => {
  it("arrives before its record, from any subject and with its references", () =>
    withSites(async ({ eu, us }) => {
      await us.admin.mirrors.create("orders", { from: eu.address, schemas: "used" });
      await us.caughtUp();
      await register(eu, "unused-value", avro("Unused"));
      await register(eu, "money-value", avro("Money"));
      const version = await register(eu, "billing-value", {
        schemaType: "AVRO",
        schema: '{"type":"record","name":"Bill","fields":[{"name":"sum","type":"Money"}]}',
        references: [{ name: "Money", subject: "money-value", version: 1 }],
      });
      await send(eu, recordOf(version), { compression: "lz4" });
      await us.until(async () => (await us.endOffsets("orders"))[0] === 1);
      expect(await registryOf(us).subjects()).toEqual(["billing-value", "money-value"]);
      expect(await textOf(us, version.id)).toBe(await textOf(eu, version.id));
    }));
});

const used = ["com.shop.Order", "orders-com.shop.Order", "orders-key"];
const all = ["bills-com.shop.Bill", "bills-value", ...used];

it.each([
  [{}, all],
  [{ schemas: true }, all],
  [{ allSchemas: true }, all],
  [{ schemas: "used" }, used],
  [{ allSchemas: false }, used],
])("with %o copies the subjects %o", (options, expected) =>
  withSites(async ({ eu, us }) => {
    const subjects = ["orders-key", "com.shop.Order", "orders-com.shop.Order"];
    for (const [index, subject] of [...subjects, "bills-com.shop.Bill", "bills-value"].entries()) {
      await register(eu, subject, avro(`R${index}`));
    }
    await us.admin.mirrors.create("orders", { from: eu.address, ...options });
    await us.admin.mirrors.promote("orders");
    expect(await registryOf(us).subjects()).toEqual(expected);
  }),
);

it("brings the schema of a delayed record along", () =>
  withSites(async ({ eu, us }) => {
    const { id } = await register(eu, "billing-value", avro("Bill"));
    await send(eu, { value: prefix(id), delayMs: 3_600_000 });
    await us.admin.mirrors.create("orders", { from: eu.address, schemas: "used" });
    await us.admin.mirrors.promote("orders");
    expect(await textOf(us, id)).toBe(await textOf(eu, id));
  }));

it.each([0, 10_000])(
  "fails a promotion whose delayed record's id means another schema, after %i ms",
  (ms) =>
    withSites(async ({ eu, simulation, us }) => {
      await register(us, "staff-value", avro("User", "city"));
      const { id } = await register(eu, "billing-value", avro("User", "name"));
      await us.admin.mirrors.create("orders", { from: eu.address });
      await us.caughtUp();
      await send(eu, { value: prefix(id), delayMs: 3_600_000 });
      await simulation.sleep(ms);
      await expect(us.admin.mirrors.promote("orders")).rejects.toThrow("staff-value");
      await eu.write("orders", ["not blocked"]);
      await us.admin.mirrors.alter("orders", { schemas: false });
      expect((await us.admin.mirrors.promote("orders")).mirror.delayedRecords).toBe(0);
    }),
);

it("gives a topic that is restored under another name the schemas that it enforces", () =>
  World.run(async ({ prod, simulation }) => {
    await prod.admin.createTopic("orders", {
      config: { "confluent.value.schema.validation": true },
    });
    const { id } = await register(prod, "orders-value", avro("Order"));
    await send(prod, { value: prefix(id), delayMs: 30_000 });
    await prod.admin.backups.create();
    await prod.admin.restoreTopic("orders", { as: "copy" });
    await simulation.sleep(35_000);
    expect(await prod.records("copy")).toHaveLength(1);
  }));

it.each(["orders-value", "com.shop.Order"])(
  "stops a topic whose id in %s has another meaning here, until the schemas are turned off",
  (subject) =>
    withSites(async ({ eu, us }) => {
      await register(us, "staff-value", avro("User", "city"));
      const { id } = await register(eu, subject, avro("User", "name"));
      await send(eu, { value: prefix(id) });
      await us.admin.mirrors.create("orders", { from: eu.address });
      const { problems } = await us.mirror((mirror) => mirror.problems.length > 0);
      expect(problems).toMatchObject([{ cause: "conflict" }]);
      for (const part of [subject, "staff-value", "--no-schemas"]) {
        expect(problems[0].message).toContain(part);
      }
      const promotion = us.admin.mirrors.promote("orders").catch((error) => error);
      await eu.write("orders", ["never blocked"]);
      expect((await promotion).message).toContain("staff-value");
      expect(await eu.admin.mirrors.list()).toEqual([]);
      expect(await us.read("orders")).toEqual([]);

      await us.admin.mirrors.alter("orders", { schemas: false });
      await us.admin.mirrors.promote("orders");
      expect(await us.read("orders")).toHaveLength(2);
      const reversed = await eu.admin.mirrors.reverse("orders", { from: us.address });
      expect(reversed.schemas).toBe("none");
    }),
);

it("continues when the conflicting subject is deleted here", () =>
  withSites(async ({ eu, us }) => {
    await register(us, "staff-value", avro("Staff"));
    await send(eu, { value: prefix((await register(eu, "orders-value", avro("Order"))).id) });
    const once = us.admin.mirrors.create("orders", { from: eu.address, once: true });
    await expect(once).rejects.toThrow(/staff-value/);
    await registryOf(us).delete("staff-value");
    await registryOf(us).delete("staff-value", { permanent: true });
    await us.until(async () => (await us.admin.mirrors.list()).length === 0);
    expect(await us.read("orders")).toHaveLength(1);
    expect(await textOf(us, 1)).toContain("Order");
  }));

it("stops at an id that exists here, and that the source hides from the mirror's login", () =>
  withSites(async ({ eu, us }) => {
    await register(us, "staff-value", avro("Staff"));
    await send(eu, { value: prefix((await register(eu, "orders-value", avro("Order"))).id) });
    const auth = { username: "mirror", password: "correct horse battery" };
    const rule = { effect: "allow", patternType: "literal" } as const;
    const all = { ...rule, operation: "all", resourceType: "everything", name: "" } as const;
    await eu.admin.users.create("root", "the superuser's password");
    await eu.admin.users.create(auth.username, auth.password);
    await eu.admin.acls.add([
      { ...all, principal: "ANONYMOUS" },
      { ...all, principal: "root" },
      { ...rule, principal: "mirror", operation: "read", resourceType: "topic", name: "orders" },
    ]);
    await eu.admin.acls.enforce();
    await us.admin.mirrors.create("orders", { from: eu.address, auth });
    await us.mirror(({ problems }) => problems.some(({ cause }) => cause === "login"));
    expect(await us.read("orders")).toEqual([]);
  }));

it("promotes a topic beside conflicts that it does not use", () =>
  withSites(async ({ eu, us }) => {
    await register(us, "shipping-value", avro("Parcel"));
    await register(eu, "invoices", avro("Invoice"));
    await eu.write("orders", ["text"]);
    await us.admin.mirrors.create("orders", { from: eu.address });
    const { mirror } = await us.admin.mirrors.promote("orders");
    expect(mirror.notes).toEqual([expect.stringMatching(/invoices.*shipping-value/)]);
    expect(await us.read("orders")).toHaveLength(1);
  }));

it("gives the target's later schemas ids that the source does not issue", () =>
  withSites(async ({ eu, us }) => {
    await us.admin.mirrors.create("orders", { from: eu.address });
    const own = await register(us, "staff-value", avro("Staff"));
    const { id } = await register(eu, "orders-value", avro("Order"));
    await send(eu, { value: prefix(id) });
    await us.caughtUp();
    expect(await textOf(us, id)).toContain("Order");
    us.host.hosts[0].crash({}, 100);
    await us.caughtUp();
    expect((await register(us, "staff-value", avro("Staff", "age"))).id).toBe(own.id + 1);
  }));

it("issues no id twice if the source registers a schema after a planned promotion", () =>
  withSites(async ({ eu, us }) => {
    await register(eu, "orders-value", avro("Order"));
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.admin.mirrors.promote("orders");
    const late = await register(eu, "orders-value", avro("Order", "fee"));
    const next = await register(us, "orders-value", avro("Order", "refund"));
    expect(next.id - late.id).toBeGreaterThan(1_000_000);
  }));

it("issues no id twice after a disaster, and merges both sides on the way back", () =>
  withSites(async ({ eu, us, simulation }) => {
    await register(eu, "orders-value", avro("Order"));
    await us.admin.mirrors.create("orders", { from: eu.address });
    await us.caughtUp();
    const heal = cutLink(simulation, eu, us);
    const lost = await register(eu, "orders-value", avro("Order", "fee"));
    await us.admin.mirrors.promote("orders", { now: true });
    const kept = await register(us, "orders-value", avro("Order", "refund"));
    expect(kept.id).toBeGreaterThan(1_000_000);
    await send(us, { value: prefix(kept.id) });
    heal();
    await eu.admin.mirrors.reverse("orders", { from: us.address });
    await eu.admin.mirrors.promote("orders");
    await us.admin.mirrors.reverse("orders", { from: eu.address });
    await us.caughtUp();
    for (const site of [eu, us]) {
      expect(await textOf(site, lost.id)).toContain("fee");
      expect((await registryOf(site).get("orders-value")).id).toBe(kept.id);
    }
    const next = [await register(eu, "a", avro("A")), await register(us, "b", avro("B"))];
    expect(Math.abs(next[0].id - next[1].id)).toBeGreaterThan(10_000);
  }));

it.each([0, 1])("keeps two restores and a mirror apart, with %i schemas in the backup", (count) =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    await prod.admin.createTopic("orders");
    await (count === 0 ? undefined : register(prod, "orders-value", avro("Order")));
    await prod.admin.backups.create();
    const standby = await Site.start(simulation, "standby");
    await standby.admin.mirrors.create("orders", { from: prod.address });
    await standby.admin.mirrors.promote("orders", { now: true });
    const ids = [];
    for (const site of [
      prod,
      standby,
      (await world.restore()).site,
      (await world.restore()).site,
    ]) {
      ids.push((await register(site, "orders-value", avro("Order", "more"))).id);
    }
    ids.sort((one, other) => one - other);
    expect(Math.min(...ids.slice(1).map((id, at) => id - ids[at]))).toBeGreaterThan(10_000);
  }),
);

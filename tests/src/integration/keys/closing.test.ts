import { json, text } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

it.each([
  ["watch", (log, onInvalid) => log.watch({ onInvalid }).next()],
  ["read", (log, onInvalid) => log.read({ onInvalid })],
  ["latest", (log, onInvalid) => log.latest({ onInvalid })],
])("a close waits for the onInvalid of a key's %s, which can still send", (_, use) =>
  simulated(async ({ client, sleep, world: { prod } }) => {
    await prod.admin.createTopic("accounts", { config: { "key.index": "true" } });
    await prod.admin.createTopic("invalid");
    await prod.write("accounts", ["ada=no JSON"]);
    const log = client.key(client.topic("accounts", { key: text(), value: json() }), "ada");
    const onInvalid = async (record) => {
      void client.close();
      await sleep(300);
      await client.producer().send({ topic: "invalid", value: record.value });
    };
    await use(log, onInvalid).catch(({ code }) => expect(code).toBe("CLOSED"));
    expect(await prod.records("invalid")).toMatchObject([{ value: "no JSON" }]);
  }),
);

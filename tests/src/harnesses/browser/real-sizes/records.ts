// The views of topics and records.

import assert from "node:assert/strict";
import { avro } from "millrace/avro";
import { Client } from "millrace/internal";
import { protobuf } from "millrace/protobuf";
import { openTransaction } from "../../../integration/backups/open-transaction.js";
import { until } from "../../../support/process/until.js";
import { type Cases, times } from "./scene.js";

const SEARCH = "Search in values, keys and headers";
const TEN_O_CLOCK = Date.UTC(2026, 2, 2, 10);
const forEver = { "retention.ms": "-1" };

export const recordCases: Cases = {
  async "a reader scrolls through all topics, records and a key's history"(scene) {
    const client = await scene.start();
    const admin = client.admin();
    await admin.createTopics(times(150, (at) => ({ name: `topic-${at}`, partitions: 1 })));
    await admin.createTopic("ledger", {
      partitions: 1,
      config: { "key.index": "true", ...forEver },
    });
    const values = times(1_100, (at) => `entry ${at}`);
    await client.producer().send(values.map((value) => ({ topic: "ledger", key: "a", value })));
    await scene.open("topics");
    const names = (await admin.listTopics()).map(({ name }) => name);
    assert.deepEqual((await scene.column("Topics", "Name")).sort(), names.sort());
    await scene.open("topics/ledger?from=earliest");
    await until("all records", async () => {
      await scene.sees(/\d shown/);
      const more = scene.page.getByRole("button", { name: "Load more" });
      await more.evaluateAll((buttons) => buttons[0]?.dispatchEvent(new Event("click")));
      return await scene.page.getByText("1,100 shown").isVisible();
    });
    assert.deepEqual(await scene.column("Records of ledger", "Value"), values);
    await scene.open("topics/ledger/key?key=a");
    assert.deepEqual(await scene.column("History of the key", "Value"), values.slice(-100));
  },

  async "an export has all of 120,000 matches, and can be cancelled"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("hay", { partitions: 3 });
    const record = (at: number) => ({
      topic: "hay",
      key: `${at}`,
      value: at % 5 === 0 ? "straw" : "needle",
    });
    await client.producer().send(times(150_000, record));
    await scene.open("topics/hay?q=needle");
    await scene.press("CSV");
    await scene.page.getByRole("button", { name: "Cancel" }).dispatchEvent("click");
    await scene.sees("nothing was saved");
    const lines = (await scene.download("JSON lines")).trimEnd().split("\n");
    assert.deepEqual([lines.length, new Set(lines).size], [120_000, 120_000]);
    await scene.sees("Saved 120,000 records");
  },

  async "the list says that an open transaction hides records, and an export waits for it"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("orders", { partitions: 1 });
    await client.producer().send({ topic: "orders", value: "before" });
    const site = { admin: client.admin(), client: Client.clusterOf(client) };
    const end = await openTransaction(site, "orders", "inside");
    await client.producer().send({ topic: "orders", value: "behind" });
    await scene.open("topics/orders");
    await scene.sees("before");
    await scene.sees("An open transaction hides the newest records of partition 0");
    const file = scene.download("JSON lines");
    await scene.sees(/waits for the open transaction \d+ at offset 1/);
    await end(true);
    const values = (await file)
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line).value);
    assert.deepEqual(values, ["before", "inside", "behind"]);
  },

  async "a range of time means the same records in every zone"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("ticks", { partitions: 3, config: forEver });
    const tick = (at: number) => ({
      topic: "ticks",
      partition: at % 3,
      value: `{"n":${at}}`,
      timestamp: TEN_O_CLOCK + (at - 600) * 1_000,
    });
    await client.producer().send(times(3_000, tick));
    const local = (minute: number): Promise<string> =>
      scene.page.evaluate(
        (atMs) => new Date(atMs).toLocaleString("sv"),
        TEN_O_CLOCK + minute * 60_000,
      );
    await scene.open(`topics/ticks?from=${encodeURIComponent(await local(0))}`);
    await scene.page.getByPlaceholder("Until").fill(await local(5));
    await scene.sees(/ until 2026/);
    await scene.sees(/\d shown/);
    await scene.look("records-range");
    await using abroad = await scene.page
      .context()
      .browser()
      ?.newContext({ timezoneId: "Asia/Tokyo" });
    const other = await abroad?.newPage();
    await other?.goto(scene.page.url());
    await other
      ?.getByText("From 2026-03-02 19:00:00.000 UTC+09:00 until 2026-03-02 19:05")
      .waitFor();
    await scene.press("Local");
    await scene.sees("From 2026-03-02 10:00:00.000 UTC until 2026-03-02 10:05");
    const lines = (await scene.download("JSON lines")).trimEnd().split("\n");
    const numbers = lines.map((line) => JSON.parse(JSON.parse(line).value).n).sort((a, b) => a - b);
    assert.deepEqual(
      numbers,
      times(300, (at) => 600 + at),
    );
    await scene.page.getByLabel(SEARCH).fill("time<10:02");
    await scene.sees("No record that was read has the field “time”");
  },

  async "comparisons go by type, and the list follows the keyboard and says when it is old"(scene) {
    const client = await scene.start();
    await client.admin().createTopic("sales", { partitions: 1 });
    await scene.open("topics/sales");
    await scene.sees("No records here");
    const sale = (id: number) => ({
      topic: "sales",
      value: JSON.stringify({ id, discount: id % 1_000 === 0 ? 60 : null }),
    });
    await client.producer().send(times(50_000, sale));
    await scene.sees('"id":49999');
    for (let step = 0; step < 60; step++) {
      await scene.page.keyboard.press("j");
    }
    await scene.sees("offset 49,940");
    await scene.page.keyboard.press("Escape");
    assert.ok(await scene.page.locator(".record-table").evaluate((box) => box.scrollTop > 1_000));
    await scene.page.getByLabel(SEARCH).fill("discount>50");
    await scene.sees(/^50 shown, 50,000 of 50,000/);
    await scene.page.getByLabel(SEARCH).fill("id>49,990");
    await scene.sees(/^9 shown, 50,000 of 50,000/);
    await client.producer().send(sale(50_000));
    await scene.press("The topic has changed: read again");
    await scene.sees(/^10 shown, 50,001 of 50,001/);
  },

  async "keys with a schema or in bytes are found, and exported with their meaning"(scene) {
    const client = await scene.start();
    const config = { "key.index": "true", ...forEver };
    await client
      .admin()
      .createTopics(["users", "raw"].map((name) => ({ name, partitions: 1, config })));
    const schema = avro({ type: "record", name: "User", fields: [{ name: "id", type: "int" }] });
    await client
      .topic("users", { key: schema, value: schema, register: true })
      .send({ key: { id: 7 }, value: { id: 8 } });
    const keys = [Uint8Array.of(0, 255), Uint8Array.of(1)];
    await client
      .producer()
      .send(keys.map((key) => ({ topic: "raw", key, value: `of ${key.join()}` })));
    await scene.open(`topics/users/key?key=${encodeURIComponent('{"id":7}')}`);
    await scene.sees('{"id":8}');
    await scene.open("topics/raw/key?key=0x00ff");
    await scene.sees("of 0,255");
    await scene.open("topics/raw?key=0x01");
    await scene.sees(/^1 shown/);
    assert.deepEqual(await scene.column("Records of raw", "Key"), ["bytes0x01"]);
    assert.match(await scene.download("CSV"), /,"AQ==","of 1",,base64,text,,\r\n$/);
    await scene.open(`topics/users?key=${encodeURIComponent('{"id": 7}')}`);
    await scene.sees('{"id":8}');
    assert.deepEqual(JSON.parse(await scene.download("JSON lines")).decoded, {
      key: { id: 7 },
      value: { id: 8 },
    });
    assert.match(await scene.download("CSV"), /,base64,base64,"{""id"":7}","{""id"":8}"\r\n$/);
  },

  async "Live keeps its rows and misses none, with new partitions, another zone and a hidden tab"(
    scene,
  ) {
    const client = await scene.start();
    await client.admin().createTopic("feed", { partitions: 1 });
    const send = (value: string, partition = 0) =>
      client.producer().send({ topic: "feed", partition, value });
    await scene.open("topics/feed?from=live");
    await until(
      "the first record",
      () => send("first").then(() => scene.page.getByText("first").first().isVisible()),
      { pollMs: 300 },
    );
    await client.admin().createPartitions("feed", 2, { allowReordering: true });
    await send("in the new partition", 1);
    await scene.sees("in the new partition");
    await scene.press("Local");
    const hide = (isHidden: boolean) =>
      scene.page.evaluate(`Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
        document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))`);
    await hide(true);
    await send("while hidden");
    await hide(false);
    await scene.sees("while hidden");
    await scene.sees("first");
  },

  async "a deleted topic does not return when its broker stops"(scene) {
    const server = await scene.broker();
    const admin = scene.client(server.url).admin();
    await admin.createTopic("notes", { partitions: 1 });
    await scene.open("topics/notes/partitions");
    await scene.sees("Add partitions…");
    await admin.deleteTopic("notes");
    await scene.sees("There is no topic notes");
    await server.stop();
    await scene.loses("There is no topic notes");
    assert.equal(await scene.page.getByRole("link", { name: "Partitions" }).count(), 0);
  },

  async "a closed send form stores nothing later"(scene) {
    const server = await scene.broker();
    const client = scene.client(server.url);
    await client.admin().createTopic("notes", { partitions: 1 });
    await scene.open("topics/notes");
    await scene.press("Send…");
    await scene.dialog.getByLabel("Value", { exact: true }).fill("too late");
    await scene.dialog.getByRole("button", { name: "Send", disabled: false }).waitFor();
    await server.stop();
    await scene.press("Send");
    await scene.sees("has not stored the record yet");
    await scene.look("send-waiting");
    await scene.page.keyboard.press("Escape");
    await scene.sees("the record is not stored");
    await scene.sees(/does not answer. What you see is from/);
    await scene.look("broker-away");
    await scene.broker({ port: server.port });
    await scene.loses("does not answer.");
    await scene.press("Send…");
    await scene.dialog.getByLabel("Value", { exact: true }).fill("in time");
    await scene.press("Send");
    await scene.sees("at offset 0");
    assert.equal((await client.admin().listOffsets("notes", "latest"))[0]?.offset, 1);
  },

  async "the send form keeps a copy's headers, and writes the chosen Protobuf message"(scene) {
    const client = await scene.start();
    await scene.open("");
    await scene.page.getByRole("button", { name: "Or send demo records" }).dblclick();
    await scene.sees(/^240 records in/);
    await client.admin().createTopic("events", { partitions: 1 });
    const value = protobuf(
      'syntax = "proto3"; message Opened { string a = 1; } message Closed { int32 b = 1; }',
    );
    const headers = [
      { key: "bytes", value: Uint8Array.of(0, 255) },
      { key: "none", value: null },
      { key: "a:b", value: "c" },
    ];
    await client.topic("events", { value, register: true }).send({ value: { a: "x" }, headers });
    await scene.open("topics/events/0/0");
    await scene.press("Send a copy…");
    await scene.dialog.getByLabel("Key", { exact: true }).fill("typed");
    await scene.dialog.getByLabel("Value", { exact: true }).fill('{"b":5}');
    await scene.dialog.getByLabel("Protobuf message").fill("Closed");
    const field = scene.dialog.getByLabel("Headers");
    await field.fill(`${await field.inputValue()}\nnew: one`);
    await scene.look("send");
    await scene.press("Send");
    await scene.follow("Show it");
    await scene.sees('"b": 5');
    await scene.press("Send a copy…");
    await scene.dialog.getByLabel("Value", { exact: true }).fill('{"b":6}');
    await scene.press("Send");
    await scene.dialog.waitFor({ state: "detached" });
    await scene.open("topics/events/0/2");
    await scene.sees('"b": 6');
    await using consumer = client.consumer({ topics: "events", from: "earliest" });
    const all = [];
    for await (const record of consumer.records({ until: "end" })) {
      all.push(record.copy());
    }
    assert.deepEqual([all[1]?.keyText(), all[1]?.headers.slice(0, -1)], ["typed", all[0]?.headers]);
  },
};

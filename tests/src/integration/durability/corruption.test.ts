// A bit flips on the disk of a running broker. No way to read may return the changed record.

import { loadMirrors } from "@millrace/broker";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { loadModules } from "../../harnesses/sim/everything/load-modules.js";
import { KafkaClient } from "../../harnesses/sim/everything/users/kafka-client.js";
import { Site } from "../../harnesses/sim/site.js";
import { clientOf } from "../backups/shop.js";
import { World } from "../backups/world.js";

// Virtual time does not wait for an import.
await Promise.all([loadMirrors(), loadModules()]);

const SEGMENT = "/data/orders-0/00000000000000000000.log";
const [SOUND, FLIPPED] = ["amount-100", "amount-900"];

const get = async ({ simulation }, path) =>
  String((await simulation.node("curl").request(`http://prod-1:9092/v1/topics/${path}`)).body);

/** Each reader returns all that it has seen. */
const readers = {
  async "a consumer"(_, client) {
    const consumer = client.consumer({ topics: "orders", from: "earliest" });
    return (await consumer.poll({ timeoutMs: 5_000 })).map((record) => record.text());
  },
  async "Kafka's fetch, by a client that checks no CRC"({ simulation }) {
    const runtime = simulation.node("kafkajs").runtime();
    const { records } = await new KafkaClient(runtime, ["prod-1"]).fetch("orders", 0);
    return records.map(({ value }) => String(Buffer.from(value)));
  },
  "a page over HTTP": (world) => get(world, "orders?offset=-1"),
  async "a read by key"(_, client) {
    const { records } = await client.key("orders", "ada").read();
    return records.map((record) => record.text());
  },
  "a read by key over HTTP": (world) => get(world, "orders/keys/ada"),
  async "a queue's worker"({ simulation }, client) {
    const seen = [];
    const worker = client.consumer({ group: "pack", topics: "orders", mode: "queue" });
    worker
      .run((record) => void seen.push(record.text()))
      .catch((error) => seen.push(String(error)));
    await simulation.sleep(10_000);
    return seen;
  },
  "a list of jobs": (_, client) => client.queue(defineQueue("orders")).jobs({ state: "waiting" }),
  async "a mirror"({ prod, simulation }) {
    const standby = await Site.start(simulation, "standby");
    await standby.admin.mirrors.create("orders", { from: prod.address });
    await simulation.sleep(10_000);
    const copy = Buffer.from(standby.machines[0].disk.peek(SEGMENT)).toString("latin1");
    return [await standby.admin.mirrors.list(), copy];
  },
  async "a backup"({ prod, store }) {
    await prod.admin.backups.create().catch(() => undefined);
    return Buffer.concat([...store.objects.values()]).toString("latin1");
  },
};

function seenBy(reader, isFlipped) {
  let seen: string;
  return World.run(async (world) => {
    const { prod, simulation } = world;
    const [{ disk }] = prod.machines;
    const client = clientOf(prod);
    const config = { "key.index": "true", "retention.ms": "-1", "segment.bytes": 2_000 };
    await prod.admin.createTopic("orders", { partitions: 1, config });
    await prod.write("orders", [`ada="${SOUND}"`]);
    await prod.write("orders", ["bob=1".padEnd(1_500, "0"), "bob=2".padEnd(1_500, "0")]);
    // The restart empties the cache.
    prod.host.hosts[0].stop(1_000);
    await simulation.sleep(20_000);
    if (isFlipped) {
      disk.flipBit(SEGMENT, 8 * Buffer.from(disk.peek(SEGMENT)).indexOf("100") + 3);
      expect(Buffer.from(disk.peek(SEGMENT)).includes(FLIPPED)).toBe(true);
    }
    const result = await Promise.race([
      readers[reader](world, client).catch(String),
      simulation.sleep(30_000).then(() => "no answer"),
    ]);
    seen = JSON.stringify(result);
  }).then(() => seen);
}

/** This Kafka client drops a partition's error, and the backup has copied the sound bytes before. */
const UNTOLD = ["Kafka's fetch, by a client that checks no CRC", "a backup"];

it.each(Object.keys(readers))("%s never gets a flipped bit", async (reader) => {
  expect(await seenBy(reader, false)).toContain(SOUND);
  const seen = await seenBy(reader, true);
  expect(seen).not.toContain(FLIPPED);
  expect(seen.includes("the batch at byte 0 is damaged")).toBe(!UNTOLD.includes(reader));
});

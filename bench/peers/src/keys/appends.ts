// Conditional appends a second. Each caller has its own share of the keys and knows their versions, so
// no append conflicts. Every key has a record before the first round.

import { randomInt } from "node:crypto";
import { jetstream, jetstreamManager } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";
import { Medians } from "../medians.js";
import {
  eventTable,
  indexedBroker,
  rateOf,
  type Setting,
  scratchServer,
  TOPIC,
  VALUE,
} from "./setting.js";

const CALLERS = 64;
const KEYS_PER_CALLER = Math.ceil(100_000 / CALLERS);

interface Store {
  readonly name: string;
  append(key: number): Promise<void>;
  stop(): Promise<unknown>;
}

async function millraceStore(): Promise<Store> {
  const { client, stop } = await indexedBroker();
  const versions = new Map<number, string>();
  const append = async (key: number): Promise<void> => {
    const expect = versions.get(key) ?? "none";
    const { version } = await client.key(TOPIC, `k${key}`).append({ value: VALUE }, { expect });
    versions.set(key, version);
  };
  return { name: "Millrace", append, stop };
}

async function postgresStore(): Promise<Store> {
  const { pool, stop } = await eventTable(CALLERS);
  const versions = new Map<number, number>();
  const append = async (key: number): Promise<void> => {
    const version = (versions.get(key) ?? 0) + 1;
    await pool.query({
      name: "append",
      text: "insert into events values ($1, $2, $3)",
      values: [`k${key}`, version, VALUE],
    });
    versions.set(key, version);
  };
  return { name: "PostgreSQL", append, stop };
}

async function natsStore(): Promise<Store> {
  const server = await scratchServer("nats");
  const connection = await connect({ servers: server.address });
  await (await jetstreamManager(connection)).streams.add({ name: TOPIC, subjects: [`${TOPIC}.*`] });
  const stream = jetstream(connection);
  const versions = new Map<number, number>();
  const append = async (key: number): Promise<void> => {
    const expect = { lastSubjectSequence: versions.get(key) ?? 0 };
    versions.set(
      key,
      (await stream.publish(`${TOPIC}.k${key}`, VALUE, { expect, timeout: 60_000 })).seq,
    );
  };
  return { name: "NATS", append, stop: () => connection.close().then(() => server.stop()) };
}

export async function compareAppends({ hasPeers, rounds, seconds }: Setting): Promise<void> {
  const stores = [
    await millraceStore(),
    ...(hasPeers ? [await postgresStore(), await natsStore()] : []),
  ];
  for (const store of stores) {
    const fill = async (_: unknown, caller: number): Promise<void> => {
      for (let at = 0; at < KEYS_PER_CALLER; at++) {
        await store.append(at * CALLERS + caller);
      }
    };
    await Promise.all(Array.from({ length: CALLERS }, fill));
  }
  const medians = new Medians();
  for (let round = 0; round < rounds; round++) {
    let ownRate: number | undefined;
    for (const store of stores) {
      const rate = await rateOf(CALLERS, seconds, (caller) =>
        store.append(randomInt(KEYS_PER_CALLER) * CALLERS + caller),
      );
      ownRate ??= rate;
      medians.add(store.name, { "appends/s": rate, "Millrace ÷ this": ownRate / rate });
    }
  }
  medians.print({ json: false });
  await Promise.all(stores.map((store) => store.stop()));
}

// What comes and goes beside the steady load, again and again: each kind of visit takes things of the broker that it has to get back.

import assert from "node:assert/strict";
import { once, setMaxListeners } from "node:events";
import { createConnection } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import type { Millrace } from "millrace";
import { getText } from "./figures.js";
import { events, groupId, type Load } from "./load.js";

interface Visit {
  readonly url: URL;
  /** Of a client that stays. */
  readonly client: Millrace;
  /** Opens a client that the visit closes. */
  readonly connect: () => Promise<Millrace>;
  readonly load: Pick<Load, "addMember">;
  /** From 0 on, for each kind of visit. */
  readonly number: number;
}

export interface Visitor {
  /** Between two visits. */
  readonly restMs: number;
  visit(visit: Visit): Promise<void>;
}

const orders = "orders";
/** Ids that visits take in turn, since a broker remembers them for days. */
const IDS = 4;
const VISIT_MS_MAX = 180_000;
const MEMBER_STAYS_MS = 5_000;

const visitors: Readonly<Record<string, Visitor>> = {
  "clients that come and go": {
    restMs: 500,
    async visit({ connect, number }) {
      await using client = await connect();
      await client.producer().send({ topic: orders, value: `order ${number}` });
      for await (const _ of client.consumer({ topics: orders, from: { last: 1 } })) {
        break;
      }
    },
  },
  "connections that break off": {
    restMs: 500,
    async visit({ url }) {
      const socket = createConnection(Number(url.port), url.hostname);
      await once(socket, "connect");
      socket.write("GET / HTTP/1.1\r\nUpgrade: websocket\r\n");
      socket.destroy();
    },
  },
  "topics created and deleted": {
    restMs: 1_000,
    async visit({ client, number }) {
      const admin = client.admin();
      const topic = `passing-${number}`;
      await admin.createTopic(topic, { partitions: 3 });
      await client.transaction((transaction) => {
        for (const partition of [0, 1, 2]) {
          transaction.send({ topic, partition, value: "soon gone" });
        }
      });
      await admin.deleteTopic(topic);
    },
  },
  "members of the group": {
    restMs: 20_000,
    visit: ({ load }) => load.addMember(MEMBER_STAYS_MS),
  },
  "kafkajs in transactions and groups": {
    restMs: 2_000,
    async visit({ client, number, url }) {
      const kafka = new Kafka({ brokers: [url.host], logLevel: logLevel.NOTHING });
      const group = `kafkajs-${number % IDS}`;
      const producer = kafka.producer({
        transactionalId: group,
        idempotent: true,
        maxInFlightRequests: 1,
        createPartitioner: Partitioners.DefaultPartitioner,
      });
      const consumer = kafka.consumer({ groupId: group });
      await Promise.all([producer.connect(), consumer.connect()]);
      const transaction = await producer.transaction();
      await transaction.send({ topic: orders, messages: [{ value: `order ${number}` }] });
      await (number % 2 === 0 ? transaction.commit() : transaction.abort());
      await consumer.subscribe({ topics: [orders], fromBeginning: true });
      await new Promise<void>((resolve, reject) => {
        consumer.run({ eachMessage: async () => resolve() }).catch(reject);
      });
      await Promise.all([producer.disconnect(), consumer.disconnect()]);
      await client.admin().deleteGroup(group);
    },
  },
  "looks at the dashboard": {
    restMs: 1_000,
    async visit({ client, url }) {
      for (const path of ["/", "/health", "/metrics?detail=partitions"]) {
        await getText(url.href, path);
      }
      const admin = client.admin();
      await Promise.all([
        admin.describeStats(),
        admin.describeCluster(),
        admin.describeTopic(events.name),
        admin.describeGroup(groupId),
        admin.groupLag(groupId),
      ]);
    },
  },
};

export interface VisitTally {
  done: number;
  failed: number;
  /** Why the last one failed. */
  failure: string;
}

export class Visitors {
  readonly tallies: ReadonlyMap<string, VisitTally>;
  readonly #target: Omit<Visit, "number">;
  readonly #visitors: Readonly<Record<string, Visitor>>;
  readonly #stop = new AbortController();
  readonly #running = new Map<string, Promise<void>>();
  #pause: Promise<unknown> | undefined;
  #work: Promise<unknown> = Promise.resolve();

  constructor(target: Omit<Visit, "number">, more: Readonly<Record<string, Visitor>>) {
    this.#target = target;
    this.#visitors = { ...visitors, ...more };
    this.tallies = new Map(
      Object.keys(this.#visitors).map((name) => [name, { done: 0, failed: 0, failure: "" }]),
    );
  }

  async prepare(): Promise<void> {
    const config = { "segment.bytes": 65_536, "retention.bytes": 65_536 };
    await this.#target.client.admin().createTopic(orders, { config });
  }

  /** Makes one visit of each kind, all at once. */
  async visitOnce(number: number): Promise<void> {
    await Promise.all([...this.tallies].map(([name, tally]) => this.#visit(name, tally, number)));
  }

  /** Repeats each kind of visit until `stop`. */
  async start(): Promise<void> {
    await this.prepare();
    setMaxListeners(this.tallies.size, this.#stop.signal);
    this.#work = Promise.all([...this.tallies].map(([name, tally]) => this.#repeat(name, tally)));
  }

  /** Lets the running visits end, and begins no other until the action is over. */
  async pauseFor<Result>(action: () => Promise<Result>): Promise<Result> {
    const result = Promise.all(this.#running.values()).then(action);
    this.#pause = Promise.allSettled([result]);
    try {
      return await result;
    } finally {
      this.#pause = undefined;
    }
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#work;
  }

  async #repeat(name: string, tally: VisitTally): Promise<void> {
    const { restMs } = this.#visitors[name] as Visitor;
    const { signal } = this.#stop;
    const rest = (): Promise<void> => sleep(restMs, undefined, { signal }).catch(() => {});
    for (let number = 0; !signal.aborted;) {
      if (this.#pause !== undefined) {
        await this.#pause.then(rest);
        continue;
      }
      const visit = this.#visit(name, tally, number++);
      this.#running.set(name, visit);
      await visit;
      await rest();
    }
  }

  async #visit(name: string, tally: VisitTally, number: number): Promise<void> {
    const over = new AbortController();
    try {
      await Promise.race([
        (this.#visitors[name] as Visitor).visit({ ...this.#target, number }),
        sleep(VISIT_MS_MAX, undefined, { signal: over.signal }).then(() =>
          assert.fail("the visit hangs"),
        ),
      ]).finally(() => over.abort());
      tally.done++;
    } catch (error) {
      tally.failed++;
      tally.failure = String(error);
      console.error(`${name}, visit ${number}: ${tally.failure}`);
    }
  }
}

// What comes and goes beside the steady load, again and again: each kind of visit takes things of the broker that it has to get back.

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
/** A broker keeps about 300 bytes of an idempotent producer for a day, which no setting shortens. */
const IDEMPOTENT_EVERY = 5;
const MEMBER_STAYS_MS = 5_000;

const visitors: Readonly<Record<string, Visitor>> = {
  "clients that come and go": {
    restMs: 500,
    async visit({ connect, number }) {
      await using client = await connect();
      const idempotent = number % IDEMPOTENT_EVERY === 0;
      await client.producer({ idempotent }).send({ topic: orders, value: `order ${number}` });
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

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#work;
  }

  async #repeat(name: string, tally: VisitTally): Promise<void> {
    const { restMs } = this.#visitors[name] as Visitor;
    const { signal } = this.#stop;
    for (let number = 0; !signal.aborted; number++) {
      await this.#visit(name, tally, number);
      await sleep(restMs, undefined, { signal }).catch(() => {});
    }
  }

  async #visit(name: string, tally: VisitTally, number: number): Promise<void> {
    try {
      await (this.#visitors[name] as Visitor).visit({ ...this.#target, number });
      tally.done++;
    } catch (error) {
      tally.failed++;
      tally.failure = String(error);
      console.error(`${name}, visit ${number}: ${tally.failure}`);
    }
  }
}

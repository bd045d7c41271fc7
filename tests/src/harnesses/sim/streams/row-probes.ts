// Checks that an event sees every row that was acknowledged before the event was sent. Each probe
// stores a new version of a row in two tables, and then sends an event with that version.

import type { Simulation } from "@millrace/simulation";
import type { Streams } from "@millrace/streams";
import type { Millrace, TopicSettings } from "millrace";

const TABLES = ["rows", "moved-rows"];
const JOINS = ["direct", "behind keyBy", "repartitioned"] as const;
const KEYS = 5;
const PAUSE_MS = 600;

interface Sighting {
  readonly join: string;
  readonly sent: number;
  readonly seen: number;
}

export function describeProbes(app: Streams): Streams {
  const events = app.stream<number>("probes");
  const rows = app.table<number>("rows");
  const moved = app.table<number>("moved-rows", { repartition: true });
  const rekeyed = events.keyBy("probes-by-key", ({ key }) => key as string);
  for (const join of JOINS) {
    (join === "behind keyBy" ? rekeyed : events)
      .join(
        join === "repartitioned" ? moved : rows,
        ({ value: sent }, seen = 0): Sighting => ({ join, sent, seen }),
      )
      .to("sightings");
  }
  return app;
}

export class RowProbes {
  readonly #simulation: Simulation;
  readonly #client: Millrace;
  readonly #sightings: Sighting[] = [];
  #sent = 0;

  constructor(simulation: Simulation, client: Millrace) {
    this.#simulation = simulation;
    this.#client = client;
  }

  get seenCount(): number {
    return this.#sightings.length;
  }

  get expectedCount(): number {
    return JOINS.length * this.#sent;
  }

  get problem(): string | undefined {
    const stale = this.#sightings.find(({ seen, sent }) => seen < sent);
    if (stale !== undefined) {
      return `an event has missed a row that was acknowledged before it: ${JSON.stringify(stale)}`;
    }
    const { expectedCount, seenCount } = this;
    return seenCount === expectedCount ? undefined : `${seenCount} of ${expectedCount} joins`;
  }

  async createTopics(settings: TopicSettings): Promise<void> {
    for (const topic of [...TABLES, "probes", "sightings"]) {
      await this.#client.admin().createTopic(topic, settings);
    }
  }

  /** Collects the results until the client closes. */
  async collect(): Promise<void> {
    for await (const record of this.#client.consumer({ topics: "sightings", from: "earliest" })) {
      this.#sightings.push(record.json() as Sighting);
    }
  }

  async send(forMs: number): Promise<void> {
    const simulation = this.#simulation;
    const producer = this.#client.producer({ deliveryTimeoutMs: 600_000 });
    for (const untilMs = simulation.nowMs + forMs; simulation.nowMs < untilMs;) {
      const record = { key: `key-${simulation.random.below(KEYS)}`, value: `${++this.#sent}` };
      await producer.send(TABLES.map((topic) => ({ ...record, topic })));
      await producer.send({ ...record, topic: "probes" });
      await simulation.sleep(simulation.random.float() * PAUSE_MS);
    }
  }
}

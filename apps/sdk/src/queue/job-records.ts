// Turns a job's data into its record, so that every attempt of the job sees the same data.

import type { ProducerRecord } from "@millrace/client-producer";
import { type ClientRuntime, createTextEncoder } from "@millrace/runtime";
import { innerOfNullable, type Serde, toSerde } from "../typed/serde.js";
import { Topic } from "../typed/topic.js";
import type { TypedProducerRecord } from "../typed/typed-record.js";
import { findInventions, type Inventions } from "./invented-values.js";
import type { QueueDefinition } from "./queue-definition.js";

export type JobKey = string | Uint8Array | null;

interface RecordServices {
  readonly cluster: { readonly runtime: Pick<ClientRuntime, "clock"> };
  warnOnce(message: string): void;
}

const encoder = createTextEncoder();

export class JobRecords<In, Out> {
  readonly #topic: Topic<JobKey, Uint8Array | null, In, Out>;
  readonly #services: RecordServices;
  /** Undefined if the data has no schema that could invent a value. */
  readonly #serde: Serde<In, Out> | undefined;

  constructor(
    topic: Topic<JobKey, Uint8Array | null, In, Out>,
    { data }: QueueDefinition<In, Out>,
    services: RecordServices,
  ) {
    const inner = innerOfNullable(data) ?? data;
    const mayHaveSchema =
      "~standard" in inner || ("encoding" in inner && inner.encoding === "cbor");
    this.#topic = topic;
    this.#services = services;
    this.#serde = mayHaveSchema ? toSerde(data) : undefined;
  }

  /** @throws MillraceError `INVALID_RECORD` */
  job(job: TypedProducerRecord<JobKey, In>): ProducerRecord {
    const record = Topic.recordToSend(this.#topic, job);
    const inventions = this.#inventionsOf(job.value, record);
    if (inventions === undefined) {
      return record;
    }
    try {
      const value = inventions.fill((data) =>
        this.#parse(this.#topic.record({ value: data as In })),
      ) as In;
      const filled = this.#topic.record({ ...job, value });
      this.#warnOf(this.#inventionsOf(value, filled), "pass it to add");
      return filled;
    } catch {
      // The schema does not take its own output as input.
      this.#warnOf(inventions, "pass it to add");
      return record;
    }
  }

  /** All runs of a schedule share one record, so a stored value would be the same in each of them. */
  scheduled(value: In): ProducerRecord {
    const record = this.#topic.record({ value });
    this.#warnOf(this.#inventionsOf(value, record), "derive it from the job's id or offset");
    return record;
  }

  #inventionsOf(data: In, record: ProducerRecord): Inventions | undefined {
    const { clock } = this.#services.cluster.runtime;
    return this.#serde && findInventions(data, () => this.#parse(record), clock.nowMs());
  }

  #parse({ value }: ProducerRecord): Out | undefined {
    const bytes = typeof value === "string" ? encoder.encode(value) : (value as Uint8Array | null);
    return this.#serde?.deserialize(bytes);
  }

  #warnOf(inventions: Inventions | undefined, remedy: string): void {
    // Indexes are left out, so that the number of different warnings has a bound.
    const name = inventions?.names[0]?.replace(/\b\d+\b/g, "*");
    if (name !== undefined) {
      this.#services.warnOnce(
        `the schema makes up a new value for ${name} at each parse, and it cannot be stored with the job, so each attempt sees another one; ${remedy} instead`,
      );
    }
  }
}

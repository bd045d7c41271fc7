// Finds the ids of a topic's schemas, adds them to records, and holds back sends until then.

import {
  abortedError,
  onAbort,
  oneOf,
  optional,
  refusal,
  trueOrFalse,
} from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import type { IdPlace, SchemaRegistry, SchemaVersion } from "@millrace/client-schemas";
import { findVersion, SchemaLease, SchemaStamp } from "@millrace/client-schemas";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import { contextsOf } from "@millrace/runtime";
import type { PendingWork } from "../pending-work.js";
import type { PartSchema, TopicPart } from "./registered-serde.js";

/** The options that decide how written records refer to their schemas. */
export interface RegistryOptions {
  /**
   * Registers the schemas of validators, `avro()` and `protobuf()` under `TOPIC-key` and
   * `TOPIC-value` before the first send. Default false: a validator does not use the registry, and
   * an Avro or Protobuf schema must be registered already.
   */
  readonly register?: boolean | undefined;
  /** Where records carry the schema's id. Default: `"header"` for JSON, else `"prefix"`. */
  readonly idIn?: IdPlace | undefined;
}

export const registryOptions = {
  register: optional(trueOrFalse),
  idIn: optional(oneOf("header", "prefix")),
};

/**
 * Returns the schemas of a topic's key and value.
 * @throws MillraceError `INVALID_CONFIG_VALUE` if an option would have no effect
 */
export function schemasOf(
  parts: readonly Pick<TopicPart<never, unknown>, "schema">[],
  { register, idIn }: RegistryOptions,
): PartSchema[] {
  const schemas = parts.flatMap(({ schema }) => schema ?? []);
  if (schemas.length === 0 && (register === true || idIn !== undefined)) {
    throw refusal(
      `${register ? "register" : "idIn"}: the topic has no schema; use avro(), protobuf(), or a validator with register: true`,
    );
  }
  return schemas;
}

export interface SchemaIdsOptions {
  readonly topic: string;
  readonly schemas: readonly PartSchema[];
  readonly register: boolean;
  readonly idIn: IdPlace | undefined;
  readonly registry: SchemaRegistry;
  /** The client's look-ups, for which its `close` waits. */
  readonly lookUps: PendingWork;
  readonly runtime: Pick<ClientRuntime, "contexts">;
}

interface Waiter {
  start(): void;
  fail(error: unknown): void;
}

export class SchemaIds {
  readonly #options: SchemaIdsOptions;
  #stamps: readonly SchemaStamp[] | undefined;
  /** Undefined before the first look-up, and for a topic without schemas. */
  #lease: SchemaLease | undefined;
  #lookUp: Promise<void> | undefined;
  /** In the order of the calls. */
  readonly #waiters = new Set<Waiter>();

  constructor(options: SchemaIdsOptions) {
    this.#options = options;
    this.#stamps = options.schemas.length === 0 ? [] : undefined;
  }

  get lookUps(): PendingWork {
    return this.#options.lookUps;
  }

  /** Whether a key's bytes begin with the id of its schema. */
  get prefixesKeys(): boolean {
    const { idIn, schemas } = this.#options;
    return schemas.some(
      ({ defaultPlace, part }) => part === "key" && (idIn ?? defaultPlace) === "prefix",
    );
  }

  /** False while sends may be waiting for the registry. */
  get areKnown(): boolean {
    return this.#stamps !== undefined && this.#waiters.size === 0;
  }

  /** Adds the ids to a record that `serialize` made, and returns it. */
  stamp(record: ProducerRecord): ProducerRecord {
    if (this.#stamps === undefined) {
      throw new MillraceError(
        "INVALID_ARGUMENT",
        `${this.#options.topic}: record() needs the schema's id; await topic.ready() first`,
        { details: { definite: true } },
      );
    }
    if (this.#lease !== undefined && this.#lease.state !== "valid") {
      void this.#startLookUp();
    }
    for (const stamp of this.#stamps) {
      stamp.apply(record);
    }
    return record;
  }

  /**
   * Calls `work` as soon as the ids are known and leased, in the order of the calls. A failed
   * look-up rejects all calls that wait for it, and the next call starts another.
   */
  whenKnown<T>(work: () => Promise<T>, signal?: AbortSignalLike): Promise<T> {
    if (this.areKnown && this.#lease?.state !== "ended") {
      return work();
    }
    if (signal?.aborted === true) {
      return Promise.reject(this.#unsent(abortedError(signal)));
    }
    const inContext = contextsOf(this.#options.runtime).capture();
    return new Promise((resolve, reject) => {
      const waiter: Waiter = {
        start() {
          stopListening();
          resolve(inContext(async () => work()));
        },
        fail: (error) => {
          stopListening();
          this.#waiters.delete(waiter);
          reject(this.#unsent(error));
        },
      };
      const stopListening = onAbort(signal, () => signal && waiter.fail(abortedError(signal)));
      this.#waiters.add(waiter);
      const lookUp = this.#startLookUp();
      if (this.#waiters.size === 1) {
        this.#options.lookUps.add(lookUp);
      }
    });
  }

  #startLookUp(): Promise<void> {
    this.#lookUp ??= this.#lookUpAndStart();
    return this.#lookUp;
  }

  /** Finds or registers the schemas. */
  async #findIds(): Promise<void> {
    const { idIn, register, registry, schemas, topic } = this.#options;
    const stamps: SchemaStamp[] = [];
    const versions: SchemaVersion[] = [];
    for (const { defaultPlace, indexes, part, source } of schemas) {
      const version = await findVersion(
        registry,
        { subject: `${topic}-${part}`, source },
        register,
      );
      versions.push(version);
      stamps.push(new SchemaStamp(version, { part, place: idIn ?? defaultPlace, indexes }));
    }
    const lease = new SchemaLease(registry, versions);
    const deleted = await lease.renew();
    if (deleted !== undefined) {
      const { subject } = deleted;
      const message = `the schema of ${subject} was deleted during its look-up; send again`;
      throw new MillraceError("RESOURCE_NOT_FOUND", message, { details: { subject } });
    }
    this.#lease = lease;
    this.#stamps = stamps;
  }

  async #lookUpAndStart(): Promise<void> {
    try {
      if (this.#lease === undefined || (await this.#lease.renew()) !== undefined) {
        this.#lease = undefined;
        this.#stamps = undefined;
        await this.#findIds();
      }
      // The waiters start in one turn, so no later send can overtake them.
      for (const waiter of this.#waiters) {
        waiter.start();
      }
    } catch (error) {
      for (const waiter of this.#waiters) {
        waiter.fail(error);
      }
    } finally {
      this.#waiters.clear();
      this.#lookUp = undefined;
    }
  }

  /** Marks an error as definite, because no record has left. */
  #unsent(error: unknown): unknown {
    if (!isMillraceError(error)) {
      return error;
    }
    const { topic } = this.#options;
    return new MillraceError(error.code, `${topic}: ${error.reason}`, {
      cause: error,
      retriable: error.retriable,
      fatal: false,
      details: { ...error.details, topic, definite: true },
    });
  }
}

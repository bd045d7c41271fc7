// Fetches and registers schemas for the tasks of a process, one request at a time. A task that
// needs a schema waits, and asks again when it is woken.

import type { SchemaRegistry, SchemaVersion } from "@millrace/client-schemas";
import { findVersion, SchemaLease, SchemaStamp } from "@millrace/client-schemas";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import type { SchemaNeeded } from "millrace/internal";
import type { OutputSchemas, TaskRegistry } from "../topology/topic-serde.js";
import { persist } from "./persist.js";

const LEASE_CHECK_MS = 250;

export interface RegistryLookupsOptions {
  readonly registry: SchemaRegistry;
  readonly runtime: ClientRuntime;
  readonly signal: AbortSignalLike;
  /** Runs after a request, so that the waiting tasks continue. */
  onDone(): void;
  /** Reports a failure that is no record's fault, such as an incompatible schema. */
  onError(error: unknown): void;
}

export class RegistryLookups implements TaskRegistry {
  readonly #options: RegistryLookupsOptions;
  /** By subject and by the schema's text. */
  readonly #versions = new Map<string, Map<string, SchemaVersion>>();
  #isBusy = false;

  constructor(options: RegistryLookupsOptions) {
    this.#options = options;
  }

  load(needed: SchemaNeeded): void {
    this.#request("fetching a schema", () => needed.load(this.#options.registry));
  }

  stampsOf({ idIn, register = false, schemas, topic }: OutputSchemas): SchemaStamp[] | undefined {
    const stamps: SchemaStamp[] = [];
    for (const { defaultPlace, indexes, part, source } of schemas) {
      const subject = `${topic}-${part}`;
      const known = this.#versions.get(subject) ?? new Map<string, SchemaVersion>();
      const version = known.get(source.schema);
      if (version === undefined) {
        this.#request(`looking up the schema of ${subject}`, async () => {
          const found = await findVersion(this.#options.registry, { subject, source }, register);
          this.#versions.set(subject, known.set(source.schema, found));
          this.#watch(found).catch(this.#options.onError);
        });
        return undefined;
      }
      stamps.push(new SchemaStamp(version, { part, place: idIn ?? defaultPlace, indexes }));
    }
    return stamps;
  }

  /** Rejects when the version is deleted permanently, because the tasks keep writing its id. */
  async #watch(version: SchemaVersion): Promise<void> {
    const { registry, runtime, signal } = this.#options;
    const lease = new SchemaLease(registry, [version]);
    while (!signal.aborted) {
      if (lease.state !== "valid" && (await lease.renew()) !== undefined) {
        const { subject } = version;
        const message = `the output schema of ${subject} was deleted permanently; start the application again`;
        throw new MillraceError("RESOURCE_NOT_FOUND", message, { details: { subject } });
      }
      await runtime.clock.sleep(LEASE_CHECK_MS, signal).catch(() => undefined);
    }
  }

  #request(operation: string, attempt: () => Promise<void>): void {
    const { onDone, onError, runtime, signal } = this.#options;
    if (!this.#isBusy) {
      this.#isBusy = true;
      persist(runtime, { operation, signal }, attempt).then(() => {
        this.#isBusy = false;
        onDone();
      }, onError);
    }
  }
}

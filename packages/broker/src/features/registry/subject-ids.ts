// Tells the partitions of this broker whether a subject has a schema id. A soft-deleted version
// counts, because readers can still fetch its schema.

import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { RegistryError } from "@millrace/schema-registry";
import type { SubjectLookup } from "../../partitions/appending/schema-check.js";
import type { SchemaId } from "../../partitions/appending/schema-ids.js";
import { setNewest } from "../../util/set-newest.js";
import { within } from "../../util/within.js";
import type { RegistryHost } from "./registry-host.js";

/** An id that was deleted permanently passes for this long. */
const FRESH_MS = 2_000;
/** A known id stays valid while the registry takes longer, so its failover stops no producer. */
const REFRESH_TIMEOUT_MS = 200;
const KNOWN_MAX = 10_000;

const parameterOf = (id: SchemaId): [string, string] =>
  typeof id === "number"
    ? ["id", String(id)]
    : ["guid", id.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")];

export class SubjectIds implements SubjectLookup {
  readonly #registry: RegistryHost;
  readonly #clock: Clock;
  /** The time until which each pair of id and subject needs no look-up. */
  readonly #freshUntilMs = new Map<string, number>();
  readonly #lookUps = new Map<string, Promise<boolean>>();

  constructor(registry: RegistryHost, clock: Clock) {
    this.#registry = registry;
    this.#clock = clock;
  }

  async has(subject: string, id: SchemaId): Promise<boolean> {
    const key = `${id} ${subject}`;
    const freshUntilMs = this.#freshUntilMs.get(key);
    if (freshUntilMs !== undefined && this.#clock.monotonicMs() < freshUntilMs) {
      return true;
    }
    const lookUp =
      this.#lookUps.get(key) ??
      this.#lookUp(key, subject, id).finally(() => this.#lookUps.delete(key));
    this.#lookUps.set(key, lookUp);
    if (freshUntilMs === undefined) {
      return await lookUp;
    }
    return await within(this.#clock, REFRESH_TIMEOUT_MS, lookUp).catch(() => this.#keep(key));
  }

  #keep(key: string): true {
    const value = this.#clock.monotonicMs() + FRESH_MS;
    setNewest(this.#freshUntilMs, { key, value, max: KNOWN_MAX });
    return true;
  }

  async #lookUp(key: string, subject: string, id: SchemaId): Promise<boolean> {
    if ((await this.#subjectsOf(id)).includes(subject)) {
      return this.#keep(key);
    }
    this.#freshUntilMs.delete(key);
    return false;
  }

  async #subjectsOf(id: SchemaId): Promise<readonly string[]> {
    const parameters = new Map([parameterOf(id), ["deleted", "true"]]);
    const request = { operation: "listSchemaSubjects", subject: "", parameters, body: "" } as const;
    try {
      return JSON.parse(await this.#registry.executeAsNode(request));
    } catch (error) {
      if (error instanceof RegistryError && error.status === 404) {
        return [];
      }
      if (!isMillraceError(error)) {
        throw error;
      }
      // Every client repeats a batch after this error, which says that nothing was stored.
      const reason = `the schema registry cannot confirm the schema id ${id}: ${reasonOf(error)}`;
      throw new MillraceError("LEADER_NOT_AVAILABLE", reason);
    }
  }
}

// A writer's right to use schema ids for a short time. A permanent deletion waits for the leases
// of its subject, so a writer that sends only under a lease stores no deleted id afterwards.

import { isMillraceError, reasonOf } from "@millrace/protocol";
import type { SchemaVersion } from "./schema.js";
import { internalsOf, isNotFound, type SchemaRegistry } from "./schema-registry.js";

const LEASE_MS = 2_000;
/** A busy writer renews its lease this long before the end, so that its sends never wait. */
const RENEWAL_AHEAD_MS = 500;
const RENEWAL_TIMEOUT_MS = 2_000;
/** A registry that does not answer must not stop writers, so they go on for this time. */
const UNCONFIRMED_MS = 30_000;

export class SchemaLease {
  readonly #registry: ReturnType<typeof internalsOf>;
  readonly #versions: readonly SchemaVersion[];
  #endMs = Number.NEGATIVE_INFINITY;
  #renewal: Promise<SchemaVersion | undefined> | undefined;

  /** The lease begins with the first `renew`. */
  constructor(registry: SchemaRegistry, versions: readonly SchemaVersion[]) {
    this.#registry = internalsOf(registry);
    this.#versions = versions;
  }

  get state(): "valid" | "due" | "ended" {
    const leftMs = this.#endMs - this.#registry.runtime.clock.monotonicMs();
    if (leftMs > RENEWAL_AHEAD_MS) {
      return "valid";
    }
    return leftMs > 0 ? "due" : "ended";
  }

  /** Returns a version that has been deleted permanently, if there is one. Never rejects. */
  renew(): Promise<SchemaVersion | undefined> {
    this.#renewal ??= this.#ask().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  async #ask(): Promise<SchemaVersion | undefined> {
    const { clock, logger } = this.#registry.runtime;
    // The broker starts its count later than this, so the lease ends here first.
    const askedMs = clock.monotonicMs();
    try {
      const answers = await Promise.all(this.#versions.map((version) => this.#exists(version)));
      const deleted = this.#versions[answers.indexOf(false)];
      this.#endMs = deleted === undefined ? askedMs + LEASE_MS : Number.NEGATIVE_INFINITY;
      return deleted;
    } catch (error) {
      if (!isMillraceError(error) || error.code !== "CLOSED") {
        const subjects = this.#versions.map(({ subject }) => subject);
        const message = "the registry did not confirm the schema ids; records keep using them";
        logger.warn({ subjects, error: reasonOf(error) }, message);
      }
      this.#endMs = clock.monotonicMs() + UNCONFIRMED_MS;
      return undefined;
    }
  }

  async #exists({ id, subject, version }: SchemaVersion): Promise<boolean> {
    const query = `deleted=true&leaseMs=${LEASE_MS}`;
    const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}?${query}`;
    try {
      const stored = await this.#registry.get<SchemaVersion>(path, {
        timeoutMs: RENEWAL_TIMEOUT_MS,
      });
      return stored.id === id;
    } catch (error) {
      if (isNotFound(error)) {
        return false;
      }
      throw error;
    }
  }
}

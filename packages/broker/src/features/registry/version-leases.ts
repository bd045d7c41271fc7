// A producer writes a schema's id without asking the registry while it holds a lease. The response
// to a permanent deletion waits for the subject's leases, so no later record gets the deleted id.

import type { Clock } from "@millrace/runtime";
import type { RegistryRequest, RegistryResponse } from "@millrace/schema-registry";

const LEASE_MS_MAX = 5_000;

/** The leases that this broker has granted, and those that a former leader may have. */
export class VersionLeases {
  readonly #clock: Clock;
  /** The end of each subject's last lease, in the order of the requests. */
  readonly #endsMs = new Map<string, number>();
  /** A former leader's leases are unknown, so any subject may have one until then. */
  #inheritedEndMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call it when this broker succeeds another leader, or its own former process. */
  takeOver(): void {
    this.#inheritedEndMs = this.#clock.monotonicMs() + LEASE_MS_MAX;
  }

  async around(
    { operation, parameters, subject }: RegistryRequest,
    execute: () => Promise<RegistryResponse>,
  ): Promise<RegistryResponse> {
    const leaseMs = operation === "getVersion" ? Number(parameters.get("leaseMs")) : 0;
    if (leaseMs > 0) {
      // The lease is noted before the read, so a deletion that the read misses will see it.
      this.#grant(subject, Math.min(leaseMs, LEASE_MS_MAX));
    }
    const response = await execute();
    const isPermanent = parameters.get("permanent")?.toLowerCase() === "true";
    if (isPermanent && operation.startsWith("delete") && response.errorCode === 0) {
      const endMs = Math.max(this.#inheritedEndMs, this.#endsMs.get(subject) ?? -Infinity);
      const leftMs = endMs - this.#clock.monotonicMs();
      if (leftMs > 0) {
        await this.#clock.sleep(leftMs);
      }
    }
    return response;
  }

  #grant(subject: string, leaseMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const endMs = Math.max(nowMs + leaseMs, this.#endsMs.get(subject) ?? nowMs);
    this.#endsMs.delete(subject);
    this.#endsMs.set(subject, endMs);
    for (const [oldest, oldestEndMs] of this.#endsMs) {
      if (oldestEndMs > nowMs) {
        break;
      }
      this.#endsMs.delete(oldest);
    }
  }
}

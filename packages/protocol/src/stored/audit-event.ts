// The audit log: each record of the topic `__audit` has one event as its JSON value.

import type { WireErrorName } from "../errors.js";

/** Only brokers write to it. They make it with the first event. */
export const AUDIT_TOPIC = "__audit";

/** One requested change, with its user, resources, time and outcome. */
export interface AuditEvent {
  /** ISO 8601, by the clock of the broker that was asked. */
  readonly time: string;
  /** The user; "ANONYMOUS": it had not logged in. */
  readonly principal: string;
  /** The id of the token that acted for the user; null: none did. */
  readonly token: string | null;
  /** Where the connection came from, with its port. */
  readonly address: string;
  /** The broker that was asked. */
  readonly nodeId: number;
  /** The API's name, as the protocol has it; empty: `changes` counts the missing events. */
  readonly request: string;
  /** The requested changes, in words. */
  readonly changes: readonly string[];
  /**
   * "NONE": it took effect. A request whose changes had several outcomes has an event for each, as
   * has one with many changes.
   */
  readonly error: WireErrorName;
}

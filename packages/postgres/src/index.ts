/**
 * Millrace for PostgreSQL: records and jobs that commit with a transaction, and handlers whose writes happen once.
 * @packageDocumentation
 */

export type { OutboxTransaction } from "./database.js";
export { type Handled, type OnceOptions, once } from "./once.js";
export {
  type Outbox,
  type OutboxAddOptions,
  type OutboxBacklog,
  outbox,
  type ResendOptions,
} from "./outbox.js";
export type { PgClient, PgPool, PgResult } from "./pg-types.js";
export type { RelayOptions } from "./relay.js";
export { schemaSql } from "./schema.js";

// A request to the schema registry's REST API, for clients that have logged in on a connection.

import { integer, map, nullable, text } from "../schema.js";

/** Holds a schema of 1 MiB with its JSON escapes. */
const BODY_LENGTH_MAX = 3 * 1024 * 1024;

export const schemaRegistryRequest = map({
  /** GET, POST, PUT or DELETE. */
  method: text(),
  /** Percent-encoded, with its query. */
  path: text(),
  /** JSON. */
  body: nullable(text(BODY_LENGTH_MAX)),
});

export const schemaRegistryResponse = map({
  /** The HTTP status. */
  status: integer(100, 599),
  /** JSON, as the REST API sends it. */
  body: text(0x7fffffff),
});

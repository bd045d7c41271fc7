// The part of the schema registry that other features may import.

import type { JsonEncoding } from "./json-encoding.js";
import type { RegistryHost } from "./registry-host.js";

export type { JsonEncoder, JsonEncoding } from "./json-encoding.js";

/** A member is undefined on a broker without this feature. */
export interface RegistryShares {
  readonly registry?: RegistryHost;
  readonly jsonEncoding?: JsonEncoding;
}

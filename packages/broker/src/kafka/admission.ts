// Decides from its header whether a Kafka request is served. The protocol has no error for a
// request that is not: the connection is closed, and the log has the reason.

import { type ApiName, type RequestHeader, readRequestHeader } from "@millrace/kafka-protocol";
import { wireErrorOf } from "../util/wire-error.js";
import { servedApi } from "./dispatch.js";
import type { KafkaApis } from "./kafka-operations.js";
import { unservedReason } from "./unserved.js";

export interface Admitted {
  readonly name: ApiName;
  readonly header: RequestHeader;
}

export interface Refused {
  readonly reason: string;
  readonly api?: ApiName | undefined;
}

/** Returns the request's API and header, or the reason to close the connection. */
export function admit(
  served: KafkaApis,
  message: Uint8Array,
  mustAuthenticate: boolean,
): Admitted | Refused {
  let header: RequestHeader;
  try {
    header = readRequestHeader(message);
  } catch (error) {
    return {
      reason: `${wireErrorOf(error).message}: check that the client speaks Kafka's protocol`,
    };
  }
  const name = servedApi(served, header);
  if (name === undefined) {
    const api = served.nameOf(header.apiKey);
    return { reason: unservedReason(header, api), api };
  }
  if (mustAuthenticate && !served.needsNoLogin(name)) {
    const remedy = "give the client SASL, with the mechanism SCRAM-SHA-256";
    return { reason: `${name} before a login: ${remedy}`, api: name };
  }
  return { name, header };
}

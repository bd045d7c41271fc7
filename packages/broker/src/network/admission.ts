// Whether a request may be served, judged by its envelope: the caller, the API and version, and
// whether there is room. The one place where that is decided. The table of APIs defines who may
// call each.

import {
  type ApiDefinition,
  apiName,
  apis,
  type MillraceError,
  type RequestFrame,
  type WireErrorName,
} from "@millrace/protocol";
import { wireErrorOf } from "../util/wire-error.js";

export interface ConnectionState {
  readonly hasSaidHello: boolean;
  /** The standing "unauthenticated" means that the connection must still authenticate. */
  readonly standing: "unauthenticated" | "client" | "node";
  /** Why nothing at all is served on this connection. */
  readonly refusal?: MillraceError | undefined;
  /** The broker begins no more work for others. */
  readonly isStopping: boolean;
  /** There is room for the request among those that wait for a response. */
  readonly fits: boolean;
}

export interface Refusal {
  readonly error: WireErrorName;
  readonly message: string;
  /** The connection is closed. */
  readonly isFatal?: true;
}

/** Why the request is not served; undefined: it is. */
export function refusalOf(
  { apiKey, apiVersion }: Pick<RequestFrame, "apiKey" | "apiVersion">,
  caller: ConnectionState,
): Refusal | undefined {
  if (caller.refusal !== undefined) {
    return { ...wireErrorOf(caller.refusal), isFatal: true };
  }
  const api = apiName(apiKey);
  const definition = api === undefined ? undefined : apis[api];
  const isTooEarly = !caller.hasSaidHello && api !== "hello";
  if (isTooEarly || (caller.standing === "unauthenticated" && definition?.caller !== "anyone")) {
    return {
      error: "ILLEGAL_SASL_STATE",
      message: isTooEarly ? "the first request must be hello" : "authenticate first",
      isFatal: true,
    };
  }
  if (api === undefined || definition === undefined) {
    return { error: "UNSUPPORTED_VERSION", message: `there is no API ${apiKey}` };
  }
  if (!mayCall(caller.standing, definition)) {
    return {
      error: "CLUSTER_AUTHORIZATION_FAILED",
      message: `${api} is for the nodes of the cluster`,
    };
  }
  const { minVersion, maxVersion } = definition;
  if (apiVersion < minVersion || apiVersion > maxVersion) {
    return {
      error: "UNSUPPORTED_VERSION",
      message: `${api} has versions ${minVersion} to ${maxVersion}, not ${apiVersion}`,
    };
  }
  // A request in progress may still wait for new metadata.
  if (caller.isStopping && api !== "raft") {
    return { error: "BROKER_NOT_AVAILABLE", message: "the broker is stopping" };
  }
  return caller.fits
    ? undefined
    : {
        error: "BROKER_OVERLOADED",
        message: "the broker is at its limit of queued request bytes (queued.max.request.bytes)",
      };
}

/** Nodes may call what clients may. */
export function mayCall(
  standing: ConnectionState["standing"],
  { caller }: Pick<ApiDefinition<unknown, unknown>, "caller">,
): boolean {
  return (
    caller === "anyone" || standing === "node" || (caller === "client" && standing === "client")
  );
}

// Asks a native handler what a Kafka client wants to know. The request passes through the native schema, so what the native
// protocol refuses (a group id of 300 characters, a negative offset) is refused here as well.

import {
  type ApiName,
  encodeRequest,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import type { Call, Handler } from "../handlers/handler.js";

/** @throws MillraceError `INVALID_REQUEST`, and what the handler throws */
export async function ask<N extends ApiName>(
  { name, handler, request }: { name: N; handler: Handler<N>; request: RequestOf<N> },
  { broker, call }: { readonly broker: BrokerServices; readonly call: Call },
): Promise<ResponseOf<N>> {
  try {
    encodeRequest(name, 0, request);
  } catch (error) {
    throw isMillraceError(error) ? new MillraceError("INVALID_REQUEST", error.reason) : error;
  }
  return (await handler(broker, request, call)).body;
}

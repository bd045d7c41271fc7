// Passes a translated Kafka request to a native handler. The Kafka operation has been authorized,
// audited and throttled already. The native schema validates the request, so both protocols refuse
// the same values, such as a group id of 300 characters or a negative offset.

import {
  type ApiName,
  apis,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type Schema,
} from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import type { ConnectionCall, ConnectionOperation } from "../handlers/handler.js";

interface NativeRequest<N extends ApiName> {
  readonly name: N;
  readonly handler: ConnectionOperation<N>["handle"];
  readonly request: RequestOf<N>;
}

/** @throws MillraceError `INVALID_REQUEST`, and what the handler throws */
export async function ask<N extends ApiName>(
  { name, handler, request }: NativeRequest<N>,
  { broker, call }: { readonly broker: BrokerServices; readonly call: ConnectionCall },
): Promise<ResponseOf<N>> {
  try {
    (apis[name].request as Schema<unknown>).toWire(request);
  } catch (error) {
    throw isMillraceError(error) ? new MillraceError("INVALID_REQUEST", error.reason) : error;
  }
  return (await handler(broker, request, call)).body;
}

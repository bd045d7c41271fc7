// Passes a translated Kafka request to a native handler. The Kafka operation has been authorized,
// audited and throttled already. The native schema validates the request, so both protocols refuse
// the same values, such as a group id of 300 characters or a negative offset.

import {
  type ApiName,
  apis,
  checkRequestSliced,
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  type Schema,
} from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { ConnectionCall, ConnectionOperation } from "../../handlers/base/handler.js";
import { type CoreApiName, coreOperations } from "../../handlers/native-operations.js";
import { handleSliced } from "../../requests/sliced-handler.js";
import { hasLongList, runSliced } from "../../requests/slices.js";

type ServicesOf<N extends CoreApiName> = (typeof coreOperations)[N] extends {
  readonly handle: (services: infer Services, ...rest: never[]) => unknown;
}
  ? Services
  : never;

/** @throws MillraceError `INVALID_REQUEST` if the native schema refuses the request */
export function validate<N extends ApiName>(name: N, request: RequestOf<N>): void {
  try {
    (apis[name].request as Schema<unknown>).toWire(request);
  } catch (error) {
    throw asInvalidRequest(error);
  }
}

/** As `validate`, but returns a promise for a request with a long list, which it validates in slices. */
export function validateSliced<N extends ApiName>(
  name: N,
  request: RequestOf<N>,
  { caller }: ConnectionCall,
): Promise<void> | undefined {
  if (!hasLongList(request as object, 1)) {
    validate(name, request);
    return undefined;
  }
  return Promise.try(runSliced, checkRequestSliced(name, request), caller.steps()).then(
    () => undefined,
    (error: unknown) => Promise.reject(asInvalidRequest(error)),
  );
}

const asInvalidRequest = (error: unknown): unknown =>
  isMillraceError(error) ? new MillraceError("INVALID_REQUEST", error.reason) : error;

/** @throws MillraceError as `validate`, and what the handler throws */
export async function ask<N extends CoreApiName>(
  broker: ServicesOf<N> & Needs<"runtime">,
  name: N,
  request: RequestOf<N>,
  call: ConnectionCall,
): Promise<ResponseOf<N>> {
  const validating = validateSliced(name, request, call);
  if (validating !== undefined) {
    await validating;
  }
  const operations: {
    readonly [Name in CoreApiName]: ConnectionOperation<Name, ServicesOf<Name>>;
  } = coreOperations;
  const operation = operations[name];
  return (await handleSliced(broker, operation, request, call)).body;
}

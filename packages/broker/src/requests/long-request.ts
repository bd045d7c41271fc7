// Takes a long request through the audit log, the authorization and its handler in several turns of
// the event loop, between which other callers are served.

import type { Sliced } from "@millrace/protocol";
import type { Resource } from "../security/access.js";
import { resolveTopicIds } from "./authorization.js";
import { assertOpen } from "./caller.js";
import type { Call, Operation } from "./operation.js";
import { inRequestOrder } from "./request-order.js";
import { type Asked, audited, grantAccess, type PipelineServices } from "./respond.js";
import { needsSlices, type Started, startSlices } from "./sliced-handler.js";
import { convertEach, runSliced, withStableRights } from "./slices.js";
import { timed } from "./throttled.js";

export async function respondToLong<
  Request,
  Response,
  Context extends Call,
  Services extends PipelineServices,
>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  asked: Asked<Request, Context>,
): Promise<Response> {
  const start = (): Promise<Started<Response>> => startLong(broker, operation, asked);
  // A quota can hold several writes that the connection has passed on, and release them together.
  const started =
    operation.quota === "produce" ? inRequestOrder(asked.call.caller, start) : start();
  return await (await started).response;
}

/** Checks a long request, and starts its handler. The connection's later requests wait meanwhile. */
async function startLong<
  Request,
  Response,
  Context extends Call,
  Services extends PipelineServices,
>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  asked: Asked<Request, Context>,
): Promise<Started<Response>> {
  const { authorize, check, handle, quota, sliced: slicing } = operation;
  const { request } = asked;
  const call = asked.call as Context;
  const steps = call.caller.exclusiveSteps();
  // The decoding has used this turn.
  await steps.next(true);
  const access = grantAccess(broker, authorize, call);
  try {
    const resources = authorize.whole?.(request) ?? [];
    await resolveTopicIds(broker, resources);
    const demand = (resource: Resource): void => access.demand([resource]);
    const checkAll = function* (): Sliced<void> {
      yield* convertEach(resources, demand);
      check?.(request, access);
      yield;
    };
    await runSliced(withStableRights(access, checkAll), steps);
    // A client that expects no response to its records may close its connection at once.
    if (quota !== "produce") {
      assertOpen(call.caller);
    }
  } catch (error) {
    return { response: audited(broker, operation, asked, () => Promise.reject(error)) };
  }
  const isDivided = needsSlices(slicing, request);
  const serve = (part: Request): Response | Promise<Response> =>
    audited(broker, operation, { ...asked, request: part }, () => {
      access.demand((isDivided && authorize.whole?.(part)) || []);
      return timed(broker, call.caller, () => handle(broker, part, call));
    });
  if (!isDivided) {
    return { response: serve(request) };
  }
  const refuse = slicing.overlaps ? undefined : asked.refuseSlices;
  const serveSlice = refuse === undefined ? serve : untilFailure(serve, refuse);
  return await startSlices(broker, call, { request, slicing, serve: serveSlice });
}

/** Serves slices until one fails. That one and all later ones are answered with its error. */
function untilFailure<Request, Response>(
  serve: (slice: Request) => Response | Promise<Response>,
  refuse: (error: unknown) => (slice: never) => unknown,
): (slice: Request) => Promise<Response> {
  let refusalOf: ((slice: never) => unknown) | undefined;
  return async (slice) => {
    if (refusalOf === undefined) {
      try {
        return await serve(slice);
      } catch (error) {
        refusalOf = refuse(error);
      }
    }
    return refusalOf(slice as never) as Response;
  };
}

// Runs an operation's handler once for each slice of a long request.

import type { Sliced } from "@millrace/protocol";
import type { Needs } from "../broker-services.js";
import { within } from "../util/within.js";
import { entriesIn, JoinedResponse, type Slice, slicesOf } from "./division.js";
import type { Call, Operation, Slicing } from "./operation.js";
import { longListEntries, runSliced, SLICE_ENTRIES } from "./slices.js";

type Serve<Request, Response> = (request: Request) => Response | Promise<Response>;

/** A response that may still be due. The box keeps an `await` from waiting for it. */
export interface Started<Response> {
  readonly response: Response | Promise<Response>;
}

/** Returns whether the request is divided. Slices that overlap are worth it only for a long list. */
export const needsSlices = <Request>(
  slicing: Slicing<Request> | undefined,
  request: Request,
): slicing is Slicing<Request> =>
  slicing !== undefined &&
  entriesIn(request, slicing.lists) > (slicing.overlaps ? longListEntries() : SLICE_ENTRIES.limit);

/** Resolves when the request has its place in the connection's order, which is before its response. */
export async function startSlices<Request, Response>(
  { runtime }: Needs<"runtime">,
  { caller }: Pick<Call, "caller">,
  {
    request,
    serve,
    slicing,
  }: {
    readonly request: Request;
    readonly slicing: Slicing<Request>;
    readonly serve: Serve<Request, Response>;
  },
): Promise<Started<Response>> {
  const slices = slicesOf(request, slicing.lists);
  if (slicing.overlaps) {
    const started = await runSliced(startEach(slices, serve), caller.exclusiveSteps());
    return { response: join(started, caller) };
  }
  const response = join(startLazily(slices, serve), caller);
  const { timeoutMs } = request as { readonly timeoutMs?: number };
  return {
    response: timeoutMs === undefined ? response : within(runtime.clock, timeoutMs, response),
  };
}

type StartedSlice<Request, Response> = Started<Response> & { readonly slice: Slice<Request> };

function* startLazily<Request, Response>(
  slices: Iterable<Slice<Request>>,
  serve: Serve<Request, Response>,
): Generator<StartedSlice<Request, Response>, void, void> {
  for (const slice of slices) {
    yield { slice, response: serve(slice.request) };
  }
}

function* startEach<Request, Response>(
  slices: Iterable<Slice<Request>>,
  serve: Serve<Request, Response>,
): Sliced<StartedSlice<Request, Response>[]> {
  const started: StartedSlice<Request, Response>[] = [];
  for (const next of startLazily(slices, serve)) {
    started.push(next);
    if (next.response instanceof Promise) {
      // `join` reports the first failure, but reaches this promise only later, or never.
      next.response.catch(() => {});
    }
    yield;
  }
  return started;
}

/** The first slice that fails ends the request with its error. Earlier slices stay in effect. */
async function join<Request, Response>(
  started: Iterable<StartedSlice<Request, Response>>,
  caller: Call["caller"],
): Promise<Response> {
  const joined = new JoinedResponse<Request, Response>();
  const steps = caller.steps();
  for (const { response, slice } of started) {
    joined.add(slice, await response);
    await steps.next();
  }
  return joined.finish();
}

/**
 * Calls the handler of another operation for a request that has passed the pipeline already, and
 * divides its part as that operation declares.
 */
export async function handleSliced<Request, Response, Context extends Call, Services>(
  broker: Services & Needs<"runtime">,
  { authorize, check, handle, sliced: slicing }: Operation<Request, Response, Context, Services>,
  request: NoInfer<Request>,
  call: NoInfer<Context>,
): Promise<Response> {
  check?.(request, call.access);
  if (!needsSlices(slicing, request)) {
    return await handle(broker, request, call);
  }
  const serve: Serve<Request, Response> = (slice) => {
    call.access.demand(authorize.whole?.(slice) ?? []);
    return handle(broker, slice, call);
  };
  return await (await startSlices(broker, call, { request, slicing, serve })).response;
}

// The request pipeline of every protocol: login, quota, audit log, authorization, handler. A long
// request passes the last three in slices, between which other callers are served.

import { MillraceError } from "@millrace/protocol";
import type { Exchange } from "./exchange.js";
import { respondToLong } from "./long-request.js";
import { type Call, createCall, type Operation } from "./operation.js";
import { isWaiting } from "./request-order.js";
import { type PipelineServices, respond } from "./respond.js";
import { needsSlices } from "./sliced-handler.js";
import { throttled } from "./throttled.js";

/**
 * Serves a request. Unless it is long, a quota applies or its topic's id is unknown, the handler runs
 * synchronously up to its first wait, and one that does not wait yields its reply without a promise.
 * @throws MillraceError (also as a rejection) the error to answer with, unless `exchange.refuse`
 *   converts it
 */
export function execute<
  Request,
  Response,
  Reply,
  Context extends Call,
  Services extends PipelineServices,
>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  exchange: Exchange<Request, Response, Reply, Context>,
): Reply | Promise<Reply> {
  const { call, name, refuse } = exchange;
  const problem = callerProblem(name, operation.authorize.callers, call.caller);
  if (problem !== undefined) {
    return fail(problem, refuse);
  }
  const allowance = broker.quotas.of(call.caller);
  if (allowance === undefined) {
    return reply(broker, operation, exchange);
  }
  const run = (): Reply | Promise<Reply> => reply(broker, operation, exchange);
  const delayed = throttled(broker, exchange, { allowance, quota: operation.quota, run });
  return refuse === undefined ? delayed : delayed.catch(refuse);
}

/** Serves a part of a request as a request of its own, with that one's permission and audit entry. */
export async function asPart<Request, Response, Services extends PipelineServices>(
  broker: Services,
  { caller }: Call,
  {
    name,
    operation,
    request,
  }: {
    readonly name: string;
    readonly operation: Operation<Request, Response, Call, Services>;
    readonly request: NoInfer<Request>;
  },
): Promise<Response> {
  const exchange = {
    name,
    request,
    call: createCall(broker, caller),
    encode: (it: Response) => it,
    sizeOf: () => 0,
  };
  return await reply(broker, operation, exchange);
}

function callerProblem(
  name: string,
  callers: "anyone" | "nodes" | undefined,
  { credentials, isNode }: Call["caller"],
): MillraceError | undefined {
  if (credentials.mustAuthenticate && callers !== "anyone") {
    return new MillraceError(
      "SASL_AUTHENTICATION_FAILED",
      `${name} requires a login: log in first`,
    );
  }
  return callers === "nodes" && !isNode
    ? new MillraceError("CLUSTER_AUTHORIZATION_FAILED", `${name} is for the nodes of the cluster`)
    : undefined;
}

function fail<Reply>(
  error: unknown,
  refuse: ((error: unknown) => Reply | Promise<Reply>) | undefined,
): Reply | Promise<Reply> {
  if (refuse === undefined) {
    throw error;
  }
  return refuse(error);
}

function reply<Request, Response, Reply, Context extends Call, Services extends PipelineServices>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  exchange: Exchange<Request, Response, Reply, Context>,
): Reply | Promise<Reply> {
  const { call, encode, isLong, refuse, request } = exchange;
  try {
    const isBehindLong = operation.quota === "produce" && isWaiting(call.caller);
    const response =
      isLong === true || isBehindLong || needsSlices(operation.sliced, request)
        ? respondToLong(broker, operation, exchange)
        : respond(broker, operation, exchange);
    if (!(response instanceof Promise)) {
      return encode(response);
    }
    const encoded = response.then(encode);
    return refuse === undefined ? encoded : encoded.catch(refuse);
  } catch (error) {
    return fail(error, refuse);
  }
}

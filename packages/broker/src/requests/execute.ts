// The request pipeline of every protocol: login, quota, audit log, authorization, handler.

import { MillraceError } from "@millrace/protocol";
import type { Needs } from "../broker-services.js";
import { resolveTopicIds } from "./authorization.js";
import type { Exchange } from "./exchange.js";
import { type Call, createCall, type Operation } from "./operation.js";
import { throttled } from "./throttled.js";

export type PipelineServices = Needs<
  "audit" | "callers" | "controller" | "freshMetadata" | "quotas" | "runtime"
>;

/**
 * Serves a request. Unless a quota applies or its topic's id is unknown, the handler runs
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
  const { encode, refuse } = exchange;
  try {
    const { audit, auditResponse } = operation;
    const response =
      audit === "none"
        ? authorized(broker, operation, exchange)
        : broker.audit.watch(() => authorized(broker, operation, exchange), {
            name: exchange.name,
            asking: exchange.call.caller,
            changes: () => audit(exchange.request, broker.controller.image),
            changesIn: auditResponse && ((answer) => auditResponse(answer, exchange.request)),
            bodyOf,
          });
    if (!(response instanceof Promise)) {
      return encode(response);
    }
    const encoded = response.then(encode);
    return refuse === undefined ? encoded : encoded.catch(refuse);
  } catch (error) {
    return fail(error, refuse);
  }
}

function authorized<Request, Response, Context extends Call, Services extends PipelineServices>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  exchange: Pick<Exchange<Request, Response, unknown, Context>, "call" | "request">,
  hasCaughtUp = false,
): Response | Promise<Response> {
  const { authorize, handle } = operation;
  const { call, request } = exchange;
  const resources = authorize.whole?.(request);
  const catchingUp = hasCaughtUp ? undefined : resources && resolveTopicIds(broker, resources);
  if (catchingUp !== undefined) {
    return catchingUp.then(() => authorized(broker, operation, exchange, true));
  }
  const access = broker.callers.access(call.caller, authorize);
  if (resources !== undefined) {
    access.demand(resources);
  }
  // The same object, because the adapter reads what the handler sets in it.
  (call as { access?: Call["access"] }).access = access;
  return handle(broker, request, call as Context);
}

/** Returns the part with the error codes. Native responses wrap it, beside their records. */
const bodyOf = (response: unknown): unknown =>
  (response as { readonly body?: unknown } | undefined)?.body ?? response;

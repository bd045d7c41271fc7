// The last steps of the request pipeline: audit log, authorization, handler.

import type { Needs } from "../broker-services.js";
import type { Access, Operations } from "../security/access.js";
import { resolveTopicIds } from "./authorization.js";
import { bodyOf } from "./division.js";
import type { Exchange } from "./exchange.js";
import type { Call, Operation } from "./operation.js";

export type PipelineServices = Needs<
  "audit" | "callers" | "controller" | "freshMetadata" | "quotas" | "runtime"
>;

export type Asked<Request, Context extends Call> = Pick<
  Exchange<Request, never, unknown, Context>,
  "call" | "name" | "refuseSlices" | "request"
>;

/** Audits, authorizes and handles a request in one piece. */
export function respond<Request, Response, Context extends Call, Services extends PipelineServices>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  asked: Asked<Request, Context>,
): Response | Promise<Response> {
  return operation.audit === "none"
    ? authorized(broker, operation, asked)
    : audited(broker, operation, asked, () => authorized(broker, operation, asked));
}

/** Runs the work, and writes its audit entry if the operation has one. */
export function audited<Request, Response, Context extends Call, Services extends PipelineServices>(
  broker: Services,
  { audit, auditResponse }: Operation<Request, Response, Context, Services>,
  { call, name, request }: Asked<Request, Context>,
  work: () => Response | Promise<Response>,
): Response | Promise<Response> {
  return audit === "none"
    ? work()
    : broker.audit.watch(work, {
        name,
        asking: call.caller,
        changes: () => audit(request, broker.controller.image),
        changesIn: auditResponse && ((answer) => auditResponse(answer, request)),
        bodyOf,
      });
}

function authorized<Request, Response, Context extends Call, Services extends PipelineServices>(
  broker: Services,
  operation: Operation<Request, Response, Context, Services>,
  asked: Asked<Request, Context>,
  hasCaughtUp = false,
): Response | Promise<Response> {
  const { authorize, check, handle } = operation;
  const { call, request } = asked;
  const resources = authorize.whole?.(request);
  const catchingUp = hasCaughtUp ? undefined : resources && resolveTopicIds(broker, resources);
  if (catchingUp !== undefined) {
    return catchingUp.then(() => authorized(broker, operation, asked, true));
  }
  const access = grantAccess(broker, authorize, call);
  if (resources !== undefined) {
    access.demand(resources);
  }
  check?.(request, access);
  return handle(broker, request, call as Context);
}

/** Sets the access in the call itself, because the adapter reads what the handler sets there. */
export function grantAccess(
  { callers }: PipelineServices,
  operations: Operations,
  call: Pick<Call, "caller"> & { access?: Access },
): Access {
  call.access = callers.access(call.caller, operations);
  return call.access;
}

// An HTTP route either names an operation, which the request pipeline authorizes, limits and
// audits, or is declared public. There is no third kind.

import type { MillraceError } from "@millrace/protocol";
import type { HttpRequest, HttpResponse } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { Health } from "../monitoring/health.js";
import type { Caller } from "../requests/caller.js";
import { execute } from "../requests/execute.js";
import { type Call, createCall, type Operation } from "../requests/operation.js";
import type { PipelineServices } from "../requests/respond.js";
import { isLongBody } from "../requests/slices.js";
import type { User } from "../security/login.js";

/** The broker as one request sees it. All of it is available while the broker starts. */
export interface Site {
  /** Omits topic names where anonymous clients may not see them. */
  readonly health: () => Health;
  /** Undefined while the broker starts. */
  readonly metrics: ((withPartitions: boolean) => Promise<string>) | undefined;
  /** Returns a file of the dashboard, if the path names one. Undefined without a dashboard. */
  readonly page: ((request: HttpRequest) => HttpResponse | undefined) | undefined;
  /** The address of this broker for the client of this request. */
  readonly url: string;
  /** The addresses of the cluster's other brokers. */
  readonly otherUrls: readonly string[];
}

export interface RouteRequest {
  readonly http: HttpRequest;
  /** The percent-decoded values of the path's `:name` segments. */
  readonly params: Readonly<Record<string, string>>;
  /** The decoded query. The last value of a repeated name wins. */
  readonly query: ReadonlyMap<string, string>;
  readonly site: Site;
}

interface RoutePattern {
  /** A GET route also serves HEAD. */
  readonly method: "GET" | "POST" | "PUT" | "DELETE";
  /** A path with `:name` for one segment, and `**` for the rest. */
  readonly path: string;
  /** The route decodes the rest itself, which may therefore stand for any bytes. */
  readonly hasRawRest?: boolean;
}

/** A route that needs no login. It has no access to the broker's services. */
export interface PublicRoute extends RoutePattern {
  readonly access: "public";
  respond(request: RouteRequest): HttpResponse;
}

interface OperationRouteOptions extends RoutePattern {
  /** The operation's name in the audit log and in error messages. */
  readonly name: string;
  /** The body is read only after the login. Default: the route reads no body. */
  readonly maxBodyBytes?: number | ((request: RouteRequest) => number);
  /** Headers of every response, also of errors. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: `errorResponse`. */
  readonly encodeError?: (error: MillraceError) => HttpResponse;
  /** Returns the login by credentials in the URL; undefined if the URL has none. */
  readonly loginFromUrl?: (request: RouteRequest) => (() => Promise<User>) | undefined;
  /** A client certificate is neither required nor a login. */
  readonly ignoresCertificates?: boolean;
  /**
   * The route only reads, and serves requests from foreign origins too. Their responses lack CORS
   * headers, so a browser shows them to no page.
   */
  readonly takesAnyOrigin?: boolean;
  /** Returns whether anonymous callers get the full response, so that credentials are ignored. */
  readonly isOpenToAll?: (broker: BrokerServices) => boolean;
  /** The response to every caller while the broker starts. Default: 503. */
  readonly whileStarting?: () => HttpResponse;
}

export interface OperationRoute extends OperationRouteOptions {
  readonly access: "operation";
  run(
    broker: BrokerServices,
    caller: Caller,
    request: RouteRequest,
    body: Uint8Array,
  ): HttpResponse | Promise<HttpResponse>;
}

export type Route = PublicRoute | OperationRoute;

export interface OperationAdapter<Request, Response, Services = BrokerServices>
  extends OperationRouteOptions {
  readonly operation: Operation<Request, Response, Call, Services>;
  /** @throws MillraceError `INVALID_REQUEST` */
  decode(request: RouteRequest, body: Uint8Array): Request;
  encode(response: Response): HttpResponse;
}

/** Returns the route that runs an operation through the request pipeline. */
export function operationRoute<Request, Response>(
  adapter: OperationAdapter<Request, Response>,
): OperationRoute {
  const { operation, decode, encode, ...options } = adapter;
  return {
    ...options,
    access: "operation",
    run: (broker, caller, request, body) =>
      executeRoute(broker, operation, {
        name: options.name,
        request: decode(request, body),
        caller,
        body,
        encode,
      }),
  };
}

interface RouteCall<Request, Response, Reply> {
  readonly name: string;
  readonly request: Request;
  readonly caller: Caller;
  /** The bytes of the request, which count against the caller's quota. */
  readonly body: Uint8Array;
  readonly encode: (response: Response) => Reply;
}

/** Executes a route's operation, for a request that came over HTTP or inside a native request. */
export function executeRoute<
  Request,
  Response,
  Reply extends Pick<HttpResponse, "body">,
  Services extends PipelineServices,
>(
  broker: Services,
  operation: Operation<Request, Response, Call, Services>,
  { body, caller, ...exchange }: RouteCall<Request, Response, Reply>,
): Reply | Promise<Reply> {
  return execute(broker, operation, {
    ...exchange,
    call: createCall(broker, caller),
    requestBytes: body.length,
    isLong: isLongBody(body.length),
    sizeOf: (reply) => reply.body.length,
  });
}

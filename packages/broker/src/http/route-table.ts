// The HTTP adapter of the request pipeline: finds a request's route, logs the caller in, reads the
// body, and converts errors. Only a route that is declared public is served without these steps.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import { HttpBodyError, type HttpRequest, type HttpResponse, printable } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import { createCaller } from "../requests/caller.js";
import { preflight, sharedWith } from "./cors.js";
import { logIn, loginRequired } from "./login.js";
import { decodeParams, namedIn, parseQuery, splitAt } from "./query.js";
import { RequestBodies } from "./request-bodies.js";
import { errorResponse, eventStream, failure } from "./responses.js";
import type { OperationRoute, Route, RouteRequest, Site } from "./route.js";
import { Router } from "./router.js";

export interface HttpContext {
  readonly site: Site;
  /** Undefined while the broker starts. */
  readonly broker: BrokerServices | undefined;
  /** The named listener that accepted the request; undefined for the main port. */
  readonly listenerName?: string | undefined;
  /** Returns the reason why the web page that sent the request may not use the broker. */
  readonly originProblem?: () => string | undefined;
  /** Returns the reason why the `Host` header could be the name of a foreign web page. */
  readonly publicHostProblem?: () => string | undefined;
}

/** An error repeats this much of a path. */
const PATH_LENGTH_MAX = 200;

/** An EventSource gives up after any status but 200, and reconnects after an empty stream. */
const starting = ({ headers }: HttpRequest): HttpResponse =>
  headers["accept"] === "text/event-stream"
    ? eventStream(": the broker is starting\n\n")
    : errorResponse(new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting"));

/** @throws an error that no client has caused */
function responseTo(error: unknown, route?: OperationRoute): HttpResponse {
  if (isMillraceError(error)) {
    return (route?.encodeError ?? errorResponse)(error);
  }
  if (error instanceof HttpBodyError) {
    return failure(error.status, error.message);
  }
  throw error;
}

/** For the challenge `Basic`, a browser would ask a site's visitor for a password. */
const BEARER_CHALLENGE = { "www-authenticate": 'Bearer realm="millrace", error="invalid_token"' };

const hasToken = (route: OperationRoute, request: RouteRequest): boolean =>
  /^bearer /i.test(request.http.headers["authorization"] ?? "") ||
  route.loginFromUrl?.(request) !== undefined;

export class RouteTable {
  readonly #router = new Router<Route>();
  readonly #bodies = new RequestBodies();

  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      this.#router.add(route.method, route.path, route);
    }
  }

  async serve(http: HttpRequest, context: HttpContext): Promise<HttpResponse> {
    const response = await this.#dispatch(http, context).catch(responseTo);
    const { origin } = http.headers;
    return origin === undefined || context.originProblem?.() !== undefined
      ? response
      : sharedWith(origin, response);
  }

  async #dispatch(http: HttpRequest, context: HttpContext): Promise<HttpResponse> {
    const { broker, site } = context;
    const [path, query] = splitAt(http.path, "?");
    const match = this.#router.find(http.method === "HEAD" ? "GET" : http.method, path);
    if (match === undefined) {
      return await this.#unmatched(http, path, broker);
    }
    const route = match.target;
    let parsed: Map<string, string> | undefined;
    const request = {
      http,
      site,
      params: decodeParams(
        route.hasRawRest === true ? namedIn(route.path, match.params) : match.params,
      ),
      // A malformed query must not fail a route that ignores it, such as a health probe.
      get query() {
        parsed ??= parseQuery(query);
        return parsed;
      },
    };
    if (route.access === "public") {
      return route.respond(request);
    }
    if (broker === undefined) {
      return route.whileStarting?.() ?? starting(http);
    }
    const { clock } = broker.fitness;
    if (http.method !== "GET" && clock.isCheckingJump) {
      await new Promise<void>((resolve) => clock.afterCheck(resolve));
    }
    const response = await runOperation(route, request, {
      ...context,
      broker,
      bodies: this.#bodies,
    }).catch((error: unknown) => responseTo(error, route));
    const challenge = response.status === 401 && hasToken(route, request) && BEARER_CHALLENGE;
    return { ...response, headers: { ...response.headers, ...challenge, ...route.headers } };
  }

  /** Where logins are required, only users learn which paths exist. */
  async #unmatched(
    http: HttpRequest,
    path: string,
    broker: BrokerServices | undefined,
  ): Promise<HttpResponse> {
    const isPreflight =
      http.method === "OPTIONS" && "access-control-request-method" in http.headers;
    if (broker === undefined) {
      // After a failed preflight, a page could not tell a starting broker from a refusal.
      return isPreflight ? preflight(http, "GET, HEAD, POST") : starting(http);
    }
    const allow = this.#router.methodsAt(path).join(", ").replace("GET", "GET, HEAD");
    if (isPreflight) {
      return preflight(http, allow);
    }
    if (broker.logins.isRequired) {
      await logIn(http, broker.logins);
    }
    const request = `${http.method} ${printable(path, PATH_LENGTH_MAX)}`;
    if (allow !== "") {
      return failure(405, `${request}: this path takes only ${allow}`, { allow });
    }
    const routes = this.#router.routesBeside(path);
    const advice = routes.length > 0 ? `; the routes are ${routes.join(", ")}` : "";
    return failure(404, `${request}: no such path${advice}`);
  }
}

async function runOperation(
  route: OperationRoute,
  request: RouteRequest,
  context: HttpContext & { readonly broker: BrokerServices; readonly bodies: RequestBodies },
): Promise<HttpResponse> {
  const { bodies, broker, listenerName, originProblem, publicHostProblem } = context;
  const { http } = request;
  // A browser sends a foreign page's POST without asking first, with the credentials that it has.
  const foreignPage = route.takesAnyOrigin === true ? undefined : originProblem?.();
  if (foreignPage !== undefined) {
    throw new MillraceError("CLUSTER_AUTHORIZATION_FAILED", foreignPage);
  }
  const user =
    route.isOpenToAll?.(broker) === true
      ? undefined
      : await logIn(http, broker.logins, {
          fromUrl: route.loginFromUrl?.(request),
          ignoresCertificates: route.ignoresCertificates,
        });
  // A page that has rebound its name to this broker sends no `Origin` with a GET.
  const isAtRisk = user === undefined && route.method === "GET";
  const foreignHost = isAtRisk ? publicHostProblem?.() : undefined;
  if (foreignHost !== undefined) {
    return failure(421, foreignHost);
  }
  const { maxBodyBytes } = route;
  const maxBytes = typeof maxBodyBytes === "function" ? maxBodyBytes(request) : maxBodyBytes;
  const caller = createCaller(broker, {
    user,
    remoteAddress: `${http.remoteAddress}:0`,
    host: http.headers["host"],
    listenerName,
    signal: http.signal,
  });
  try {
    const limits = { compute: broker.runtime.compute, maxBytes };
    return await bodies.with(
      http,
      limits,
      async (body) => await route.run(broker, caller, request, body),
    );
  } catch (error) {
    const isDenied = isMillraceError(error) && error.code.endsWith("_AUTHORIZATION_FAILED");
    throw isDenied && user === undefined ? loginRequired(http) : error;
  }
}

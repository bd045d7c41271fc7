// The HTTP adapter of the request pipeline: finds a request's route, logs the caller in, reads the
// body, and converts errors. Only a route that is declared public is served without these steps.

import { isMillraceError, MillraceError } from "@millrace/protocol";
import { HttpBodyError, type HttpRequest, type HttpResponse } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import { createCaller } from "../requests/caller.js";
import type { User } from "../security/login.js";
import { authenticate, loginRequired } from "./login.js";
import { errorResponse, failure, notFound } from "./responses.js";
import type { OperationRoute, Route, RouteRequest, Site } from "./route.js";
import { Router } from "./router.js";

export interface HttpContext {
  readonly site: Site;
  /** Undefined while the broker starts. */
  readonly broker: BrokerServices | undefined;
  /** The named listener that accepted the request; undefined for the main port. */
  readonly listenerName?: string | undefined;
  /** Returns the reason why the web page that sent the request may not change anything. */
  readonly originProblem?: () => string | undefined;
}

const noBody = new Uint8Array(0);

const starting = (): HttpResponse =>
  errorResponse(new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting"));

export class RouteTable {
  readonly #router = new Router<Route>();

  constructor(routes: readonly Route[]) {
    for (const route of routes) {
      this.#router.add(route.method, route.path, route);
    }
  }

  async serve(http: HttpRequest, context: HttpContext): Promise<HttpResponse> {
    try {
      return await this.#dispatch(http, context);
    } catch (error) {
      if (isMillraceError(error)) {
        return errorResponse(error);
      }
      if (error instanceof HttpBodyError) {
        return failure(
          error.status,
          error.message,
          error.status === 503 ? { "retry-after": "1" } : {},
        );
      }
      throw error;
    }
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
      params: decodeParams(match.params),
      // A malformed query must not fail a route that ignores it, such as a health probe.
      get query() {
        parsed ??= parseQuery(query);
        return parsed;
      },
    };
    if (route.access === "public") {
      return route.respond(request);
    }
    return broker === undefined
      ? (route.whileStarting ?? starting)()
      : await runOperation(route, request, { ...context, broker });
  }

  /** Where logins are required, only users learn which paths exist. */
  async #unmatched(
    http: HttpRequest,
    path: string,
    broker: BrokerServices | undefined,
  ): Promise<HttpResponse> {
    if (broker === undefined) {
      return starting();
    }
    if (broker.logins.isRequired) {
      await userOf(http, broker);
    }
    const allow = this.#router.methodsAt(path).join(", ").replace("GET", "GET, HEAD");
    return allow === "" ? notFound : failure(405, "method not allowed", { allow });
  }
}

async function runOperation(
  route: OperationRoute,
  request: RouteRequest,
  { broker, listenerName, originProblem }: HttpContext & { readonly broker: BrokerServices },
): Promise<HttpResponse> {
  const { http } = request;
  // A browser sends a foreign page's POST without asking first, with the credentials that it has.
  const foreignPage = route.method === "GET" ? undefined : originProblem?.();
  if (foreignPage !== undefined) {
    throw new MillraceError("CLUSTER_AUTHORIZATION_FAILED", foreignPage);
  }
  const user = route.isOpenToAll?.(broker) === true ? undefined : await userOf(http, broker);
  const { maxBodyBytes } = route;
  const body = maxBodyBytes === undefined ? undefined : await http.readBody?.(maxBodyBytes);
  const caller = createCaller(broker, {
    user,
    remoteAddress: `${http.remoteAddress}:0`,
    host: http.headers["host"],
    listenerName,
    signal: http.signal,
  });
  try {
    return await route.run(broker, caller, request, body ?? noBody);
  } catch (error) {
    const isDenied = isMillraceError(error) && error.code.endsWith("_AUTHORIZATION_FAILED");
    throw isDenied && user === undefined ? loginRequired(http) : error;
  }
}

/** Returns undefined for an anonymous caller, where the broker admits those. */
async function userOf(http: HttpRequest, { logins }: BrokerServices): Promise<User | undefined> {
  const user = await authenticate(http, logins);
  if (user === undefined && logins.isRequired) {
    throw loginRequired(http);
  }
  return user;
}

export function splitAt(text: string, separator: string): [before: string, after: string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + 1)];
}

export const decodeParams = (params: Readonly<Record<string, string>>): Record<string, string> =>
  Object.fromEntries(Object.entries(params).map(([name, value]) => [name, percentDecode(value)]));

export function parseQuery(query: string): Map<string, string> {
  const pairs = query.replaceAll("+", " ").split("&").filter(Boolean);
  return new Map(
    pairs.map((pair) => {
      const [name, value] = splitAt(pair, "=");
      return [percentDecode(name), percentDecode(value)];
    }),
  );
}

function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new MillraceError(
      "INVALID_REQUEST",
      `the URL part ${JSON.stringify(text)} is not percent-encoded UTF-8: write a literal % as %25`,
    );
  }
}

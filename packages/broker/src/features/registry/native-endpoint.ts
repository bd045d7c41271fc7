// Serves REST requests that arrive over a native connection, as that connection's user.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { createTextEncoder } from "@millrace/runtime";
import { RegistryError } from "@millrace/schema-registry";
import { decodeParams, parseQuery, splitAt } from "../../http/query.js";
import { executeRoute } from "../../http/route.js";
import { Router } from "../../http/router.js";
import type { Caller } from "../../requests/caller.js";
import type { PipelineServices } from "../../requests/respond.js";
import type { RegistryAdapter } from "./registry-routes.js";

export type RegistryEndpoint = (
  request: RequestOf<"schemaRegistry">,
  caller: Caller,
) => Promise<ResponseOf<"schemaRegistry">>;

const encoder = createTextEncoder();

const failure = (status: number, code: number, message: string) => ({
  status,
  body: JSON.stringify({ error_code: code, message }),
});

export function nativeEndpoint(
  broker: PipelineServices,
  adapters: readonly RegistryAdapter[],
): RegistryEndpoint {
  const router = new Router<RegistryAdapter>();
  for (const adapter of adapters) {
    router.add(adapter.method, adapter.path, adapter);
  }
  return async (request, caller) => {
    const [path, query] = splitAt(request.path, "?");
    const match = router.find(request.method, path);
    if (match === undefined) {
      return failure(404, 404, "not found");
    }
    const { decode, name, operation } = match.target;
    const bytes = encoder.encode(request.body ?? "");
    const target = { params: decodeParams(match.params), query: parseQuery(query) };
    try {
      return await executeRoute(broker, operation, {
        name,
        request: decode({ ...target, http: { headers: {} } }, bytes),
        caller,
        body: bytes,
        encode: (body) => ({ status: 200, body }),
      });
    } catch (error) {
      // Other errors, such as a missing permission, keep their native codes.
      if (error instanceof RegistryError) {
        return failure(error.status, error.registryCode, error.reason);
      }
      throw error;
    }
  };
}

// The schema registry's REST API over a native connection.

import type { NativeOperation } from "../../handlers/base/handler.js";
import type { RegistryEndpoint } from "./native-endpoint.js";

/** The carried request's own operation has the permission, the audit entry and the quota. */
export const schemaRegistry: NativeOperation<
  "schemaRegistry",
  { readonly endpoint: RegistryEndpoint }
> = {
  authorize: {},
  audit: "none",
  quota: "exempt",
  handle: async ({ endpoint }, request, { caller }) => ({
    body: await endpoint(request, caller),
  }),
};

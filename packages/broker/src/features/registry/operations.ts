// The schema registry's REST API over a native connection.

import type { NativeOperation } from "../../handlers/base/handler.js";

/** The carried request's own operation has the permission, the audit entry and the quota. */
export const schemaRegistry: NativeOperation<"schemaRegistry"> = {
  authorize: {},
  audit: "none",
  quota: "exempt",
  handle: async ({ endpoints }, request, { caller }) => ({
    body: await endpoints.get("registry")(request, caller),
  }),
};

// Serves a request that another node forwards for its client, with that client's permissions.

import type { ApiName, ForwardedUser, RequestOf, ResponseOf } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { createCaller } from "../../requests/caller.js";
import { execute } from "../../requests/execute.js";
import { type Call, createCall, type Operation } from "../../requests/operation.js";
import type { PipelineServices } from "../../requests/respond.js";
import type { NativeOperation } from "./handler.js";

export type ForwardServices = PipelineServices & Needs<"logins" | "responses">;

export const forwarded = <Name extends ApiName, Services extends ForwardServices>(
  name: Name,
  operation: NativeOperation<Name, Services>,
): Operation<
  { readonly user: ForwardedUser | null; readonly request: RequestOf<Name> },
  { readonly body: { readonly response: ResponseOf<Name> } },
  Call,
  Services
> => ({
  authorize: { callers: "nodes" },
  audit: "none",
  // The node that forwards has applied the client's quota.
  quota: "exempt",
  handle(broker, { request, user }, { caller, records }) {
    const client = createCaller(broker, {
      user:
        user === null
          ? undefined
          : { ...user, loginName: user.name, stored: "", expiresAtMs: Number.POSITIVE_INFINITY },
      remoteAddress: caller.remoteAddress,
    });
    return execute(
      broker,
      { ...operation, quota: "exempt" },
      {
        name,
        request,
        // The log keeps the bytes, and the connection reuses its own.
        call: createCall(broker, client, records.slice()),
        encode: ({ body }) => ({ body: { response: body } }),
        sizeOf: () => 0,
      },
    );
  },
});

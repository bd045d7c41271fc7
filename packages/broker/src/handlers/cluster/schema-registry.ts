// The schema registry's REST API over a native connection.

import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { ShardHosts } from "../../coordinators/shard-hosts.js";
import type { Caller } from "../../requests/caller.js";
import type { NativeOperation } from "../base/handler.js";

export type RegistryEndpoint = (
  request: RequestOf<"schemaRegistry">,
  caller: Caller,
) => Promise<ResponseOf<"schemaRegistry">>;

/** The registry's feature adds each broker's endpoint, under the hosts that run its registry. */
export const registryEndpoints = new WeakMap<ShardHosts, RegistryEndpoint>();

/** The carried request's own operation has the permission, the audit entry and the quota. */
export const schemaRegistry: NativeOperation<"schemaRegistry"> = {
  authorize: {},
  audit: "none",
  quota: "exempt",
  async handle({ shards }, request, { caller }) {
    const serve = registryEndpoints.get(shards);
    if (serve === undefined) {
      throw new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting");
    }
    return { body: await serve(request, caller) };
  },
};

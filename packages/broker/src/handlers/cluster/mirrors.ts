// Mirrors. The work is in ../mirrors, which a broker loads when it is first needed.

import { mirrorsOf } from "@millrace/controller/internal";
import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { BrokerServices } from "../../broker-services.js";
import type { ShardHosts } from "../../coordinators/shard-hosts.js";
import { onCluster } from "../../requests/authorization.js";
import type { Access } from "../../security/access.js";
import type { NativeOperation } from "../base/handler.js";

export interface MirrorEndpoint {
  describe(): Promise<ResponseOf<"describeMirrors">>;
  alter(request: RequestOf<"alterMirror">): Promise<void>;
  describeSource(pattern: string, access: Access): ResponseOf<"describeMirrorSource">;
  blockSource(request: RequestOf<"blockMirrorSource">): Promise<void>;
  progress(): ResponseOf<"mirrorProgress">;
}

/** The mirrors' feature adds each broker's loader, under the broker's shard hosts. */
export const mirrorEndpoints = new WeakMap<ShardHosts, () => Promise<MirrorEndpoint>>();

function endpointOf({ shards }: BrokerServices): Promise<MirrorEndpoint> {
  const load = mirrorEndpoints.get(shards);
  if (load === undefined) {
    throw new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting");
  }
  return load();
}

export const describeMirrors: NativeOperation<"describeMirrors"> = {
  authorize: onCluster("describe"),
  audit: "none",
  quota: "time",
  async handle(broker) {
    await broker.freshMetadata.whenCurrent();
    const isUsed = mirrorsOf(broker.controller.image).size > 0;
    return { body: isUsed ? await (await endpointOf(broker)).describe() : { mirrors: [] } };
  },
};

export const alterMirror: NativeOperation<"alterMirror"> = {
  authorize: onCluster("alter"),
  // A refused address may hold a password in front of its host.
  audit: ({ action, address, name }) => [
    `mirror:${name} ${action} ${address?.replace(/^.*@/s, "") ?? ""}`.trimEnd(),
  ],
  quota: "time",
  async handle(broker, request) {
    await (await endpointOf(broker)).alter(request);
    return { body: {} };
  },
};

export const describeMirrorSource: NativeOperation<"describeMirrorSource"> = {
  authorize: {
    topic: "read",
    whole: ({ pattern }) => (/[*?]/.test(pattern) ? [] : [{ type: "topic", name: pattern }]),
  },
  audit: "none",
  quota: "time",
  handle: async (broker, { pattern }, { access }) => ({
    body: (await endpointOf(broker)).describeSource(pattern, access),
  }),
};

export const blockMirrorSource: NativeOperation<"blockMirrorSource"> = {
  authorize: onCluster("alter"),
  audit: ({ name, topicIds }) => [`mirror:${name} ${topicIds.length > 0 ? "block" : "unblock"}`],
  quota: "time",
  async handle(broker, request) {
    await (await endpointOf(broker)).blockSource(request);
    return { body: {} };
  },
};

export const mirrorProgress: NativeOperation<"mirrorProgress"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle: async (broker) => ({ body: (await endpointOf(broker)).progress() }),
};

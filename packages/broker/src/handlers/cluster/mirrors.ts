// Mirrors. The work is in ../mirrors, which a broker loads when it is first needed.

import { mirrorsOf } from "@millrace/controller/internal";
import type { BrokerServices } from "../../broker-services.js";
import { onCluster } from "../../requests/authorization.js";
import type { MirrorEndpoint } from "../../requests/feature-endpoints.js";
import type { NativeOperation } from "../base/handler.js";

const endpointOf = ({ endpoints }: BrokerServices): Promise<MirrorEndpoint> =>
  endpoints.get("mirrors")();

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
  handle: async (broker, request, { access }) => ({
    body: (await endpointOf(broker)).describeSource(request, access),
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

// Mirrors. The work is in ../mirrors, which a broker loads when it is first needed.

import { mirrorsOf } from "@millrace/controller/internal";
import type { BrokerServices } from "../../broker-services.js";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { onCluster } from "../../requests/authorization.js";
import type { MirrorEndpoint } from "../../requests/feature-endpoints.js";

const endpointOf = ({ endpoints }: BrokerServices): Promise<MirrorEndpoint> =>
  endpoints.get("mirrors")();

/** A wildcard covers only the topics that the caller may read. */
const readsPattern: NativeOperation<"takeMirrorCut">["authorize"] = {
  topic: "read",
  whole: ({ pattern }) => (/[*?]/.test(pattern) ? [] : [{ type: "topic", name: pattern }]),
};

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
    return { body: await (await endpointOf(broker)).alter(request) };
  },
};

export const describeMirrorSource: NativeOperation<"describeMirrorSource"> = {
  authorize: readsPattern,
  audit: "none",
  quota: "time",
  handle: async (broker, request, { access }) => ({
    body: (await endpointOf(broker)).describeSource(request, access),
  }),
};

export const takeMirrorCut: NativeOperation<"takeMirrorCut"> = {
  authorize: readsPattern,
  audit: "none",
  quota: "time",
  handle: async (broker, { pattern }, { access }) => ({
    body: await (await endpointOf(broker)).sourceCuts.take(pattern, access),
  }),
};

export const readMirrorCut: NativeOperation<"readMirrorCut"> = {
  // Only the caller of `takeMirrorCut` knows the id, and the response leaves out what ACLs hide.
  authorize: {},
  audit: "none",
  quota: "time",
  handle: async (broker, request, { access }) => ({
    body: await (await endpointOf(broker)).sourceCuts.read(request, access),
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

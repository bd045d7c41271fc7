// Bugs planted in a mirror's decisions on their way to the controller, in its logs, and in cuts.

import type { AlterMirrorRequest, MirroredTopic } from "@millrace/controller";
import type { RequestOf } from "@millrace/protocol";
import { asking, logging, type Planted, submitting, withMethod } from "../cluster/planted-bugs.js";
import { forgetsRecordIds } from "./applications/receipts.js";
import { scheduleBugs } from "./schedule-bugs.js";

const withTopicId = (
  request: AlterMirrorRequest,
  topicId: string | undefined,
): AlterMirrorRequest =>
  request.newTopic && topicId !== undefined
    ? { ...request, newTopic: { ...request.newTopic, topicId } }
    : request;

const deciding = (change: (request: AlterMirrorRequest) => AlterMirrorRequest): Planted => ({
  changeBroker: submitting("alterMirror", change),
});

const inPhase = (
  phase: MirroredTopic["phase"],
  change: (entry: MirroredTopic) => Partial<MirroredTopic>,
): Planted =>
  deciding((request) => ({
    ...request,
    topics: request.topics.map(({ entry, topicId }) => ({
      topicId,
      entry: entry.phase === phase ? { ...entry, ...change(entry) } : entry,
    })),
  }));

const EARLY_MS = 1_500;

/** The other brokers note their marks and go on, some time before the coordinator pauses. */
const cuttingOneByOne: NonNullable<Planted["changeBroker"]> = (parts) => {
  const { nodes, runtime } = parts;
  if (nodes === undefined) {
    return parts;
  }
  const marks = new Map<number, unknown>();
  const request = async (...[nodeId, api, body, options]: Parameters<typeof nodes.request>) => {
    const cut = body as RequestOf<"takeCut">;
    if (api !== "takeCut" || cut.step === "release") {
      return await nodes.request(nodeId, api, body, options);
    }
    if (cut.step === "prepare") {
      await nodes.request(nodeId, api, { ...cut, step: "pause" }, options);
      marks.set(nodeId, await nodes.request(nodeId, api, { ...cut, step: "resume" }, options));
      await runtime.clock.sleep(EARLY_MS);
    }
    return marks.get(nodeId);
  };
  return { ...parts, nodes: withMethod(nodes, "request", request) };
};

const RECORD_COUNT_AT = 57;

export const bugs: Readonly<Record<string, Planted>> = {
  "returns-a-topic-id": deciding((request) =>
    withTopicId(request, request.newTopic?.entry.sourceTopicId),
  ),
  "cuts-each-broker-at-its-own-moment": { changeBroker: cuttingOneByOne },
  "gives-back-used-permits": {
    changeBroker: asking("queuePermits", (request) => ({ ...request, returned: request.wanted })),
  },
  "forgets-record-ids": forgetsRecordIds,
  "leaves-no-gap-in-schema-ids": deciding((request) => ({ ...request, leavesSchemaGap: false })),
  "promotes-without-draining": deciding(({ mirror, ...request }) => ({
    ...request,
    mirror: mirror?.state === "draining" ? { ...mirror, state: "promoting" } : mirror,
  })),
  ...scheduleBugs,
  "leaves-transactions-open": inPhase("sealing", () => ({ phase: "writable" })),
  "forgets-the-aborted-transactions": inPhase("sealing", () => ({ aborted: [] })),
  "cuts-without-saving": inPhase("saving", ({ cuts }) => ({ phase: "cutting", stops: cuts })),
  "follows-without-cutting": inPhase("cutting", () => ({ phase: "copying" })),
  // The log's last batch looks like a placeholder, which equals any batch.
  "trusts-the-source": {
    changeBroker: logging((log) => {
      const read = log.read.bind(log);
      const blanked = async (options: Parameters<typeof read>[0]) => {
        const { chunks, ...slice } = await read(options);
        const blank = (chunk: Uint8Array) =>
          chunk.slice().fill(0, RECORD_COUNT_AT, RECORD_COUNT_AT + 4);
        return { ...slice, chunks: chunks.map(blank) };
      };
      return { read: (options) => (options.maxBytes === 1 ? blanked(options) : read(options)) };
    }),
  },
};

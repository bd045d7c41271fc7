// Bugs planted in a mirror's decisions, on their way to the controller, and in its logs.

import type { AlterMirrorRequest, MirroredTopic } from "@millrace/controller/internal";
import { logging, type Planted, withMethod } from "../cluster/planted-bugs.js";

const deciding = (change: (request: AlterMirrorRequest) => AlterMirrorRequest): Planted => ({
  changeBroker(parts) {
    const { controller } = parts;
    const submit = (command: Parameters<typeof controller.submit>[0], request: never) =>
      controller.submit(command, command === "alterMirror" ? (change(request) as never) : request);
    return { ...parts, controller: withMethod(controller, "submit", submit) };
  },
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

const RECORD_COUNT_AT = 57;

export const mirrorBugs: Readonly<Record<string, Planted>> = {
  "promotes-without-draining": deciding(({ mirror, ...request }) => ({
    ...request,
    mirror: mirror?.state === "draining" ? { ...mirror, state: "promoting" } : mirror,
  })),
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

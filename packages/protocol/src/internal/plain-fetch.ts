// The fetch request of a reader that has no session, and reports no log of its own.

import type { RequestOf } from "../apis.js";

type Request = RequestOf<"fetch">;
type Wanted = Request["partitions"][number];
type With<Fields, Needed extends keyof Fields> = Pick<Fields, Needed> & Partial<Fields>;

/** Each partition may fill the whole response. Its epochs are checked only if they are given. */
export function plainFetch(
  fields: With<Request, "isolationLevel" | "maxBytes" | "maxWaitMs">,
  wanted: readonly With<Wanted, "fetchOffset" | "partition" | "topicId">[],
): Request {
  const { maxBytes } = fields;
  const epochs = { currentLeaderEpoch: -1, lastFetchedEpoch: -1 };
  const ownLog = { flushedOffset: -1, logStartOffset: -1 };
  const session = { sessionId: 0, sessionEpoch: -1, forgotten: [] };
  const partitions = wanted.map((each) => ({ maxBytes, ...epochs, ...ownLog, ...each }));
  return { replicaId: -1, minBytes: 1, rack: null, ...session, ...fields, partitions };
}

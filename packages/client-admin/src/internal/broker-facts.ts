// The requests that health checks send to brokers, and for which `Admin` has no method.

import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { AdminContext } from "../calls/call.js";
import { mapBounded } from "../calls/map-bounded.js";
import { atCoordinator, listCommits } from "../groups/groups.js";
import { listOffsets } from "../topics/partition-offsets.js";
import { topicNames } from "../topics/topic-names.js";
import { type BrokerFacts, nameOf, type OffsetRange } from "./work-sources.js";

/** The signals of the checks usually end a question earlier. */
const REQUEST_TIMEOUT_MS = 30_000;

export function brokerFactsOf(client: AdminContext["client"]): BrokerFacts {
  const context = { client, timeoutMs: REQUEST_TIMEOUT_MS };
  return {
    commits: (groupId, signal) =>
      listCommits(context, { groupId, withStandstills: true }, { signal }),
    reports: (groupId, signal) =>
      atCoordinator(context, { groupId, options: { signal } }, async (nodeId, attempt) => {
        const request = { groupId, partitions: [], withProgress: false, withStandstills: true };
        const { body } = await client.request({ nodeId }, "offsetFetch", request, attempt);
        const { reports = [] } = body;
        const held = reports.flatMap((report) => report.held);
        const names = await topicNames(context, held, attempt);
        const name = ({ partition, topicId }: (typeof held)[number]): string =>
          nameOf({ topic: names.get(topicId) ?? "", partition });
        return {
          memberIds: new Set(reports.map(({ memberId }) => memberId)),
          held: new Map(held.map((each) => [name(each), each])),
        };
      }),
    queueActivity: (groupId, signal) =>
      atCoordinator(context, { groupId, options: { signal } }, async (nodeId, attempt) => {
        const request = { groupId, partitions: null, withActivity: true };
        const { body } = await client.request({ nodeId }, "describeQueue", request, attempt);
        return body.partitions.flatMap(({ activity }) => activity ?? []);
      }),
    async recordTimes(ranges, signal) {
      const topics = [...new Set(ranges.map(({ topic }) => topic))];
      const times = await mapBounded(topics, (topic) =>
        timesIn(
          context,
          topic,
          ranges.filter((range) => range.topic === topic),
          signal,
        ),
      );
      return new Map(times.flat());
    },
  };
}

async function timesIn(
  context: AdminContext,
  topic: string,
  ranges: readonly OffsetRange[],
  signal: AbortSignalLike,
): Promise<(readonly [string, number | null])[]> {
  const offsets = new Map(ranges.map(({ offset, partition }) => [partition, offset]));
  const request = { topic, at: { offsets }, partitions: [...offsets.keys()] };
  // An older broker or a damaged batch leaves the times unknown.
  const found = await listOffsets(context, request, { signal }).catch((error: unknown) =>
    isMillraceError(error) ? [] : Promise.reject(error),
  );
  return found.flatMap(({ offset, timestamp }, index) => {
    const range = ranges[index] as OffsetRange;
    const time = offset === null || offset >= range.end ? null : (timestamp ?? undefined);
    return time === undefined ? [] : [[nameOf(range), time] as const];
  });
}

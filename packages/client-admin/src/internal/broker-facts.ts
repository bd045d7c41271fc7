// The requests that health checks send to brokers, and for which `Admin` has no method.

import { isMillraceError, knownWaits } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { groupBy } from "@millrace/runtime";
import type { AdminContext } from "../calls/call.js";
import { mapBounded } from "../calls/map-bounded.js";
import { atCoordinator, fetchCommits } from "../groups/groups.js";
import { listOffsets } from "../topics/partition-offsets.js";
import { type BrokerFacts, nameOf, type OffsetRange } from "./work-sources.js";

/** The signals of the checks usually end a question earlier. */
const REQUEST_TIMEOUT_MS = 30_000;

export function brokerFactsOf(client: AdminContext["client"]): BrokerFacts {
  const context = { client, timeoutMs: REQUEST_TIMEOUT_MS };
  return {
    async group(groupId, signal) {
      const query = { groupId, withStandstills: true };
      const { commits, names, reports } = await fetchCommits(context, query, { signal });
      const name = ({ partition, topicId }: { partition: number; topicId: string }): string =>
        nameOf({ topic: names.get(topicId) ?? "", partition });
      const members = new Map(
        reports.map(({ held, memberId, stated }) => [
          memberId as string | null,
          {
            stated,
            held: groupBy(held, name),
            waits: groupBy(knownWaits(stated?.waits ?? []), name),
          },
        ]),
      );
      return {
        commits,
        reportOf(row) {
          const { held, stated, waits } = members.get(row.memberId) ?? {};
          return {
            held: held?.get(nameOf(row))?.[0],
            stated: stated && { ...stated, waits: waits?.get(nameOf(row)) ?? [] },
          };
        },
      };
    },
    queue: (groupId, signal) =>
      atCoordinator(context, { groupId, options: { signal } }, async (nodeId, attempt) => {
        const request = { groupId, partitions: null, withActivity: true };
        const { body } = await client.request({ nodeId }, "describeQueue", request, attempt);
        return new Map(
          body.partitions.map((it) => [
            nameOf(it),
            { activity: it.activity, waits: it.waits && knownWaits(it.waits) },
          ]),
        );
      }),
    async letters(topic, signal) {
      const ask = () => client.request("any", "countLetters", { topic }, { signal });
      return (await client.retry(ask, { signal, timeoutMs: REQUEST_TIMEOUT_MS })).body;
    },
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
  // A damaged batch leaves the times unknown.
  const found = await listOffsets(context, request, { signal }).catch((error: unknown) =>
    isMillraceError(error) ? [] : Promise.reject(error),
  );
  return found.flatMap(({ offset, timestamp }, index) => {
    const range = ranges[index] as OffsetRange;
    const time = offset === null || offset >= range.end ? null : (timestamp ?? undefined);
    return time === undefined ? [] : [[nameOf(range), time] as const];
  });
}

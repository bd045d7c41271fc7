// The requests that health checks send to brokers, and for which `Admin` has no method.

import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { AdminContext } from "../calls/call.js";
import { mapBounded } from "../calls/map-bounded.js";
import { listOffsets } from "../topics/partition-offsets.js";
import { collectWork, describeWork } from "./group-work.js";
import { type BrokerFacts, nameOf, type OffsetRange } from "./work-sources.js";

/** The signals of the checks usually end a question earlier. */
const REQUEST_TIMEOUT_MS = 30_000;

export function brokerFactsOf(client: AdminContext["client"]): BrokerFacts {
  const context = { client, timeoutMs: REQUEST_TIMEOUT_MS };
  return {
    group: (groupId, signal) => describeWork(context, groupId, { signal }),
    groups: (groupIds, signal) => collectWork(context, groupIds, signal),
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

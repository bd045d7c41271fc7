// The records that the page's address asks for: found by a search, or arriving.

import { type ConsumerRecord, partitionForKey } from "millrace";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { isUtc } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { client } from "../data/records.js";
import { decodedPart, loadSchemas, shownRecord } from "../schemas/decoded-records.js";
import { type LiveState, type LiveWatch, watchLive } from "./live.js";
import {
  type From,
  parseFrom,
  parseTime,
  type Ranges,
  rangesOf,
  type Stretch,
} from "./positions.js";
import { RecordSearch, type SearchState } from "./record-search.js";
import { jsonKeyMatcherOf, keyMatcherOf, matcherOf } from "./search.js";
import type { RecordQuery } from "./toolbar.js";

/** The records of the first page, and of each "Load more". */
export const PAGE = 100;

const RANGES_EVERY_MS = 3_000;

interface Filter {
  readonly matches: (record: ConsumerRecord) => boolean;
  readonly missingFields: () => readonly string[];
}

export interface Records extends Filter {
  readonly from: From;
  readonly to: From | undefined;
  /** The ranges that the search covers. */
  readonly scope: Ranges | undefined;
  /** Whether the topic has gained or lost records in those ranges since the search began. */
  readonly hasChanged: boolean;
  readonly search: SearchState | undefined;
  readonly live: LiveState | undefined;
  readonly error: unknown;
  /** Looks up the ranges with every matching record that is acknowledged now; undefined for a live list. */
  wholeScope(): Promise<Ranges | undefined>;
  /** Looks for more. */
  more(): void;
  stop(): void;
  /** Starts the search again, over the present ranges. */
  retry(): Promise<void>;
}

/** Timestamps may be out of order, so a range of time is a filter, and no range of offsets. */
function filterOf(query: RecordQuery, from: From, to: From | undefined): Filter {
  const matches = matcherOf(query.search, isUtc.value);
  const [isKey, isJsonKey] = [keyMatcherOf(query.key), jsonKeyMatcherOf(query.key)];
  const fromMs = from.kind === "time" ? from.atMs : Number.NEGATIVE_INFINITY;
  const untilMs = to?.kind === "time" ? to.atMs : Number.POSITIVE_INFINITY;
  return {
    missingFields: matches.missingFields,
    matches(record) {
      const shown = shownRecord(record);
      const hasKey = (): boolean =>
        isKey(record) || (decodedPart(record, "key") !== undefined && isJsonKey(shown));
      return (
        record.timestamp >= fromMs &&
        record.timestamp < untilMs &&
        (query.key === "" || hasKey()) &&
        matches(shown)
      );
    },
  };
}

/**
 * Returns the partition that Millrace's and Java's producers would choose today. Other producers
 * and earlier partition counts place the key elsewhere, so the search reads all partitions.
 */
const likelyPartitionOf = (key: string, partitionCount: number): number | undefined =>
  key === "" ? undefined : partitionForKey(new TextEncoder().encode(key), partitionCount);

/** Leaders answer in any order. */
const textOf = (scope: Ranges | undefined): string =>
  (scope?.ranges ?? [])
    .map(({ from, partition, to }) => (from < to ? `${partition} ${from} ${to}` : ""))
    .filter(Boolean)
    .sort()
    .join();

function useLive(
  topic: string,
  partitions: readonly number[],
  filter: Filter | undefined,
  isNewTopic: boolean,
): LiveState | undefined {
  const isFirst = useRef(isNewTopic);
  const [state, setState] = useState<LiveState>();
  const watch = useRef<LiveWatch>(undefined);
  useEffect(() => {
    setState(undefined);
    const isHeld = (): boolean => (document.querySelector(".record-table")?.scrollTop ?? 0) > 0;
    watch.current =
      filter &&
      watchLive({ ...filter, client, topic, prepare: loadSchemas, isHeld, onState: setState });
    return watch.current?.stop;
  }, [filter]);
  useEffect(() => {
    watch.current?.include(partitions, isFirst.current);
    isFirst.current = false;
  }, [filter, partitions.length]);
  return filter && state;
}

/**
 * @param options.follows whether the search starts again by itself when the topic changes
 * @param options.isNewTopic whether the topic was created while its view was open
 */
export function useRecords(
  topic: string,
  partitionCount: number,
  query: RecordQuery,
  { follows = false, isNewTopic = false } = {},
): Records {
  const name = [topic, ...Object.values(query)];
  const from = useMemo(() => parseFrom(query.from), [query.from]);
  const isLive = from.kind === "live";
  const to = useMemo(
    () => (query.to === "" || isLive ? undefined : parseTime(query.to)),
    [query.to, isLive],
  );
  const filter = useMemo(() => filterOf(query, from, to), name);
  const partitions =
    query.partition === ""
      ? Array.from({ length: partitionCount }, (_, index) => index)
      : [Number(query.partition)];
  const [mistake] = [from, to].flatMap((each) => (each?.kind === "invalid" ? each.error : []));
  const live = useLive(topic, partitions, isLive ? filter : undefined, isNewTopic);

  const readScope = async (
    isolation: Stretch["isolation"] = "committed",
  ): Promise<Ranges | undefined> =>
    isLive || mistake ? undefined : await rangesOf(topic, partitions, { from, isolation });
  const present = usePolling(() => readScope(), RANGES_EVERY_MS, name);
  // Rows must not move under the reader, so the search keeps the ranges of its start.
  const [begun, setBegun] = useState<{ readonly filter: Filter; readonly scope: Ranges }>();
  const scope = begun?.filter === filter ? begun.scope : undefined;
  const [found, setFound] = useState<{ readonly filter: Filter; readonly search: SearchState }>();
  const search = found?.filter === filter ? found.search : undefined;
  const hasChanged =
    scope !== undefined &&
    present.data?.failures.length === 0 &&
    textOf(present.data) !== textOf(scope);
  const begin = (ranges: Ranges | undefined): void => ranges && setBegun({ filter, scope: ranges });
  const isIdle = search?.status !== "reading";
  useEffect(() => {
    if (scope === undefined || (hasChanged && isIdle && (follows || search?.totalRecords === 0))) {
      begin(present.data);
    }
  }, [present.data]);
  const running = useRef<RecordSearch>(undefined);
  useEffect(() => {
    const own =
      scope &&
      new RecordSearch({
        ...scope,
        ...filter,
        client,
        topic,
        likelyPartition: likelyPartitionOf(query.key, partitionCount),
        newestFirst: from.kind === "latest",
        prepare: loadSchemas,
        onState(state) {
          // A repeated search shows the earlier rows until it has its own.
          const isEarly = follows && search !== undefined && state.status === "reading";
          if (running.current === own && !isEarly) {
            setFound({ filter, search: state });
          }
        },
      });
    running.current = own;
    void own?.find(Math.max(PAGE, (follows && search?.found.length) || 0));
    return () => own?.stop();
  }, [scope]);
  return {
    ...filter,
    from,
    to,
    scope,
    hasChanged,
    search,
    live,
    error: mistake ?? (live ?? search)?.error ?? (present.data ? undefined : present.error),
    wholeScope: () => readScope("uncommitted"),
    more: () => void running.current?.find((search?.found.length ?? 0) + PAGE * 5),
    // The polling reports a failure.
    retry: () => readScope().then(begin, () => undefined),
    stop: () => running.current?.stop(),
  };
}

// The records that the page's address asks for: found by a search, or arriving.

import { type ConsumerRecord, partitionForKey } from "millrace";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { client } from "../data/records.js";
import { loadSchemas, shownRecord } from "../schemas/decoded-records.js";
import { type LiveState, watchLive } from "./live.js";
import { type From, parseFrom, rangesOf } from "./positions.js";
import { RecordSearch, type SearchState } from "./record-search.js";
import { keyMatcherOf, matcherOf } from "./search.js";
import type { RecordQuery } from "./toolbar.js";

/** The records of the first page, and of each "Load more". */
export const PAGE = 100;

export interface Records {
  readonly from: From;
  readonly search: SearchState | undefined;
  readonly live: LiveState | undefined;
  readonly error: unknown;
  /** Looks for as many more. */
  more(): void;
  /** Reads on until `count` records are found. Resolves to undefined after `stop`, or a failure. */
  upTo(count: number): Promise<SearchState | undefined>;
  stop(): void;
  /** Starts the search again. */
  retry(): void;
}

function matcherFor(query: RecordQuery): (record: ConsumerRecord) => boolean {
  const matches = matcherOf(query.search);
  const isKey = keyMatcherOf(query.key);
  return (record) => {
    const shown = shownRecord(record);
    return (query.key === "" || isKey(shown)) && matches(shown);
  };
}

/**
 * Returns the partition that Millrace's and Java's producers would choose today. Other producers
 * and earlier partition counts place the key elsewhere, so the search reads all partitions.
 */
const likelyPartitionOf = (key: string, partitionCount: number): number | undefined =>
  key === "" ? undefined : partitionForKey(new TextEncoder().encode(key), partitionCount);

export function useRecords(topic: string, partitionCount: number, query: RecordQuery): Records {
  const [state, setState] = useState<Pick<Records, "search" | "live" | "error">>(nothing);
  const running = useRef<RecordSearch | undefined>(undefined);
  const [attempt, setAttempt] = useState(0);
  // A time such as "10m" is fixed when it is entered, so the page shows the moment that it read
  // from. Showing times in another zone keeps the records.
  const from = useMemo(() => parseFrom(query.from), [query.from, attempt]);
  useEffect(() => {
    let isOver = false;
    setState(nothing);
    running.current = undefined;
    if (from.kind === "invalid") {
      setState({ ...nothing, error: from.error });
      return undefined;
    }
    const partitions =
      query.partition === ""
        ? Array.from({ length: partitionCount }, (_, index) => index)
        : [Number(query.partition)];
    const matches = matcherFor(query);
    if (from.kind === "live") {
      const onState = (live: LiveState): void => setState({ ...nothing, live, error: live.error });
      const isHeld = (): boolean => (document.querySelector(".record-table")?.scrollTop ?? 0) > 0;
      return watchLive({
        client,
        topic,
        partitions,
        prepare: loadSchemas,
        matches,
        isHeld,
        onState,
      });
    }
    rangesOf(topic, partitions, from).then(
      (ranges) => {
        if (!isOver) {
          const newestFirst = from.kind === "latest";
          const onState = (search: SearchState): void => {
            if (!isOver) {
              setState({ ...nothing, search, error: search.error });
            }
          };
          const search = new RecordSearch({
            ...ranges,
            client,
            topic,
            likelyPartition: likelyPartitionOf(query.key, partitionCount),
            newestFirst,
            prepare: loadSchemas,
            matches,
            onState,
          });
          running.current = search;
          void search.find(PAGE);
        }
      },
      (error: unknown) => {
        if (!isOver) {
          setState({ ...nothing, error });
        }
      },
    );
    return () => {
      isOver = true;
      running.current?.stop();
    };
  }, [topic, partitionCount, from, ...Object.values(query)]);
  const upTo: Records["upTo"] = async (count) => await running.current?.find(count);
  return {
    ...state,
    from,
    more: () => void upTo((state.search?.found.length ?? 0) + PAGE * 5),
    upTo,
    retry: () => setAttempt(attempt + 1),
    stop: () => running.current?.stop(),
  };
}

const nothing = { search: undefined, live: undefined, error: undefined };

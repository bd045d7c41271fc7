// The one way in which views load data. A hidden tab sends no requests.

import { signal } from "@preact/signals";
import { QueryCache, QueryClient, useQuery } from "@tanstack/preact-query";
import { useRef, useState } from "preact/hooks";
import { isLoginNeeded } from "./cluster.js";
import { isGone, isRefusal, isUnauthenticated } from "./errors.js";

/** A failed request is repeated after this time, also where a response would never be. */
const FAILED_EVERY_MS = 3_000;
/** Each refusal enters the audit log. */
const REFUSED_EVERY_MS = 60_000;

/** The broker's word that the earlier data no longer exists for this user. */
const voidsData = (error: unknown): boolean => isRefusal(error) || isGone(error);

/** The oldest data on the page whose renewal has failed. */
export const outdated = signal<{ readonly atMs: number; readonly error: unknown } | undefined>(
  undefined,
);

const queryCache = new QueryCache({
  onError(error, query) {
    isLoginNeeded.value ||= isUnauthenticated(error);
    if (voidsData(error)) {
      query.setState({ data: undefined });
    }
  },
});

queryCache.subscribe(() => {
  const [oldest] = queryCache
    .findAll({ type: "active" })
    .map(({ state }) => state)
    .filter(({ data, error }) => data !== undefined && error !== null && !voidsData(error))
    .sort((one, other) => one.dataUpdatedAt - other.dataUpdatedAt);
  if (oldest?.error !== outdated.peek()?.error) {
    outdated.value = oldest && { atMs: oldest.dataUpdatedAt, error: oldest.error };
  }
});

export const queries = new QueryClient({
  queryCache,
  defaultOptions: {
    // The client retries by itself, and a broker on this machine needs no network.
    queries: { retry: false, networkMode: "always", gcTime: 0, structuralSharing: false },
  },
});

let lastId = 0;

export interface Polled<T> {
  readonly data: T | undefined;
  /** The error of the last request. If `data` is from an earlier one, the page's frame says so. */
  readonly error: unknown;
}

/** The signal aborts when the result is no longer needed. */
type Load<T> = (signal: AbortSignal) => Promise<T>;

function useLoaded<T>(load: Load<T>, key: unknown, everyMs: number | "once"): Polled<T> {
  const [id] = useState(() => ++lastId);
  const { data, error, errorUpdatedAt } = useQuery(
    {
      queryKey: [id, key],
      // The library takes no undefined as a result.
      queryFn: async ({ signal: stop }) => ({ value: await load(stop) }),
      staleTime: everyMs === "once" ? "static" : 0,
      refetchInterval({ state }) {
        if (state.error === null) {
          return everyMs !== "once" && everyMs;
        }
        return isRefusal(state.error) ? REFUSED_EVERY_MS : FAILED_EVERY_MS;
      },
    },
    queries,
  );
  // The library forgets the error of a query without data while it tries again.
  const failure = useRef<unknown>(undefined);
  failure.current =
    error ?? (data === undefined && errorUpdatedAt > 0 ? failure.current : undefined);
  return { data: data?.value, error: failure.current };
}

/**
 * Calls `load` at once, when `key` changes, after each action, and `everyMs` after each response.
 * @param everyMs 0 for data that does not change by itself
 * @param key any value that JSON can express
 */
export const usePolling = <T>(load: Load<T>, everyMs: number, key: unknown = ""): Polled<T> =>
  useLoaded(load, key, everyMs);

/** Loads once for each `key`, so that a dialog acts on exactly what it has shown. */
export const useSnapshot = <T>(load: Load<T>, key: unknown = ""): Polled<T> =>
  useLoaded(load, key, "once");

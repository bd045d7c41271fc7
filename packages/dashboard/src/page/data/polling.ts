// Polls while the page is visible: a hidden tab sends no requests.

import { useEffect, useRef, useState } from "preact/hooks";
import { watched } from "./cluster.js";

export interface Polled<T> {
  readonly data: T | undefined;
  /** The error of the last request; the data may be from an earlier one. */
  readonly error: unknown;
  reload(): void;
}

/**
 * `load` is called at once, when `key` changes, and `everyMs` after each response; 0: only when
 * asked to.
 */
export function usePolling<T>(
  load: () => Promise<T>,
  everyMs: number,
  key: unknown = "",
): Polled<T> {
  const [state, setState] = useState<{ key: unknown; data?: T; error?: unknown }>({ key });
  const [round, setRound] = useState(0);
  const latest = useRef(load);
  latest.current = load;
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      clearTimeout(timer);
      if (!document.hidden) {
        try {
          const data = await watched(latest.current());
          if (!isOver) {
            setState({ key, data });
          }
        } catch (error) {
          if (!isOver) {
            setState((before) => (before.key === key ? { ...before, error } : { key, error }));
          }
        }
      }
      if (!isOver && everyMs > 0) {
        timer = setTimeout(() => void ask(), everyMs);
      }
    };
    const onVisible = (): void => {
      if (!document.hidden) {
        void ask();
      }
    };
    void ask();
    document.addEventListener("visibilitychange", onVisible);
    return () => {
      isOver = true;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", onVisible);
    };
  }, [key, everyMs, round]);
  const isCurrent = state.key === key;
  return {
    data: isCurrent ? state.data : undefined,
    error: isCurrent ? state.error : undefined,
    reload: () => setRound((before) => before + 1),
  };
}

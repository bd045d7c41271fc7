// Records that a consumer could not process: why, and sending them again when it can.

import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import { admin, cluster } from "../../data/cluster.js";
import { isRefusal } from "../../data/errors.js";
import { count } from "../../data/format.js";
import { type Polled, usePolling, useSnapshot } from "../../data/polling.js";
import { listLetters } from "../../data/records.js";
import { link, route } from "../../data/router.js";
import { useWork } from "../../data/use-work.js";
import { Empty, Pending, Snippet } from "../../ui/bits.js";
import { LetterList } from "./letter-list.js";
import "./dead-letters.css";

const code = `await consumer.run(handle, {
  retry: { attempts: 5 },
  deadLetter: "orders-dead",
});`;

/** A user who may not read the cluster's statistics gets the topics by their roles. */
function useLetterTopics(): Polled<
  readonly { readonly topic: string; readonly open: number | null }[]
> {
  const work = useWork();
  const isRefused = isRefusal(work.error);
  const named = usePolling(
    async () => (isRefused ? await admin.describeTopics() : []),
    5_000,
    isRefused,
  );
  const topics = named.data?.filter((it) => it.ok && it.role?.role === "letters");
  return isRefused
    ? { data: topics?.map(({ name }) => ({ topic: name, open: null })), error: named.error }
    : { data: work.data?.deadLetters, error: work.error };
}

/** Resolves to the first of the topics that has an open letter of the group. */
async function topicOfGroup(
  group: string,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<string | undefined> {
  for (const topic of topics) {
    const found = await listLetters(
      { client: cluster(), topic, signal },
      { filter: { group }, limit: 1 },
    ).catch((error: unknown) => (isRefusal(error) ? undefined : Promise.reject(error)));
    if (found?.letters.length) {
      return topic;
    }
  }
  return undefined;
}

export function DeadLettersView({ topic }: { readonly topic: string | undefined }): JSX.Element {
  const { data, error } = useLetterTopics();
  // The view stays on its first topic while the counts change.
  const first = useRef<string>(undefined);
  first.current ??= (data?.find(({ open }) => open !== 0) ?? data?.[0])?.topic;
  const group = topic === undefined ? route.value.query.get("group") : null;
  const names = data?.map((each) => each.topic) ?? [];
  const own = useSnapshot(
    async (signal) => ({ topic: group ? await topicOfGroup(group, names, signal) : undefined }),
    [group, names],
  );
  const chosen = topic ?? (group ? own.data?.topic : first.current);
  return (
    <>
      <div class="head">
        <h1>Dead letters</h1>
        <nav class="choices fill" aria-label="Dead-letter topics">
          {data?.map(({ open, topic: name }) => (
            <a
              key={name}
              href={link(["dead-letters", name], { group: route.value.query.get("group") ?? "" })}
              aria-current={name === chosen ? "page" : undefined}
            >
              {name} {open !== null && <b>{count(open)}</b>}
            </a>
          ))}
        </nav>
      </div>
      {chosen !== undefined ? (
        <LetterList key={chosen} topic={chosen} />
      ) : data === undefined || own.data === undefined ? (
        <Pending error={error ?? own.error} />
      ) : group ? (
        <Empty title={`${group} has no open dead letters`} />
      ) : (
        <Empty title="No dead letters found">
          <p>
            A record that a handler fails on again and again can go to a topic of its own, so that
            those behind it are not held up. A topic appears here when its first record is a dead
            letter.
          </p>
          <Snippet label="the code" code={code} />
        </Empty>
      )}
    </>
  );
}

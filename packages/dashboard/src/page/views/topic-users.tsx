// Names the readers and the delayed records that a topic's deletion would affect.

import type { JSX } from "preact";
import { admin, reason } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { readWork } from "../data/work.js";
import { Problem } from "../ui/bits.js";

async function effectsOf(topic: string): Promise<string[]> {
  const [{ groups }, listed, { counts }] = await Promise.all([
    readWork(),
    admin.listGroups(),
    admin.scheduled.list({ limit: 0 }),
  ]);
  const queues = new Set(
    listed.filter(({ type }) => type === "share").map(({ groupId }) => groupId),
  );
  const readers = groups
    .filter(({ memberCount, topics }) => memberCount > 0 && topics.includes(topic))
    .map(
      ({ groupId }) => `The ${queues.has(groupId) ? "queue" : "group"} ${groupId} is reading it.`,
    );
  const delayed = counts.get(topic) ?? 0;
  return delayed === 0
    ? readers
    : [...readers, `${plural(delayed, "delayed record")} will not be delivered.`];
}

export function TopicUsers({ topic }: { readonly topic: string }): JSX.Element {
  const { data, error } = usePolling(() => effectsOf(topic), 0, topic);
  if (data !== undefined) {
    return <Problem error={data.join(" ") || undefined} />;
  }
  return (
    <p class="quiet">
      {error === undefined
        ? "Checking its readers and delayed records…"
        : `Its readers and delayed records could not be checked: ${reason(error)}`}
    </p>
  );
}

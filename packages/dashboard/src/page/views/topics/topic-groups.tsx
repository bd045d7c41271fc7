// The groups that consume a topic, with their lag in that topic.

import type { JSX } from "preact";
import { usePolling } from "../../data/polling.js";
import { groupsOfTopic } from "../../data/work.js";
import { Empty, Pending, Snippet } from "../../ui/bits.js";
import { GroupsTable } from "../groups/groups.js";
import { consumerCode } from "../snippets.js";

export function TopicGroups({ topic }: { readonly topic: string }): JSX.Element {
  const { data, error } = usePolling(() => groupsOfTopic(topic), 5_000, topic);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const { groups, notes } = data;
  return (
    <>
      {groups.length > 0 ? (
        <>
          <p class="quiet">Lag and Behind count only the records of {topic}.</p>
          <GroupsTable groups={groups} />
        </>
      ) : (
        <Empty title={notes.length > 0 ? "No group is visible" : "No group reads this topic"}>
          <p>
            A group remembers how far it is, and shares the partitions among its members. This makes
            one:
          </p>
          <Snippet label="the code" code={consumerCode(topic)} />
        </Empty>
      )}
      {notes.map((note) => (
        <p class="quiet" key={note}>
          {note}
        </p>
      ))}
    </>
  );
}

// The groups that consume a topic.

import type { JSX } from "preact";
import { useWork } from "../../data/use-work.js";
import { Empty, Pending, Snippet } from "../../ui/bits.js";
import { GroupsTable } from "../groups/groups.js";
import { isWhole, SilentNodes } from "../silent-nodes.js";
import { consumerCode } from "../snippets.js";

export function TopicGroups({ topic }: { readonly topic: string }): JSX.Element {
  const { data, error } = useWork();
  // A group that could not be checked may read the topic too.
  const groups = data?.groups.filter(
    ({ failure, topics }) => topics.includes(topic) || failure !== null,
  );
  if (data === undefined || groups === undefined) {
    return <Pending error={error} />;
  }
  return groups.length > 0 ? (
    <GroupsTable groups={groups} />
  ) : !isWhole(data.traffic) ? (
    <SilentNodes traffic={data.traffic} effect="groups that it coordinates are not listed" />
  ) : (
    <Empty title="No group reads this topic">
      <p>
        A group remembers how far it is, and shares the partitions among its members. This makes
        one:
      </p>
      <Snippet label="the code" code={consumerCode(topic)} />
    </Empty>
  );
}

// A queue's failed jobs. The brokers list them.

import type { FailedRecord, JobPosition } from "millrace";
import type { JSX } from "preact";
import { cluster } from "../data/cluster.js";
import { count } from "../data/format.js";
import type { QueueFigures } from "../data/queues.js";
import { listLetters } from "../data/records.js";
import { link } from "../data/router.js";
import { deadLetterTopicOf } from "../data/shared.js";
import { type Choice, LetterActions } from "../views/dead-letters/letter-actions.js";
import { filterName, jobFilter } from "./job-filter.js";
import { JobList } from "./job-list.js";
import { isFiltering, readMatches } from "./job-pages.js";
import { storedJobs } from "./job-sources.js";

const placeOf = (job: JobPosition | undefined): string => `${job?.partition} ${job?.offset}`;

/** Chooses a group's letters in the dead-letter topic that is named after their source. */
const choiceOf = (group: string, source: string): Choice => ({
  topic: deadLetterTopicOf(source),
  filter: { group, source },
});

/** Resolves to the open letters of exactly these jobs of one topic. A `jobId` spares reading all others. */
export async function lettersOfJobs(
  groupId: string,
  {
    jobs,
    signal,
    topic: source,
  }: {
    topic: string;
    jobs: readonly (JobPosition & { readonly jobId?: string })[];
    signal: AbortSignal;
  },
): Promise<Choice> {
  const { filter, topic } = choiceOf(groupId, source);
  const places = new Set(jobs.map(placeOf));
  const find = async (jobIds?: string[]): Promise<FailedRecord[]> => {
    const { letters } = await listLetters(
      { client: cluster(), topic, signal },
      { filter: { ...filter, jobIds } },
    );
    return letters.filter(({ origin }) => places.has(placeOf(origin)));
  };
  const byId = await find(jobs.flatMap(({ jobId }) => jobId ?? []));
  return { topic, letters: byId.length === places.size ? byId : await find() };
}

export function FailedJobs({
  groupId,
  queue,
}: {
  readonly groupId: string;
  readonly queue: QueueFigures;
}): JSX.Element {
  if (!queue.topics.includes(groupId)) {
    return (
      <p>
        Only a queue with its topic's name has a known dead-letter topic. See its{" "}
        <a href={link(["dead-letters"], { group: groupId })}>dead letters</a>.
      </p>
    );
  }
  const filter = jobFilter();
  const source = storedJobs(groupId, "failed");
  const choose = async (signal: AbortSignal): Promise<Choice> => {
    if (!isFiltering(filter)) {
      return choiceOf(groupId, groupId);
    }
    const { jobs } = await readMatches(source, {
      ...filter,
      most: Number.POSITIVE_INFINITY,
      signal,
    });
    return await lettersOfJobs(groupId, { topic: groupId, jobs, signal });
  };
  const { failed } = queue;
  const all = failed === undefined || queue.isFailedUpperBound ? "all" : `all ${count(failed)}`;
  return (
    <>
      <LetterActions
        key={filterName()}
        subject={isFiltering(filter) ? "all matches" : all}
        disabled={failed === 0}
        choose={choose}
      />
      <JobList label="failed jobs" groupId={groupId} source={source} />
    </>
  );
}

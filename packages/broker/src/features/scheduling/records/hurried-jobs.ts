// A delayed job may reuse an id if it is due after that id's window. `retryNow` moves it into the window,
// where its topic would drop it as a duplicate. Such a job becomes a replacement, which is always stored.

import { textBytes } from "@millrace/client-core";
import { formatIdMark, MillraceError, RECORD_MARK_HEADER } from "@millrace/protocol";
import type { SchedulerServices } from "../delivery/spool.js";
import type { Entry } from "../waiting/entry.js";
import { takenIds } from "./topic-questions.js";

/**
 * Resolves to the job as a replacement, if only its new time would make it a duplicate.
 * @throws MillraceError `LEADER_NOT_AVAILABLE` if the topic cannot tell, because the job might be lost
 */
export async function hurriedJob(
  services: SchedulerServices,
  entry: Entry | undefined,
  dueAtMs: number,
): Promise<Entry | undefined> {
  const id = entry?.label?.name;
  if (entry?.jobToken === undefined || !id || entry.isReplacement === true) {
    return undefined;
  }
  const isDropped = async (job: Entry): Promise<boolean> => {
    const { differs, isComplete } = await takenIds(services, job.topicId, [job]);
    if (!isComplete) {
      throw new MillraceError(
        "LEADER_NOT_AVAILABLE",
        "the queue's leader cannot tell whether the job's id is taken, so the job stays delayed; try again",
      );
    }
    return differs.has(job);
  };
  if (!(await isDropped({ ...entry, dueAtMs })) || (await isDropped(entry))) {
    return undefined;
  }
  const mark = { key: RECORD_MARK_HEADER, value: textBytes(formatIdMark(id, { rule: "replace" })) };
  return { ...entry, headers: [...entry.headers.filter(({ key }) => key !== mark.key), mark] };
}

// A job's one id, as its sender and its worker each work it out.

import { findJob, type JobQuery } from "@millrace/client-admin";
import { QueueRecord } from "@millrace/client-consumer";
import type { RecordMetadata } from "@millrace/client-producer";
import {
  asJobToken,
  delayedJobId,
  JOB_TOKEN_HEADER,
  jobIdAt,
  parseDelayedId,
  RECORD_COPY_HEADER,
} from "@millrace/protocol";

/** Returns the id for a handler. Any sender can copy a name into its headers, so a broker checks such a name. */
export function checkedJobId(
  query: JobQuery,
  record: QueueRecord,
  ownId: string | undefined,
): string | Promise<string> {
  const name = ownId ?? asJobToken(record.header(JOB_TOKEN_HEADER));
  if (name === undefined) {
    return jobIdAt(record);
  }
  const isOwn =
    (ownId !== undefined || QueueRecord.jobOf(record).isDelivery) &&
    !record.headers.some(({ key }) => key === RECORD_COPY_HEADER);
  return isOwn
    ? name
    : findJob(query, record).then(
        ({ status }) => (status.state === "unknown" ? name : status.jobId),
        (error: unknown) => {
          const { offset, partition, topic } = record;
          query.context.client.runtime.logger.warn(
            { topic, partition, offset, error: String(error) },
            "no broker could check the id that a job has copied, so its handler gets that id as jobId",
          );
          return name;
        },
      );
}

export function jobIdOfSent(sent: RecordMetadata, ownId: string | undefined): string {
  if (ownId !== undefined) {
    return ownId;
  }
  const scheduled = sent.id === undefined ? undefined : parseDelayedId(sent.id);
  return scheduled === undefined ? jobIdAt(sent) : delayedJobId(scheduled);
}

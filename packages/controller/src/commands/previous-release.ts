// The commands that brokers of 0.10.0 send during an upgrade. Such a broker asks for a mark before it
// first uses a feature, and waits until the metadata has it. Of the marks, this release reads only that of
// unique schedules.

import type { MetadataImage } from "../image/metadata-image.js";
import { plainText, storedTable } from "../image/stored-table.js";
import { MARK_KEY } from "../image/unique-schedules.js";
import type { CommandOutcome } from "./command.js";

type Empty = Record<string, never>;

function enable(image: MetadataImage, resources: readonly string[]): CommandOutcome<Empty> {
  const records = resources
    .map((resource) =>
      storedTable({ resource, rows: plainText, subject: "a feature's mark", isRestored: true }),
    )
    .filter((mark) => !mark.has(image, MARK_KEY))
    .map((mark) => mark.record(MARK_KEY, "true"));
  return { ok: true, records, response: {} };
}

const enabling =
  (...resources: string[]) =>
  (image: MetadataImage, _request: Empty): CommandOutcome<Empty> =>
    enable(image, resources);

export const markCommands = {
  enableQueuesAndStreams: enabling("queues"),
  enableParkedJobs: enabling("queues", "parked-jobs"),
  enableRemovedJobs: enabling("queues", "removed-jobs"),
  enableFailurePages: enabling("queues", "failure-pages"),
  enableAppendIds: enabling("transactional-append-ids"),
  /** This release sends it too, with `isUnique`. */
  enableSchedules: (
    image: MetadataImage,
    request: { readonly replaces?: boolean; readonly isUnique?: boolean },
  ): CommandOutcome<Empty> =>
    enable(image, [
      "schedules",
      ...(request.replaces === true ? ["replacements"] : []),
      ...(request.isUnique === true ? ["unique-schedules"] : []),
    ]),
} as const;

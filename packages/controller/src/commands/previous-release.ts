// The commands that brokers of 0.10.0 send during an upgrade. Such a broker asks for a flag before it
// first uses a feature, and waits until the metadata has it. Of the flags, this release reads only that of
// unique schedules.

import type { MetadataImage } from "../image/metadata-image.js";
import { plainText, storedTable } from "../image/stored-table.js";
import { FLAG_KEY } from "../image/unique-schedules.js";
import type { CommandOutcome } from "./command.js";

type Empty = Record<string, never>;

function enable(image: MetadataImage, resources: readonly string[]): CommandOutcome<Empty> {
  const records = resources
    .map((resource) =>
      storedTable({ resource, rows: plainText, subject: "a feature's flag", isRestored: true }),
    )
    .filter((flag) => !flag.has(image, FLAG_KEY))
    .map((flag) => flag.record(FLAG_KEY, "true"));
  return { ok: true, records, response: {} };
}

const enabling =
  (...resources: string[]) =>
  (image: MetadataImage, _request: Empty): CommandOutcome<Empty> =>
    enable(image, resources);

export const flagCommands = {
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

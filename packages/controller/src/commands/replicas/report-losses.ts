// Brokers report lost records, and an operator clears the reports.

import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { LOSSES_MAX, type Loss, losses, lossKey } from "../../partitions/losses.js";
import type { CommandOutcome } from "../command.js";

export interface ReportLossesRequest {
  readonly added: readonly Loss[];
  /** The keys of the losses whose copies have been erased. */
  readonly erased: readonly string[];
}

export function reportLosses(
  image: MetadataImage,
  { added, erased }: ReportLossesRequest,
): CommandOutcome<null> {
  return { ok: true, records: lossRecords(image, added, erased), response: null };
}

/** Returns the changes of the table. If it is full, the unconfirmed records give way. */
export function lossRecords(
  image: MetadataImage,
  added: readonly Loss[],
  erased: readonly string[] = [],
): readonly MetadataRecord[] {
  if (added.length + erased.length === 0) {
    return [];
  }
  const before = losses.all(image);
  const erasedKeys = new Set(erased);
  const staying = [...before].flatMap(([key, loss]): Loss[] => {
    if (!erasedKeys.has(key)) {
      return [loss];
    }
    const withoutCopy = { ...loss, file: null, copiedEndOffset: loss.firstOffset };
    return loss.kind === "unconfirmed" ? [] : [withoutCopy];
  });
  const isNotice = ({ kind }: Loss): number => Number(kind === "unconfirmed");
  const kept = [...staying, ...added.filter((loss) => !before.has(lossKey(loss)))]
    .filter(({ topicId }) => image.topicsById.has(topicId))
    .sort((one, other) => isNotice(one) - isNotice(other))
    .slice(0, LOSSES_MAX);
  const after = new Map(kept.map((loss) => [lossKey(loss), loss]));
  return [
    ...[...before.keys()].filter((key) => !after.has(key)).map((key) => losses.record(key, null)),
    ...[...after].flatMap(([key, loss]) =>
      before.get(key) === loss ? [] : losses.record(key, loss),
    ),
  ];
}

/** @param keys those that the operator has seen, so that a loss that is reported meanwhile stays */
export function clearLosses(
  image: MetadataImage,
  { keys }: { readonly keys: readonly string[] },
): CommandOutcome<null> {
  const records = keys
    .filter((key) => losses.has(image, key))
    .map((key) => losses.record(key, null));
  return { ok: true, records, response: null };
}

// Refuses a new limit of a batch's size under which every write would fail. A stored or copied one stays valid.

import { canonicalTopicConfigValue } from "@millrace/storage";
import { failure, type ItemResult } from "../command.js";

export const BATCH_LIMIT_KEY = "max.message.bytes";

/** A batch's header, and a record without content. */
const BATCH_BYTES_MIN = 68;

/** @param key the topic's setting, or the broker's */
export function batchLimitProblem(
  value: string | undefined,
  key = BATCH_LIMIT_KEY,
): ItemResult | undefined {
  const bytes = value && canonicalTopicConfigValue(BATCH_LIMIT_KEY, value);
  return bytes && Number(bytes) < BATCH_BYTES_MIN
    ? failure(
        "INVALID_CONFIG",
        `${key}=${value} would refuse every record, because the smallest batch has ${BATCH_BYTES_MIN} bytes`,
      )
    : undefined;
}

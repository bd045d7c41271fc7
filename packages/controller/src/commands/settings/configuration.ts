// The command that keeps the start-up values in force.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import { settlingRecords } from "../../image/start-up-values.js";
import { loginRolloutRecords } from "../../security/acl-default.js";
import type { CommandOutcome } from "../command.js";

/** Puts the common values in force after a broker has left, or has been down for long. */
export function settleConfiguration(
  image: MetadataImage,
  { absent }: { readonly absent: readonly NodeId[] },
): CommandOutcome<null> {
  const records = [...settlingRecords(image, absent), ...loginRolloutRecords(image, { absent })];
  return { ok: true, records, response: null };
}

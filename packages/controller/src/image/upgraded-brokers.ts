import { MillraceError } from "@millrace/protocol";
import type { MetadataImage } from "./metadata-image.js";
import { olderBrokers } from "./metadata-version.js";

/**
 * Refuses what a broker of the previous release would ignore.
 * @param subject what is asked for, such as "acls enforce --off"
 * @throws MillraceError `UNSUPPORTED_VERSION`
 */
export function demandUpgradedBrokers(
  image: Pick<MetadataImage, "brokers">,
  subject: string,
): void {
  const older = olderBrokers(image);
  if (older.length > 0) {
    const message = `${subject} needs this release on all brokers: first upgrade broker ${older.join(", ")}`;
    throw new MillraceError("UNSUPPORTED_VERSION", message, { fatal: false });
  }
}

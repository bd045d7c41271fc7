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
  const message = olderBrokersProblem(image, subject);
  if (message !== undefined) {
    throw new MillraceError("UNSUPPORTED_VERSION", message, { fatal: false });
  }
}

/** Returns the message of that refusal; undefined if all brokers run this release. */
export function olderBrokersProblem(
  image: Pick<MetadataImage, "brokers">,
  subject: string,
): string | undefined {
  const older = olderBrokers(image);
  return older.length === 0
    ? undefined
    : `${subject} needs this release on all brokers: first upgrade broker ${older.join(", ")}`;
}

// Removes what was derived from a log while some of its records could not be read.

import { DELAY_INDEX_SUFFIX, isRunFileName } from "../files/segment-name.js";
import type { SegmentLocation } from "../segment/segment-indexes.js";
import { removeSnapshotsBeyond } from "../state/producer-snapshots.js";

/**
 * A start that could not read on from the damage stored nothing of the producers behind it. The
 * indexes are built again, and then mark the gaps that are left.
 */
export async function removeDerived(
  location: Omit<SegmentLocation, "baseOffset">,
  firstLostOffset: number,
): Promise<void> {
  const { directory, fileSystem } = location;
  await removeSnapshotsBeyond(location, firstLostOffset);
  for (const { name } of await fileSystem.readDirectory(directory)) {
    if (isRunFileName(name) || name.endsWith(DELAY_INDEX_SUFFIX)) {
      await fileSystem.removeFile(`${directory}/${name}`);
    }
  }
  await fileSystem.syncDirectory(directory);
}

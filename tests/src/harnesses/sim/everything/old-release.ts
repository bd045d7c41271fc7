// Brokers that report the `metadata.version` of the previous release, until they are replaced.

import { METADATA_VERSION_MAX } from "@millrace/controller";
import { type Planted, submitting } from "../cluster/planted-bugs.js";
import type { Site } from "../site.js";

export class OldRelease {
  /** The cluster that still has old brokers. */
  site: Site | undefined;
  /** Brokers that start from now on run the new release. */
  isReplaced = false;

  plant(planted: Planted): Planted {
    const { changeBroker = (parts) => parts } = planted;
    const reporting = submitting("registerBroker", (request: object) => ({
      ...request,
      maxMetadataVersion: METADATA_VERSION_MAX - 1,
    }));
    return {
      ...planted,
      changeBroker: (parts) => changeBroker(this.isReplaced ? parts : reporting(parts)),
    };
  }
}

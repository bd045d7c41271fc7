// A planned promotion that could not block its source leaves two clusters that take writes. Pure.

import { pasteable } from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import type { Problem } from "../partitions/problem.js";
import { mirrorsOf } from "./mirror-entries.js";

/** The promotion stores this note with its mirror, and health finds it by this text. */
export const SOURCE_NOT_BLOCKED =
  "the promotion could not block the source, so records that are written there later do not arrive here";

export const unblockedSources = (image: MetadataImage): Problem[] =>
  [...mirrorsOf(image).values()]
    .filter(({ notes, state }) => state === "promoted" && notes.includes(SOURCE_NOT_BLOCKED))
    .map(({ name }) => ({
      code: "source-not-blocked",
      severity: "notice",
      message: `Mirror ${name}: ${SOURCE_NOT_BLOCKED}. Keep producers away from it. After you have reversed the mirror or retired the source, end this notice here (${pasteable`millrace mirrors delete ${name}`}).`,
    }));

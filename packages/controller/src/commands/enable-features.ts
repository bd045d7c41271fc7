// The commands that set the marks of features.

import {
  appendIdsMark,
  type FeatureMark,
  failurePagesMark,
  hasMark,
  MARK_KEY,
  parkedJobsMark,
  queuesMark,
  removedJobsMark,
  replacementsMark,
  schedulesMark,
  uniqueSchedulesMark,
} from "../image/feature-marks.js";
import type { MetadataImage } from "../image/metadata-image.js";
import type { CommandOutcome } from "./command.js";

type Empty = Record<string, never>;

function enable(image: MetadataImage, marks: readonly FeatureMark[]): CommandOutcome<Empty> {
  const missing = marks.filter((mark) => !hasMark(image, mark));
  return { ok: true, records: missing.map((mark) => mark.record(MARK_KEY, "true")), response: {} };
}

export const enableQueuesAndStreams = (image: MetadataImage, _request: Empty) =>
  enable(image, [queuesMark]);

export const enableParkedJobs = (image: MetadataImage, _request: Empty) =>
  enable(image, [queuesMark, parkedJobsMark]);

export const enableRemovedJobs = (image: MetadataImage, _request: Empty) =>
  enable(image, [queuesMark, removedJobsMark]);

export const enableFailurePages = (image: MetadataImage, _request: Empty) =>
  enable(image, [queuesMark, failurePagesMark]);

export const enableAppendIds = (image: MetadataImage, _request: Empty) =>
  enable(image, [appendIdsMark]);

export const enableSchedules = (
  image: MetadataImage,
  request: { readonly replaces?: boolean; readonly isUnique?: boolean },
) =>
  enable(image, [
    schedulesMark,
    ...(request.replaces === true ? [replacementsMark] : []),
    ...(request.isUnique === true ? [uniqueSchedulesMark] : []),
  ]);

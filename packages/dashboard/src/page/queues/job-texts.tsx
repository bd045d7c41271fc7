// The short forms of a job's times and progress.

import { json } from "millrace";
import type { JSX } from "preact";
import { duration, fullTime } from "../data/format.js";

export function When({ atMs }: { readonly atMs: number }): JSX.Element {
  const span = duration(Math.abs(atMs - Date.now()));
  return <time title={fullTime(atMs)}>{atMs > Date.now() ? `in ${span}` : `${span} ago`}</time>;
}

/** Shows `{ percent: 40 }` as "40 %", a text as it is, and anything else as JSON. */
export function progressText(progress: unknown): string {
  const { percent, ...rest } = Object(progress);
  if (typeof percent === "number") {
    const more = Object.keys(rest).length === 0 ? "" : ` ${json().serialize(rest)}`;
    return `${Math.floor(percent)} %${more}`;
  }
  return typeof progress === "string" ? progress : String(json().serialize(progress));
}

// What health and `cluster losses` advise for a copy of lost records.

import type { ResponseOf } from "../apis.js";
import { pasteable } from "../command-text/pasteable.js";

type Loss = ResponseOf<"listLosses">["losses"][number];

/** Returns undefined for a copy that has no record to send, or whose topic clients cannot write. */
export function resendAdvice({ file, isSettled, kind, nodeId, topic }: Loss): string | undefined {
  if (file === null || isSettled === true || topic.startsWith("__")) {
    return undefined;
  }
  const resend = pasteable`millrace log resend ${file}`;
  return kind === "unconfirmed"
    ? `On broker ${nodeId}, first look at ${pasteable`millrace log dump ${file} --records`}, because the application may have sent these records again. If it has not: ${resend}`
    : `On broker ${nodeId}: ${resend}`;
}

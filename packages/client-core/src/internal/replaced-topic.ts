// The warning of every reader whose topic a switch-over has moved away.

import type { ClientRuntime } from "@millrace/runtime";
import { warnerOf } from "../options/unknown-options.js";

export const replacedTopicText = (topic: string): string =>
  `topic ${topic} may be outdated here, because its mirror in another cluster took over; connect to that cluster`;

/** Logs once for each topic. */
export function warnOfReplacedTopic({ logger }: ClientRuntime, topic: string): void {
  warnerOf(logger)(replacedTopicText(topic), "continuing");
}

// A stream application purges the records of its `keyBy` topics once it has processed them. Their
// effect is in its changelog and its outputs, so a mirror that missed them has lost nothing.

import type { SourceView } from "../sources/source.js";

/** Returns whether the topic is `APPLICATION.NAME`, and only its application deletes records. */
export function isPurged({ topics }: SourceView, name: string): boolean {
  const config = topics.get(name)?.config ?? {};
  const keepsAll = config["retention.ms"] === "-1" && config["retention.bytes"] === "-1";
  const applications = Array.from(name.matchAll(/\./g), ({ index }) => name.slice(0, index));
  return (
    keepsAll &&
    config["cleanup.policy"] === "delete" &&
    applications.some((each) => topics.has(`${each}.topology`) && topics.has(`${each}.changelog`))
  );
}

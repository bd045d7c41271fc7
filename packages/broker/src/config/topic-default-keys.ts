// A broker's keys that set a topic key for all topics, and the hint for a user who wrote a key that
// no broker has.

import { nearestOf } from "@millrace/client-core";
import { isClusterSetting, topicDefaultKeys, topicDefaultMeaning } from "@millrace/controller";
import { isTopicConfigKey } from "@millrace/storage";

export { topicDefaultKeys, topicDefaultMeaning };

/**
 * Returns the hint after "unknown key": a similar key, or the broker key for all topics. Empty when
 * nothing is near.
 */
export function brokerKeyHint(name: string, brokerKeys: readonly string[]): string {
  if (isTopicConfigKey(name)) {
    const forAll = Object.entries(topicDefaultKeys).find(([, topicKey]) => topicKey === name)?.[0];
    return forAll === undefined
      ? "; it is a topic's: millrace topics alter NAME --set"
      : `; it is a topic's, and ${forAll} sets it for all topics`;
  }
  if (isClusterSetting(name)) {
    return `; it is a setting of the running cluster: millrace config set ${name}=VALUE`;
  }
  const meant = nearestOf(name, [...brokerKeys, ...Object.keys(topicDefaultKeys)]);
  return meant === undefined ? "" : `; did you mean ${meant}?`;
}

// Decides where a replay may write without being told. A letter names its source in a header, which
// every writer of the dead-letter topic can set. The caller often has more rights than those
// writers have, so the header alone must not choose the target.

import { aclPrincipals, type TopicImage, tokens } from "@millrace/controller";
import { type DecodedRecord, originalHeaders, rangesAt } from "@millrace/protocol";
import { narrowed } from "../../../security/permissions.js";
import { sameBytes } from "../../../util/same-bytes.js";
import type { LetterTopic, StoredLetter } from "./letter-topic.js";
import { PeerLog } from "./peer-log.js";

export const isSame = (one: Uint8Array | null, other: Uint8Array | null): boolean =>
  one === null || other === null ? one === other : sameBytes(one, other);

function isCopyOf(letter: StoredLetter, record: DecodedRecord): boolean {
  const [own, others] = [originalHeaders(letter.headers), originalHeaders(record.headers)];
  return (
    isSame(letter.key, record.key) &&
    isSame(letter.value, record.value) &&
    own.length === others.length &&
    own.every(({ key, value }, at) => key === others[at]?.key && isSame(value, others[at].value))
  );
}

/**
 * Whether every writer of the dead-letter topic may read the group and the source. Such a user can
 * move the group back anyway, so a replay for that group gives them no new power.
 */
function mayWritersRepeat(
  { broker, image: { name } }: LetterTopic,
  source: string,
  group: string,
): boolean {
  const { callers, controller, runtime } = broker;
  const permissionsOf = (principal: string): Parameters<typeof narrowed>[0] =>
    callers.counted === "none" ? undefined : callers.permissionsOf(principal);
  // A token may have fewer rights than its owner.
  const ofTokens = tokens(controller.image).flatMap(({ expiresAtMs, owner, rights }) =>
    rights && expiresAtMs > runtime.clock.nowMs() ? narrowed(permissionsOf(owner), rights) : [],
  );
  return [...aclPrincipals(controller.image).map(permissionsOf), ...ofTokens].every(
    (it) =>
      !it?.may("write", "topic", name) ||
      (it.may("read", "group", group) && it.may("read", "topic", source)),
  );
}

/** Resolves to the letters that may go to their own group, because the source holds their records. */
export async function findProven(
  topic: LetterTopic,
  source: TopicImage,
  letters: readonly StoredLetter[],
): Promise<Set<StoredLetter>> {
  const harmless = [...Map.groupBy(letters, ({ group }) => group)].flatMap(([group, own]) =>
    group !== null && mayWritersRepeat(topic, source.name, group) ? own : [],
  );
  const proven = new Set<StoredLetter>();
  for (const [partition = -1, own] of Map.groupBy(harmless, ({ place }) => place?.partition)) {
    if (source.partitions[partition] !== undefined) {
      const claims = Map.groupBy(own, ({ place }) => place?.offset ?? 0);
      const log = await PeerLog.open(topic.broker, source, partition);
      for await (const record of log.records(rangesAt([...claims.keys()]))) {
        for (const letter of claims.get(record.offset)?.filter((it) => isCopyOf(it, record)) ??
          []) {
          proven.add(letter);
        }
      }
    }
  }
  return proven;
}

// Begins a reversal on the old source. Each topic of the pattern is truncated to its promotion, is
// replaced by the promoted cluster's topic of that name, or stays and is named in a warning.

import type { TopicImage } from "@millrace/controller";
import {
  type AlterMirrorRequest,
  blankEntry,
  isRestoring,
  type Mirror,
  type MirroredTopic,
  mirrorsOf,
} from "@millrace/controller";
import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { entryOf, isInactive, isOriginal } from "../phases.js";
import { replacedHistory, reversedHistory } from "../plan/follow-history.js";
import { allPartitions } from "../plan/follow-topics.js";
import type { MirrorBroker } from "../services.js";
import { invalid, isKafka } from "../sources/settings.js";
import type { SourceTopic, SourceView } from "../sources/source.js";
import { covers, matchingTopics, withSchemaScope } from "../topics.js";
import type { MirrorServices } from "../workers/worker.js";
import { describeRemote, isRepeated, refusal, requested } from "./begin-mirror.js";

type Promotion = NonNullable<SourceTopic["promotion"]>;

type Fate =
  | { readonly kind: "saving"; readonly entry: MirroredTopic }
  | { readonly kind: "following" }
  | { readonly kind: "staying"; readonly reason: string };

interface Reversal {
  readonly broker: MirrorBroker;
  readonly name: string;
  readonly view: SourceView;
}

/**
 * The request's address is the promoted mirror's cluster. A repeated request takes up the topics
 * whose names have appeared there since.
 */
export async function reverseMirror(
  { broker, own, secrets }: MirrorServices,
  request: RequestOf<"alterMirror">,
): Promise<ResponseOf<"alterMirror">> {
  const wanted = requested(request);
  const { address, credentials, name } = wanted;
  if (isKafka(address) || wanted.isOnce || wanted.last !== null) {
    throw invalid("a reversal follows all records of another Millrace cluster");
  }
  const existing = mirrorsOf(broker.controller.image).get(name);
  const opened = existing && secrets.opened(existing);
  const isAgain = opened !== undefined && isRepeated(opened, { ...opened, address, credentials });
  if (existing && !isAgain && !isInactive(existing)) {
    throw refusal(`cannot reverse the mirror ${name}: it is ${existing.state} in this cluster`);
  }
  const view = await describeRemote(broker, { ...wanted, pattern: "*" });
  const reversal = { broker, name, view };
  const { image } = broker.controller;
  const [promotion] = [...image.topicsById.values()].flatMap(
    (topic) => promotionOf(reversal, topic) ?? [],
  );
  if (promotion === undefined) {
    if (isAgain) {
      return {};
    }
    throw refusal(
      `${address} has no promoted mirror ${name} with a complete copy of this cluster's topics`,
    );
  }
  const { pattern, schemas } = promotion;
  const topics: AlterMirrorRequest["topics"][number][] = [];
  const warnings: string[] = [];
  const promoted = matchingTopics(image, pattern, true).filter(
    (topic) => covers(pattern, topic.name) || promotionOf(reversal, topic),
  );
  for (const topic of promoted) {
    const fate = fateOf(reversal, topic);
    if (fate.kind === "saving") {
      topics.push({ topicId: topic.topicId, entry: fate.entry });
    } else if (fate.kind === "staying") {
      warnings.push(`the reversal leaves topic ${topic.name} as it is: ${fate.reason}`);
    }
  }
  if (existing === undefined || !isAgain) {
    const revision = existing?.revision ?? -1;
    const mirror: Mirror = { ...wanted, pattern, revision, remoteClusterId: view.clusterId };
    // The promoted cluster may have continued in this cluster's range of schema ids.
    const changes = { topics, leavesSchemaGap: true };
    await own.store(withSchemaScope(await secrets.sealed(mirror), schemas), changes);
  } else if (topics.length > 0) {
    await own.store(existing, { topics });
  }
  for (const warning of warnings) {
    broker.runtime.logger.warn({ mirror: name }, warning);
  }
  return { warnings };
}

/** Returns the promotion of this topic's copy, if the mirror to reverse has made that copy. */
function promotionOf({ broker, name, view }: Reversal, topic: TopicImage): Promotion | undefined {
  const { lineage = [], promotion } = view.topics.get(topic.name) ?? {};
  const isCopy = promotion?.sourceTopicId === topic.topicId && lineage.at(-1) === broker.clusterId;
  return isCopy && promotion.mirror === name ? promotion : undefined;
}

/** @throws MillraceError `POLICY_VIOLATION` if the reversal would undo a later promotion */
function fateOf(reversal: Reversal, topic: TopicImage): Fate {
  const { broker, name, view } = reversal;
  const { image } = broker.controller;
  const { topicId } = topic;
  const before = entryOf(image, topicId);
  if (!isOriginal(before) && before.mirror === name) {
    return { kind: "following" };
  }
  const source = view.topics.get(topic.name);
  if (source === undefined) {
    const reason =
      "the promoted cluster has no such topic, or hides it from the login, so this may be the only copy of its records";
    return { kind: "staying", reason };
  }
  const saving = {
    ...blankEntry,
    mirror: name,
    phase: "saving" as const,
    sourceTopicId: source.topicId,
    generation: Math.max(source.generation, before.generation),
    lineage: [...source.lineage.filter((id) => id !== broker.clusterId), view.clusterId],
    starts: allPartitions(source).map(({ startOffset }) => startOffset),
  };
  const promotion = promotionOf(reversal, topic);
  if (promotion !== undefined) {
    if (before.generation >= source.generation || !isOriginal(before)) {
      throw refusal(`cannot reverse topic ${topic.name}: it is a mirror, or was promoted later`);
    }
    const { aborted, cuts, handOver } = promotion;
    const promoted = { ...source, clusterId: view.clusterId };
    const history = reversedHistory(broker, { topicId, before }, promoted);
    return { kind: "saving", entry: { ...saving, cuts, aborted, handOver, ...history } };
  }
  const otherMirror = before.phase === "writable" ? source.promotion?.mirror : before.mirror;
  if (otherMirror !== undefined && otherMirror !== name) {
    return { kind: "staying", reason: `it belongs to the mirror ${otherMirror}` };
  }
  if (source.isMirror || source.blockedBy !== null || isRestoring(image, topicId)) {
    return { kind: "staying", reason: "it is read-only in one of the two clusters" };
  }
  // The two topics share only their name. Without a fork, every record here counts as lost.
  const history = replacedHistory(broker, topicId, source);
  return { kind: "saving", entry: { ...saving, history, restoredFrom: before.restoredFrom } };
}

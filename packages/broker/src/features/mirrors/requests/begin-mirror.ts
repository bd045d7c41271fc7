// Creates a mirror. The request asks the other cluster first, so that a wrong address, a refused
// login or a loop fails it.

import { type Mirror, mirrorsOf } from "@millrace/controller";
import { topicPatternProblem } from "@millrace/groups";
import {
  isMillraceError,
  MillraceError,
  type RequestOf,
  type ResponseOf,
  reasonOf,
} from "@millrace/protocol";
import { copyWarnings, sourceNotes, storedNotes } from "../notes.js";
import { checkNewTopic } from "../plan/follow-topics.js";
import { causeOf } from "../problems.js";
import type { MirrorBroker } from "../services.js";
import { KafkaCluster } from "../sources/kafka-cluster.js";
import { openSource } from "../sources/open-source.js";
import { checkRemote, invalid, isKafka } from "../sources/settings.js";
import type { SourceView } from "../sources/source.js";
import { blankMirror, checkNoLoop, isPattern, matchingTopics, withSchemaScope } from "../topics.js";
import type { MirrorServices } from "../workers/worker.js";

type Request = RequestOf<"alterMirror">;

const CREATION_WAIT_MS = 5_000;
const CREATION_POLL_MS = 20;

export const refusal = (message: string): MillraceError =>
  new MillraceError("POLICY_VIOLATION", message);

/**
 * Describes the other cluster. An outbound mirror gets no topics.
 * @throws MillraceError `INVALID_REQUEST` for any failure there, so that the client does not take
 *   it for one of its own connection or login
 */
export async function describeRemote(broker: MirrorBroker, mirror: Mirror): Promise<SourceView> {
  checkRemote(mirror);
  let view: SourceView;
  let remote: KafkaCluster | ReturnType<typeof openSource> | undefined;
  try {
    remote = mirror.isOutbound
      ? new KafkaCluster(broker.runtime, mirror)
      : openSource(broker, mirror);
    view =
      remote instanceof KafkaCluster
        ? {
            clusterId: (await remote.metadata()).clusterId,
            schemasEndOffset: -1,
            topics: new Map(),
          }
        : await remote.describe();
  } catch (error) {
    const isOld = isMillraceError(error) && error.code === "UNSUPPORTED_VERSION";
    const what =
      causeOf(error) === "login" ? "refuses the mirror" : isOld ? "is too old" : "cannot be read";
    const isTls = reasonOf(error).includes("certificate");
    const hint = isTls
      ? ". A mirror trusts the certificate that --remote-ca or --remote-fingerprint names"
      : "";
    throw invalid(`${mirror.address} ${what}: ${reasonOf(error)}${hint}`);
  } finally {
    await remote?.close();
  }
  if (view.clusterId === broker.clusterId) {
    throw refusal(`${mirror.address} is this cluster: that is a loop`);
  }
  return view;
}

export function requested(request: Request): Mirror {
  const { address, copiesGroups, copiesSchemas, credentials, isOnce, isOutbound, last, name } =
    request;
  const pattern = request.topics ?? name;
  const problem =
    topicPatternProblem(pattern) ??
    (topicPatternProblem(name) && "its name has only letters, digits and . _ - * ?") ??
    (address === null ? "it needs the other cluster's address" : undefined);
  if (problem !== undefined) {
    throw invalid(`cannot ${request.action} the mirror: ${problem}`);
  }
  if (isOutbound && (!isKafka(address ?? "") || isOnce || last !== null)) {
    throw invalid(
      "only Apache Kafka can be a target, and it gets all records; to copy to Millrace, create the mirror there",
    );
  }
  const mirror = {
    ...blankMirror,
    name,
    pattern,
    address: address ?? "",
    credentials,
    isOutbound,
    last,
    isOnce,
    copiesGroups,
    copiesSchemas,
    bytesPerSecond: request.bytesPerSecond ?? 0,
  };
  return withSchemaScope(mirror, request.schemas);
}

/** A repeated request finds its own mirror. */
export const isRepeated = (existing: Mirror | undefined, wanted: Mirror): boolean =>
  existing?.state === "running" &&
  Object.entries(wanted).every(
    ([key, value]) =>
      ["failure", "notes", "remoteClusterId", "revision"].includes(key) ||
      JSON.stringify(value) === JSON.stringify(existing[key as keyof Mirror]),
  );

export async function createMirror(
  { broker, own, secrets }: MirrorServices,
  request: Request,
): Promise<ResponseOf<"alterMirror">> {
  const { image } = broker.controller;
  const mirror = requested(request);
  const { address, isOutbound, name, pattern } = mirror;
  const existing = mirrorsOf(image).get(name);
  if (isRepeated(existing && secrets.opened(existing), mirror)) {
    return mirror.isOnce
      ? { warnings: copyWarnings(broker, await describeRemote(broker, mirror)) }
      : {};
  }
  if (existing !== undefined) {
    const message = `the mirror ${name} exists already; delete it, or give this one another name`;
    throw new MillraceError("DUPLICATE_RESOURCE", message);
  }
  const view = await describeRemote(broker, mirror);
  const { clusterId, topics } = view;
  const sent = isOutbound ? matchingTopics(image, pattern) : [];
  if (topics.size + sent.length === 0 && (!isPattern(pattern) || mirror.isOnce)) {
    const where = isOutbound ? "this cluster" : address;
    throw new MillraceError("RESOURCE_NOT_FOUND", `${where} has no topic ${pattern}`);
  }
  for (const topic of sent) {
    checkNoLoop(broker, topic, clusterId);
  }
  for (const topic of topics.values()) {
    checkNewTopic(broker, topic);
  }
  const notes = isOutbound ? [] : storedNotes(sourceNotes(broker, mirror, view));
  await own.store(await secrets.sealed({ ...mirror, remoteClusterId: clusterId, notes }));
  // The planner creates the topics. If it fails, the listing has the reason.
  const { clock } = broker.runtime;
  const deadlineMs = clock.monotonicMs() + CREATION_WAIT_MS;
  const isMissing = (topic: string): boolean => !broker.controller.image.topicsByName.has(topic);
  while ([...topics.keys()].some(isMissing) && clock.monotonicMs() < deadlineMs) {
    await clock.sleep(CREATION_POLL_MS);
  }
  return mirror.isOnce ? { warnings: copyWarnings(broker, view) } : {};
}

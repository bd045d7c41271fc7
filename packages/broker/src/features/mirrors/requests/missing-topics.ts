// Names the topics that a mirror's queues need, and that its promotion would leave behind. Without its
// steps a job would repeat them, and without its children a parent would fail.

import {
  type Mirror,
  mirroredTopics,
  mirrorsOf,
  queueObjects,
  roleOf,
  type TopicImage,
} from "@millrace/controller";
import {
  batchHeaders,
  LATEST_TIMESTAMP,
  pasteable,
  queueTopicNames,
  readBatch,
  reasonOf,
} from "@millrace/protocol";
import { DECOMPRESSED_BYTES_MAX } from "../../../partitions/appending/compressed-contents.js";
import { STORED } from "../../../partitions/partition.js";
import type { Access } from "../../../security/access.js";
import { factsOf } from "../../queues/shared.js";
import { openSource } from "../sources/open-source.js";
import { type OwnTopic, topicsOf } from "../topics.js";
import type { MirrorServices } from "../workers/worker.js";

/** The search for the queues of children ends after this time. */
const SEARCH_MS = 15_000;

/** Resolves to the other topics of the source's queues. Without a role, as at a source of the previous release, the name counts. */
async function queuesAtSource(
  { broker, secrets }: MirrorServices,
  mirror: Mirror,
): Promise<Map<string, readonly string[]>> {
  const source = openSource(broker, secrets.opened(mirror));
  try {
    const { topics } = await source.describe();
    const { queues = [] } = (await source.groupMetadata?.()) ?? {};
    const suffixed =
      queues.length > 0 ? (await source.describe(`${mirror.pattern}-*`)).topics : topics;
    const objects = new Map(queues.map((it) => [it.groupId, it]));
    const lacksRole = (name: string): boolean => suffixed.has(name) && !suffixed.get(name)?.role;
    return new Map(
      Array.from(topics.values(), ({ name, queueTopics }) => {
        const { createdTopics = [], subscriptions = [] } = objects.get(name) ?? {};
        const named = subscriptions.includes(name) ? Object.values(queueTopicNames(name)) : [];
        const all = new Set([...(queueTopics ?? createdTopics), ...named.filter(lacksRole)]);
        return [name, [...all]];
      }),
    );
  } finally {
    await source.close();
  }
}

/** Adds the queues in which the runs of this copy have started children. */
async function findChildren(
  { broker, own }: MirrorServices,
  steps: TopicImage,
  found: Set<string>,
  endMs: number,
): Promise<void> {
  const { clock, compute } = broker.runtime;
  const options = { compute, maxDecompressedBytes: DECOMPRESSED_BYTES_MAX };
  const addChildren = async (records: Uint8Array): Promise<void> => {
    for (const { header, position } of batchHeaders(records)) {
      for (const record of header.isControl ? [] : await readBatch(records, position, options)) {
        const queue = factsOf(record)?.queue;
        if (typeof queue === "string") {
          found.add(queue);
        }
      }
    }
  };
  for (const { partition } of steps.partitions) {
    const end = await own.offsetAt(steps, partition, LATEST_TIMESTAMP);
    for (let offset = await own.startOffset(steps, partition); offset < end;) {
      if (clock.monotonicMs() > endMs) {
        throw new Error("it takes too long");
      }
      const { nextOffset, records } = await own.read(steps, partition, offset, STORED);
      await addChildren(records);
      offset = nextOffset;
    }
  }
}

export async function missingTopics(
  services: MirrorServices,
  name: string,
  access: Access,
): Promise<string[]> {
  const { controller, runtime } = services.broker;
  const mirror = mirrorsOf(controller.image).get(name);
  const copies = mirror && !mirror.isOutbound ? topicsOf(controller.image, mirror, "copying") : [];
  const isOfQueue = ({ topic }: OwnTopic): boolean =>
    queueObjects.has(controller.image, topic.name) ||
    roleOf(controller.image, topic.topicId) !== undefined;
  if (mirror === undefined || copies.length === 0) {
    return [];
  }
  const missing: string[] = [];
  const queues = await queuesAtSource(services, mirror).catch((error: unknown) => {
    if (copies.some(isOfQueue)) {
      missing.push(
        `The source could not be asked for its queues' topics: ${reasonOf(error)}. If it is lost, promote with --now.`,
      );
    }
    return undefined;
  });
  const { image } = controller;
  const faultOf = (topic: string, remedy: string): string[] => {
    const here = image.topicsByName.get(topic);
    const entry = here && mirroredTopics(image).get(here.topicId);
    if (here === undefined) {
      return [
        `which is not copied. ${remedy}: ${pasteable`millrace mirrors create ${topic} --from ${mirror.address}`}`,
      ];
    }
    if (entry?.phase === "copying") {
      return entry.mirror === name
        ? []
        : [
            `which has a mirror of its own. Promote that too: ${pasteable`millrace mirrors promote ${entry.mirror}`}`,
          ];
    }
    return entry?.lineage.includes(mirror.remoteClusterId)
      ? []
      : ["and the topic of that name here is no copy of it."];
  };
  const endMs = runtime.clock.monotonicMs() + SEARCH_MS;
  for (const queue of copies
    .map(({ topic }) => topic.name)
    .filter((it) => access.shows("topic", it))) {
    const others = queues?.get(queue) ?? [];
    const steps = copies.find(({ topic }) => topic.name === queueTopicNames(queue).steps)?.topic;
    const children = new Set<string>();
    if (steps !== undefined) {
      await findChildren(services, steps, children, endMs).catch((error: unknown) =>
        missing.push(
          `The steps of ${queue} could not be searched for the queues of children: ${reasonOf(error)}.`,
        ),
      );
    }
    missing.push(
      ...others.flatMap((topic) =>
        faultOf(topic, "Let the mirror's login read it, or give it a mirror").map(
          (fault) => `The queue ${queue} also has the topic ${topic}, ${fault}`,
        ),
      ),
      ...[...children].flatMap((topic) =>
        faultOf(topic, "Give it a mirror, with a login that may read it").map(
          (fault) => `The queue ${queue} has children in the queue ${topic}, ${fault}`,
        ),
      ),
    );
  }
  return missing;
}

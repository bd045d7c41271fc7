// Prepares the cluster for a run: compares the application with its manifest, and creates the
// internal topics and the manifest at the first start.

import type { TopicDescription } from "@millrace/client-admin";
import { type ClusterClient, refusal, throwIfAborted } from "@millrace/client-core";
import { pasteable, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { StreamsConfig } from "../streams-options.js";
import { INTERNAL_MESSAGE_BYTES } from "../task/pending-work.js";
import { edgesOf } from "../topology/edges.js";
import { type Graph, topicsOf } from "../topology/graph.js";
import { type Layout, layoutOf } from "../topology/layout.js";
import { checkEncodings, encodingsOf } from "./encodings.js";
import {
  changelogOf,
  changeRefusal,
  differences,
  ifExists,
  isInternal,
  MANIFEST_VERSION,
  type Manifest,
  type ManifestTopic,
  readManifest,
  topologyOf,
  writeManifest,
} from "./manifest.js";
import { checkPosition } from "./positions.js";
import { TopicCatalog } from "./topic-catalog.js";

const LIMIT = "max.message.bytes";
const LIMIT_MAX = 2 ** 31 - 1;
/** A record grows by a dead letter's headers, or by its new key. */
const GROWTH_BYTES = 16 * 1024;
/** The application purges its `keyBy` topics itself, because event times may be old. */
const KEEP = { "cleanup.policy": "delete", "retention.ms": -1, "retention.bytes": -1 };
const COMPACT = { "cleanup.policy": "compact" };
/** The timestamps of a `keyBy` topic are event times, so no default of the broker may touch them. */
const OWN_TIMES = {
  "message.timestamp.type": "CreateTime",
  "message.timestamp.after.max.ms": Number.MAX_SAFE_INTEGER,
  "message.timestamp.before.max.ms": Number.MAX_SAFE_INTEGER,
};
/** Compaction and purging skip the active segment, so small segments keep these topics short. */
const SIZES = { "segment.bytes": 32 * 2 ** 20, [LIMIT]: INTERNAL_MESSAGE_BYTES };

/** The facts about the cluster that a run depends on. */
export interface Deployment {
  readonly layout: Layout;
  readonly topicIds: ReadonlyMap<string, string>;
  /** The changelog's id, and its id at the first start, which differs in some copies. */
  readonly changelogIds: readonly string[];
  /** The topics that the application is known to read or write. */
  readonly topics: readonly TopicDescription[];
  /** The time for which the changelog keeps its tombstones. */
  readonly tombstoneMs: number;
}

/**
 * @throws MillraceError `INVALID_CONFIG_VALUE` for a changed application,
 *   `UNKNOWN_TOPIC_OR_PARTITION` for a missing input or output, and the errors of requests
 */
export async function provision(
  client: ClusterClient,
  { graph, config }: { readonly graph: Graph; readonly config: StreamsConfig },
  signal: AbortSignalLike,
): Promise<Deployment> {
  const { name: application, deadLetter } = config;
  const catalog = new TopicCatalog(client, signal);
  const existing = new Map<string, number>();
  for (const { topic } of graph.inputs.filter((input) => !isInternal(input))) {
    existing.set(topic, (await catalog.describe(topic)).partitions.length);
  }
  const keyBySizes = sizesFor(Math.max(...catalog.settings(LIMIT).values()));
  await Promise.all([...graph.sinks.keys()].map((topic) => catalog.describe(topic)));
  const layout = layoutOf(graph, existing);
  const current = (): Manifest => manifestOf(graph, layout, catalog);
  const internal = current().topics.filter(isInternal);

  let stored = await readManifest(client, application, signal);
  if (stored === undefined) {
    const inUse = await createInternalTopics(catalog, internal, keyBySizes);
    if (inUse.length === 0) {
      await catalog.ensure(topologyOf(application), 1, { ...KEEP, ...SIZES });
      await writeManifest(client, application, current(), signal);
    }
    // When several processes start at the same time, the first manifest wins.
    stored = await readManifest(client, application, signal);
    if (stored === undefined) {
      throw refusal(
        `${application} needs new topics named ${inUse.join(", ")}; delete the existing ones, or rename the application`,
      );
    }
  }
  await Promise.all(internal.map(({ name }) => ifExists(catalog.describe(name))));
  const changes = differences(await withOwnIds(client, stored, catalog, signal), current());
  if (changes.length > 0) {
    throw changeRefusal(application, changes);
  }

  checkEventTimes(internal, catalog);
  await checkEncodings(client, graph, stored, signal);
  await recordEdges(client, { graph, deadLetter }, stored, signal);
  await raiseLimits(client, catalog, internal, keyBySizes);

  if (deadLetter !== undefined) {
    const bytes = Math.max(...catalog.settings(LIMIT).values()) + GROWTH_BYTES;
    await catalog.ensure(deadLetter, 1, { "cleanup.policy": "delete", [LIMIT]: bytes });
  }
  // A record may have come from a dead-letter topic, and keep a letter's headers.
  await Promise.all(internal.map(({ name }) => catalog.declare(name, "none", application)));
  if (deadLetter !== undefined && !existing.has(deadLetter)) {
    await catalog.declare(deadLetter, "letters", application);
  }
  return {
    layout,
    topicIds: new Map([...catalog.found].map(([name, { topicId }]) => [name, topicId])),
    changelogIds: [stored, current()].flatMap(({ topics }) =>
      topics.flatMap(({ role, topicId }) => (role === "changelog" ? topicId : [])),
    ),
    topics: [...catalog.found.values()],
    tombstoneMs: catalog.settings("delete.retention.ms").get(changelogOf(application)) as number,
  };
}

/** Returns the sizes of a `keyBy` topic, which takes whatever the inputs take. */
function sizesFor(inputBytes: number): typeof SIZES {
  const bytes = Math.max(SIZES[LIMIT], Math.min(inputBytes + GROWTH_BYTES, LIMIT_MAX));
  return { "segment.bytes": Math.max(SIZES["segment.bytes"], bytes), [LIMIT]: bytes };
}

/** An input's limit may have risen since the first start. Smaller records still pass, so a failure stops no run. */
async function raiseLimits(
  { runtime }: ClusterClient,
  catalog: TopicCatalog,
  topics: readonly ManifestTopic[],
  sizes: typeof SIZES,
): Promise<void> {
  const bytes = sizes[LIMIT];
  for (const { name, role } of bytes > SIZES[LIMIT] ? topics : []) {
    const raised = Object.entries(sizes).filter(
      ([key]) => (catalog.settings(key).get(name) ?? 0) < bytes,
    );
    if (role === "keyBy" && raised.length > 0) {
      await catalog.alter(name, Object.fromEntries(raised)).catch((error: unknown) => {
        const message = `a keyBy topic takes smaller records than the application's inputs; set its ${LIMIT} to ${bytes}`;
        runtime.logger.warn({ topic: name, reason: reasonOf(error) }, message);
      });
    }
  }
}

/** Outputs may change between starts. Only the dashboard reads the edges, so a failure stops no run. */
async function recordEdges(
  client: ClusterClient,
  { deadLetter, graph }: { readonly graph: Graph; readonly deadLetter: string | undefined },
  stored: Manifest,
  signal: AbortSignalLike,
): Promise<void> {
  const edges = edgesOf(graph);
  if (JSON.stringify(edges) === JSON.stringify(stored.edges) && deadLetter === stored.deadLetter) {
    return;
  }
  try {
    await writeManifest(
      client,
      graph.name,
      { ...stored, encodings: encodingsOf(graph), edges, deadLetter },
      signal,
    );
  } catch (error) {
    throwIfAborted(signal);
    const fields = { application: graph.name, reason: reasonOf(error) };
    client.runtime.logger.warn(fields, "cannot update the topology that the dashboard shows");
  }
}

/** @throws MillraceError for a `keyBy` topic that would replace event times, as an earlier release made it */
function checkEventTimes(topics: readonly ManifestTopic[], { found }: TopicCatalog): void {
  const key = "message.timestamp.type";
  for (const { name } of topics.filter(({ role }) => role === "keyBy")) {
    if (found.get(name)?.config.some((it) => it.key === key && it.value !== OWN_TIMES[key])) {
      throw refusal(
        `topic ${name} would replace event times with the broker's: run ${pasteable`millrace topics alter ${name} --set ${key}=${OWN_TIMES[key]}`}`,
      );
    }
  }
}

/** Returns the manifest with this cluster's ids for the topics that a mirror gave new ones. */
export async function withOwnIds(
  client: ClusterClient,
  manifest: Manifest,
  { found }: TopicCatalog,
  signal: AbortSignalLike,
): Promise<Manifest> {
  const topics = manifest.topics.map(async (topic) => {
    const topicId = found.get(topic.name)?.topicId ?? topic.topicId;
    if (topicId === topic.topicId) {
      return topic;
    }
    const place = { topic: topic.name, partition: 0 };
    const checked = await checkPosition(client, place, { offset: 0 }, signal);
    return checked?.formerTopicIds.includes(topic.topicId) ? { ...topic, topicId } : topic;
  });
  return { ...manifest, topics: await Promise.all(topics) };
}

function manifestOf(graph: Graph, layout: Layout, { found }: TopicCatalog): Manifest {
  const changelog = { topic: changelogOf(graph.name), role: "changelog" } as const;
  return {
    version: MANIFEST_VERSION,
    topics: [...graph.inputs, changelog].map(({ topic: name, role }) => ({
      name,
      role,
      partitions: layout.partitions.get(name) ?? layout.tasks,
      topicId: found.get(name)?.topicId ?? "",
    })),
    stores: graph.nodes.flatMap((node) =>
      node.store ? { ...node.store, topics: topicsOf(node) } : [],
    ),
    encodings: encodingsOf(graph),
    edges: edgesOf(graph),
  };
}

/** Returns the topics that exist with records or with another partition count. */
async function createInternalTopics(
  catalog: TopicCatalog,
  topics: readonly ManifestTopic[],
  keyBySizes: typeof SIZES,
): Promise<string[]> {
  const inUse: string[] = [];
  for (const { name, role, partitions: count } of topics) {
    const config =
      role === "keyBy"
        ? { ...KEEP, ...OWN_TIMES, ...keyBySizes }
        : { ...COMPACT, ...OWN_TIMES, ...SIZES };
    const { partitions } = await catalog.ensure(name, count, config);
    if (partitions.length !== count || partitions.some(({ logEndOffset }) => logEndOffset > 0)) {
      inUse.push(name);
    }
  }
  return inUse;
}

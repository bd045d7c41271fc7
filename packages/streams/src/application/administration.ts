// Lists, describes and resets the applications of a cluster.

import { Admin, type GroupLag } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { AbortSource } from "@millrace/client-core";
import {
  isMillraceError,
  type LateRecords,
  lateRecordsIn,
  MillraceError,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import {
  changelogOf,
  ifExists,
  MANIFEST_VERSION,
  type Manifest,
  readManifest,
  TOPOLOGY_SUFFIX,
  topologyOf,
  unless,
} from "./manifest.js";
import { withOwnIds } from "./provision.js";
import { type Standing, standingOf } from "./standing.js";
import { TopicCatalog } from "./topic-catalog.js";

export interface ApplicationDescription extends Omit<Manifest, "version">, Standing {
  readonly name: string;
  readonly tasks: number;
  /** The number of running processes. */
  readonly members: number;
  /** The position and the owner of each input partition. */
  readonly offsets: readonly GroupLag[];
  /** The inputs that have had late records. */
  readonly late: readonly LateRecords[];
}

interface Cancellable {
  readonly signal?: AbortSignalLike | undefined;
}

/** @param options.onRefused gets each application that the user may see, but not read */
export async function listApplications(
  client: ClusterClient,
  {
    onRefused,
    signal,
  }: Cancellable & { readonly onRefused?: (name: string, reason: string) => void } = {},
): Promise<ApplicationDescription[]> {
  const topics = await new Admin({ client }).listTopics({ signal });
  const applications: ApplicationDescription[] = [];
  for (const topic of topics.filter(({ name }) => name.endsWith(TOPOLOGY_SUFFIX))) {
    const name = topic.name.slice(0, -TOPOLOGY_SUFFIX.length);
    // Any topic may have this suffix.
    const found = await unless(
      ["INVALID_CONFIG_VALUE", "GROUP_ID_NOT_FOUND", "OFFSET_OUT_OF_RANGE"],
      describeApplication(client, name, { signal }),
    ).catch((error: unknown) => {
      if (!isMillraceError(error) || !error.code.endsWith("_AUTHORIZATION_FAILED")) {
        throw error;
      }
      onRefused?.(name, error.reason);
    });
    applications.push(...(found ? [found] : []));
  }
  return applications;
}

/** @throws MillraceError `GROUP_ID_NOT_FOUND` for an application that has never started */
export async function describeApplication(
  client: ClusterClient,
  name: string,
  { signal }: Cancellable = {},
): Promise<ApplicationDescription> {
  const manifest = await readManifest(client, name, signal);
  if (manifest === undefined) {
    const message = `there is no stream application ${name}; \`millrace streams list\` shows the names`;
    throw new MillraceError("GROUP_ID_NOT_FOUND", message);
  }
  const admin = new Admin({ client });
  const { deadLetter, edges, stores, topics } = manifest;
  const group = await ifExists(admin.describeGroup(name, { signal }));
  const offsets = (await ifExists(admin.groupLag(name, { signal, allowOffline: true }))) ?? [];
  return {
    name,
    tasks: Math.max(...topics.map(({ partitions }) => partitions)),
    members: group?.members.length ?? 0,
    topics,
    stores,
    edges,
    deadLetter,
    offsets,
    late: lateRecordsIn(offsets),
    ...(await standingOf(client, name, { topics, offsets, signal })),
  };
}

/**
 * Finds the internal topics that the application has created. A topic of such a name that has
 * another id is `foreign`: somebody has created it since.
 */
export async function internalTopicsOf(
  client: ClusterClient,
  { name, topics }: Pick<ApplicationDescription, "name" | "topics">,
  { signal = new AbortSource().signal }: Cancellable = {},
): Promise<{ readonly own: string[]; readonly foreign: string[] }> {
  // A copy of a manifest under another name still names the topics of the original.
  const internal = [
    ...topics
      .filter(({ role }) => role === "changelog")
      .map((topic) => ({ ...topic, name: changelogOf(name) })),
    ...topics.filter((topic) => topic.role === "keyBy" && topic.name.startsWith(`${name}.`)),
  ];
  const catalog = new TopicCatalog(client, signal);
  await Promise.all(internal.map((topic) => ifExists(catalog.describe(topic.name))));
  const manifest = { version: MANIFEST_VERSION, topics: internal, stores: [] };
  const own: string[] = [];
  const foreign: string[] = [];
  for (const topic of (await withOwnIds(client, manifest, catalog, signal)).topics) {
    const found = catalog.found.get(topic.name);
    const isOwn = found === undefined || found.topicId === topic.topicId;
    (isOwn ? own : foreign).push(topic.name);
  }
  return { own, foreign };
}

/**
 * Deletes an application's internal topics, and its group unless `keepOffsets` is set. Returns the
 * deleted topics. After an interrupted reset, the application refuses to start until another one.
 * @throws MillraceError `NON_EMPTY_GROUP` while a process runs; as `describeApplication`
 */
export async function resetApplication(
  client: ClusterClient,
  name: string,
  {
    keepOffsets = false,
    signal,
  }: Cancellable & { readonly keepOffsets?: boolean | undefined } = {},
): Promise<string[]> {
  const { members, topics } = await describeApplication(client, name, { signal });
  if (members > 0) {
    const message = `cannot reset ${name} while it runs; stop its processes first (${members} in the group)`;
    throw new MillraceError("NON_EMPTY_GROUP", message);
  }
  const admin = new Admin({ client });
  const { own: internal } = await internalTopicsOf(client, { name, topics }, { signal });
  for (const topic of internal) {
    await ifExists(admin.deleteTopic(topic, { signal }));
  }
  if (!keepOffsets) {
    await ifExists(admin.deleteGroup(name, { signal }));
  }
  await admin.deleteTopic(topologyOf(name), { signal });
  return [...internal, topologyOf(name)];
}

// Lists, describes and resets the applications of a cluster.

import { Admin, type GroupLag } from "@millrace/client-admin";
import type { ClusterClient } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import {
  changelogOf,
  ifExists,
  isInternal,
  type Manifest,
  readManifest,
  TOPOLOGY_SUFFIX,
  topologyOf,
  unless,
} from "./manifest.js";

export interface ApplicationDescription extends Omit<Manifest, "version"> {
  readonly name: string;
  readonly tasks: number;
  /** The number of running processes. */
  readonly members: number;
  /** The position and the owner of each input partition. */
  readonly offsets: readonly GroupLag[];
}

interface Cancellable {
  readonly signal?: AbortSignalLike | undefined;
}

export async function listApplications(
  client: ClusterClient,
  { signal }: Cancellable = {},
): Promise<ApplicationDescription[]> {
  const topics = await new Admin({ client }).listTopics({ signal });
  const applications: ApplicationDescription[] = [];
  for (const topic of topics.filter(({ name }) => name.endsWith(TOPOLOGY_SUFFIX))) {
    const name = topic.name.slice(0, -TOPOLOGY_SUFFIX.length);
    // Any topic may have this suffix.
    const found = await unless(
      ["INVALID_CONFIG_VALUE", "GROUP_ID_NOT_FOUND", "OFFSET_OUT_OF_RANGE"],
      describeApplication(client, name, { signal }),
    );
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
  const { edges, stores, topics } = manifest;
  const group = await ifExists(admin.describeGroup(name, { signal }));
  return {
    name,
    tasks: Math.max(...topics.map(({ partitions }) => partitions)),
    members: group?.members.length ?? 0,
    topics,
    stores,
    edges,
    offsets: (await ifExists(admin.groupLag(name, { signal }))) ?? [],
  };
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
  const others = topics.filter(isInternal).map((topic) => topic.name);
  const internal = [...new Set([changelogOf(name), ...others])];
  for (const topic of internal) {
    await ifExists(admin.deleteTopic(topic, { signal }));
  }
  if (!keepOffsets) {
    await ifExists(admin.deleteGroup(name, { signal }));
  }
  await admin.deleteTopic(topologyOf(name), { signal });
  return [...internal, topologyOf(name)];
}

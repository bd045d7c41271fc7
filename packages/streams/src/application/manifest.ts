// The manifest records an application's topics and stores at its first start. It is the first
// record of the topic `NAME.topology`. A later record changes only its `encodings`, `edges` and `deadLetter`.

import { topicDeletedError } from "@millrace/client-consumer";
import { type ClusterClient, refusal } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { isMillraceError, pasteable } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Edge } from "../topology/edges.js";
import { readToEnd } from "./read-to-end.js";

/** Also the version of the changelog's entries and of the watermarks. */
export const MANIFEST_VERSION = 1;
const MANIFEST_KEY = "millrace-streams";
export const TOPOLOGY_SUFFIX = ".topology";

export interface ManifestTopic {
  readonly name: string;
  readonly role: "stream" | "table" | "keyBy" | "changelog";
  readonly partitions: number;
  readonly topicId: string;
}

export interface ManifestStore {
  readonly name: string;
  readonly kind: string;
  /** The topics whose records reach the store. */
  readonly topics: readonly string[];
}

/** The `encoding` of the serdes of each `keyBy` topic. */
export type Encodings = Readonly<Record<string, { readonly key: string; readonly value: string }>>;

export interface Manifest {
  readonly version: number;
  readonly topics: readonly ManifestTopic[];
  readonly stores: readonly ManifestStore[];
  /** An earlier release keeps none. */
  readonly encodings?: Encodings | undefined;
  /** For display only. An earlier release keeps none. */
  readonly edges?: readonly Edge[] | undefined;
  /** The dead-letter topic, for display only. */
  readonly deadLetter?: string | undefined;
}

export const changelogOf = (application: string): string => `${application}.changelog`;
export const topologyOf = (application: string): string => application + TOPOLOGY_SUFFIX;
export const isInternal = ({ role }: Pick<ManifestTopic, "role">): boolean =>
  role === "keyBy" || role === "changelog";

/** Resolves with undefined when the work fails with one of these codes. */
export function unless<T>(codes: readonly string[], work: Promise<T>): Promise<T | undefined> {
  return work.catch((error: unknown) =>
    isMillraceError(error) && codes.includes(error.code) ? undefined : Promise.reject(error),
  );
}

export const ifExists = <T>(work: Promise<T>): Promise<T | undefined> =>
  unless(["UNKNOWN_TOPIC_OR_PARTITION", "GROUP_ID_NOT_FOUND"], work);

/**
 * Returns the manifest; undefined before the application's first start.
 * @throws MillraceError `INVALID_CONFIG_VALUE` for a foreign topic, or a newer version
 */
export async function readManifest(
  client: ClusterClient,
  application: string,
  signal: AbortSignalLike | undefined,
): Promise<Manifest | undefined> {
  const topic = topologyOf(application);
  let manifest: Manifest | undefined;
  const read = readToEnd(client, {
    topic,
    partition: 0,
    offset: 0,
    signal,
    onBatch([record]) {
      if (record?.keyText() !== MANIFEST_KEY) {
        throw refusal(`${topic} holds other records than a topology; rename the application`);
      }
      const stored = record.json<Manifest>() ?? undefined;
      manifest = manifest
        ? {
            ...manifest,
            encodings: stored?.encodings ?? manifest.encodings,
            edges: stored?.edges ?? manifest.edges,
            deadLetter: stored?.edges ? stored.deadLetter : manifest.deadLetter,
          }
        : stored;
    },
  });
  await ifExists(read);
  if (manifest !== undefined && manifest.version !== MANIFEST_VERSION) {
    throw refusal(`${topic} has version ${manifest.version}; upgrade @millrace/streams to read it`);
  }
  return manifest;
}

export async function writeManifest(
  client: ClusterClient,
  application: string,
  manifest: Manifest,
  signal: AbortSignalLike,
): Promise<void> {
  await using producer = new Producer({ client });
  const record = { topic: topologyOf(application), partition: 0, key: MANIFEST_KEY };
  await producer.send({ ...record, value: JSON.stringify(manifest) }, { signal });
}

const undoText = (changes: readonly string[]): string =>
  changes.some((change) => change.endsWith(" was deleted"))
    ? "Start it again after `millrace topics restore`"
    : "Undo the change";

function deletionAmong(changes: readonly string[]): Error | undefined {
  const [topic] = changes.flatMap((change) => /^topic (\S+) was deleted$/.exec(change)?.[1] ?? []);
  return topic === undefined ? undefined : topicDeletedError(topic);
}

/** Creates the error for a change that the stored state cannot follow. A deletion is its cause. */
export const changeRefusal = (application: string, changes: readonly string[]) =>
  refusal(
    `${application} differs from its first start: ${changes.join("; ")}. ${undoText(changes)}, give the application a new name, or delete its state with \`${pasteable`millrace streams reset ${application}`}\``,
    deletionAmong(changes),
  );

/** Describes each difference between two manifests. */
export function differences(stored: Manifest, current: Manifest): string[] {
  const factsOf = ({ stores, topics }: Manifest): Map<string, string> =>
    new Map([
      ...topics.map(
        (each) => [`topic ${each.name}`, `${each.role}, ${each.partitions} partitions`] as const,
      ),
      ...stores.map(
        (each) =>
          [`store ${each.name}`, `${each.kind}, from ${each.topics.join(" and ")}`] as const,
      ),
    ]);
  const [before, now] = [factsOf(stored), factsOf(current)];
  const changes = [...new Set([...before.keys(), ...now.keys()])].flatMap((subject) => {
    const [was, is] = [before.get(subject), now.get(subject)];
    if (was === undefined || is === undefined) {
      return `${subject} was ${was === undefined ? "added" : "removed"}`;
    }
    return was === is ? [] : `${subject} was (${was}) and is (${is})`;
  });
  const ids = new Map(current.topics.map(({ name, topicId }) => [name, topicId]));
  const deleted = stored.topics.filter(
    ({ name, topicId }) => (ids.get(name) ?? topicId) !== topicId,
  );
  return [...changes, ...deleted.map(({ name }) => `topic ${name} was deleted`)];
}

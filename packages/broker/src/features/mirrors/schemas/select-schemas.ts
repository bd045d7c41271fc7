// Decides which of the source's schemas a mirror imports, and which conflicts stop a topic. Pure.

import { contextPrefixOf, SchemaMerge, type Version } from "@millrace/schema-registry";
import { covers } from "../topics.js";
import { guidId, type SchemaId } from "./record-ids.js";

export interface Needs {
  /** The mirror's pattern; undefined: every subject is wanted. */
  readonly pattern: string | undefined;
  /** The mirrored topics. */
  readonly topics: ReadonlySet<string>;
  /** The ids that copied records carry. */
  readonly ids: ReadonlySet<SchemaId>;
  /** The subjects here keep their latest versions. */
  readonly keepsLatest: boolean;
}

export interface Selection {
  readonly added: readonly Version[];
  /** The subjects that follow. */
  readonly subjects: ReadonlySet<string>;
  /** The ids that mean the same in both registries after the import. */
  readonly shared: ReadonlySet<SchemaId>;
  /** The conflicts that stop a topic, by the topic that their subject is named after. */
  readonly topicConflicts: ReadonlyMap<string, string>;
  /** The conflicts that stop the topics whose records carry the id. */
  readonly idConflicts: ReadonlyMap<SchemaId, string>;
  /** The reasons why schemas that no topic is known to need stay behind. */
  readonly omissions: readonly string[];
}

export const idsOf = ({ guid, id }: Version): SchemaId[] => [id, guidId(guid)];

const plainName = (subject: string): string => subject.slice(contextPrefixOf(subject).length);

/** Returns the topic of a subject `TOPIC-key` or `TOPIC-value`. */
const topicOf = (subject: string): string | undefined =>
  /^(.+)-(?:key|value)$/.exec(plainName(subject))?.[1];

/**
 * A subject that is named after a record type, or in any other way, can belong to every topic. The
 * form `TOPIC-NAMESPACE.RECORD` names its topic too.
 */
function mayBeUsed(subject: string, pattern: string | undefined): boolean {
  const topic =
    topicOf(subject) ?? /^([\w.-]+)-\w+(?:\.\w+)*\.[A-Z]\w*$/.exec(plainName(subject))?.[1];
  return pattern === undefined || topic === undefined || covers(pattern, topic);
}

/** Adds the versions, and returns those that cannot come, each with its conflict. */
const addAll = (merge: SchemaMerge, versions: readonly Version[]): [Version, string][] =>
  versions.flatMap((version): [Version, string][] => {
    const conflict = merge.add(version);
    return conflict === undefined ? [] : [[version, conflict]];
  });

/** Returns one version for each id, because several subjects can hold it. The first one counts. */
const distinct = (versions: readonly Version[]): Version[] => [
  ...new Map(versions.toReversed().map((version) => [version.id, version])).values(),
];

export function selectSchemas(
  source: readonly Version[],
  own: readonly Version[],
  { ids, keepsLatest, pattern, topics }: Needs,
): Selection {
  const merge = new SchemaMerge(source, own, keepsLatest);
  const isNamed = ({ subject }: Version): boolean => {
    const topic = topicOf(subject);
    return topic !== undefined && topics.has(topic);
  };
  const named = source.filter(isNamed);
  const possible = source.filter((each) => !isNamed(each) && mayBeUsed(each.subject, pattern));
  const carried = distinct(
    [...named, ...possible, ...source].filter((each) => idsOf(each).some((id) => ids.has(id))),
  );
  const subjects = new Set([...named, ...carried].map(({ subject }) => subject));
  const omissions = new Map<string, string>();
  for (const subject of new Set(possible.map((each) => each.subject))) {
    if (subjects.has(subject) || !merge.isUnrelated(subject)) {
      subjects.add(subject);
    } else {
      omissions.set(subject, `subject ${subject} has other schemas here`);
    }
  }
  const followed = source.filter(({ subject }) => subjects.has(subject));
  const topicConflicts = new Map<string, string>();
  const idConflicts = new Map<SchemaId, string>();
  for (const [version, conflict] of addAll(merge, followed)) {
    if (isNamed(version)) {
      topicConflicts.set(topicOf(version.subject) as string, conflict);
    } else {
      omissions.set(version.subject, conflict);
    }
    for (const id of idsOf(version).filter((each) => ids.has(each))) {
      idConflicts.set(id, conflict);
    }
  }
  const present = source.filter((each) => merge.has(each)).flatMap(idsOf);
  return {
    added: merge.added,
    subjects,
    shared: new Set([...own.map(({ guid }) => guidId(guid)), ...present]),
    topicConflicts,
    idConflicts,
    omissions: [...omissions.values()],
  };
}

// Soft deletion hides versions and keeps their ids readable. Hard deletion, which must follow a
// soft one, removes them. Neither frees an id.

import { refusal } from "../registry-error.js";
import { type RegistryRecord, type Version, versionRecord } from "../state/records.js";
import {
  assertWritable,
  type Call,
  existingVersions,
  flag,
  type Plan,
  requestedVersion,
  versionParameter,
} from "./call.js";

/** A soft-deleted schema still decodes records, so it keeps its references from hard deletion. */
function assertUnreferenced(call: Call, versions: readonly Version[], isPermanent: boolean): void {
  const leaving = new Set(versions);
  for (const version of versions) {
    const referrer = call.state
      .referrersOf(version)
      .find((each) => !leaving.has(each) && (isPermanent || !each.deleted));
    if (referrer !== undefined) {
      throw refusal(
        "stillReferenced",
        `One or more references exist to version ${version.version} of ${version.subject}; delete the schema with id ${referrer.id} ${isPermanent ? "permanently " : ""}first`,
      );
    }
  }
}

/** Returns the records, newest version first, so that referrers go before their references. */
function deletionOf(call: Call, versions: readonly Version[]): RegistryRecord[] {
  const { state, subject } = call;
  const isPermanent = flag(call, "permanent");
  assertWritable(call);
  assertUnreferenced(call, versions, isPermanent);
  if (!isPermanent) {
    return versions.toReversed().map((version) => versionRecord({ ...version, deleted: true }));
  }
  return [
    { kind: "maxId", value: state.maxId, range: state.idRange },
    ...versions
      .toReversed()
      .map(({ version }): RegistryRecord => ({ kind: "schema", subject, version, value: null })),
  ];
}

export function deleteSubject(call: Call): Plan {
  const { state, subject } = call;
  const all = existingVersions(call, true);
  const live = all.filter(({ deleted }) => !deleted);
  const isPermanent = flag(call, "permanent");
  if (isPermanent && live.length > 0) {
    const reason = `Subject '${subject}' was not deleted first before being permanently deleted`;
    throw refusal("subjectNotSoftDeleted", reason);
  }
  if (!isPermanent && live.length === 0) {
    const reason = `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`;
    throw refusal("subjectSoftDeleted", reason);
  }
  const versions = isPermanent ? all : live;
  const records = deletionOf(call, versions);
  if (state.configs.has(subject)) {
    records.push({ kind: "config", subject, value: null });
  }
  if (state.modes.has(subject)) {
    records.push({ kind: "mode", subject, value: null });
  }
  return { answer: versions.map(({ version }) => version), records };
}

export function deleteVersion(call: Call): Plan {
  const isPermanent = flag(call, "permanent");
  const found = requestedVersion(call, isPermanent || versionParameter(call) !== "latest");
  const name = `Subject '${call.subject}' Version ${found.version}`;
  if (isPermanent && !found.deleted) {
    const reason = `${name} was not deleted first before being permanently deleted`;
    throw refusal("versionNotSoftDeleted", reason);
  }
  if (!isPermanent && found.deleted) {
    const reason = `${name} was soft deleted. Set permanent=true to delete permanently`;
    throw refusal("versionSoftDeleted", reason);
  }
  return { answer: found.version, records: deletionOf(call, [found]) };
}

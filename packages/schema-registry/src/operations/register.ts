// Registers a schema under a subject, or finds it there.

import { ID_MAX } from "../limits.js";
import { refusal } from "../registry-error.js";
import { isPositive } from "../state/fields.js";
import { fingerprintOf } from "../state/fingerprint.js";
import { type Fields, type Version, versionRecord } from "../state/records.js";
import { assertWritable, bodyOf, type Call, existingVersions, flag, type Plan } from "./call.js";
import { findVersion, readCandidate } from "./candidate.js";
import { compatibilityProblems } from "./compatibility.js";
import { nextId } from "./next-id.js";
import { requestedText, versionView } from "./views.js";

/** Clients send 0 or -1 for an id or a version that the registry shall choose. */
function chosenNumber(body: Fields, key: "id" | "version"): number | undefined {
  const value = body[key] ?? 0;
  if (value !== 0 && value !== -1 && !isPositive(value)) {
    const kind = key === "id" ? "invalidSchema" : "invalidVersion";
    throw refusal(kind, `The "${key}" must be a whole number from 1 to ${ID_MAX}`);
  }
  return isPositive(value) ? value : undefined;
}

/** @throws RegistryError `notPermitted` if the version's id or place belongs to another schema */
export function assertNoConflict({ hashing, state }: Call, added: Version): void {
  const { id, subject, version } = added;
  const [owner] = state.withId(id);
  const keyOf = (each: Version): string => fingerprintOf(each, each.subject, hashing);
  if (owner !== undefined && keyOf(owner) !== keyOf(added)) {
    const reason = `Overwrite new schema with id ${id} is not permitted: another schema has that id`;
    throw refusal("notPermitted", reason);
  }
  const holder = state.version(subject, version);
  if (holder !== undefined && holder.id !== id) {
    const reason = `Version ${version} of subject ${subject} exists already, with id ${holder.id}`;
    throw refusal("notPermitted", reason);
  }
}

function assertModeAllows(call: Call, hasId: boolean): void {
  assertWritable(call);
  if ((call.state.modeOf(call.subject) === "IMPORT") !== hasId) {
    const problem = hasId
      ? 'is not in import mode, so the request must not have an "id"'
      : 'is in import mode, so the request needs an "id"';
    throw refusal("notPermitted", `Subject ${call.subject} ${problem}`);
  }
}

/**
 * Older clients expect the id alone. A Protobuf descriptor is answered as it was sent, because
 * Confluent's Python client caches the response's schema and later decodes it as base64.
 */
async function registered(call: Call, version: Version, { schema }: Fields): Promise<Fields> {
  if (!flag(call, "verbose")) {
    return { id: version.id };
  }
  const isDescriptor =
    version.schemaType === "PROTOBUF" && typeof schema === "string" && /^[\w+/=]+$/.test(schema);
  return versionView(version, isDescriptor ? schema : await requestedText(call, version));
}

export async function register(call: Call): Promise<Plan> {
  const { hashing, state, subject } = call;
  const body = bodyOf(call);
  const [chosenId, chosenVersion] = [chosenNumber(body, "id"), chosenNumber(body, "version")];
  const candidate = await readCandidate(call, body);
  const live = state.versionsOf(subject);
  const eligible = live.filter(
    ({ id, version }) => id === (chosenId ?? id) && version === (chosenVersion ?? version),
  );
  const existing = await findVersion(call, candidate, eligible);
  if (existing !== undefined) {
    return { answer: await registered(call, existing, body) };
  }

  assertModeAllows(call, chosenId !== undefined);
  const next = (state.versionsOf(subject, true).at(-1)?.version ?? 0) + 1;
  let { content } = candidate;
  if (chosenId === undefined) {
    if ((chosenVersion ?? next) !== next) {
      throw refusal(
        "invalidSchema",
        `The next version of ${subject} is ${next}, not ${chosenVersion}`,
      );
    }
    const problems = await compatibilityProblems(call, candidate, live);
    if (problems.length > 0) {
      const level = state.configOf(subject).compatibilityLevel;
      throw refusal(
        "incompatible",
        `Schema being registered is incompatible with an earlier schema for subject "${subject}" (compatibility ${level}): ${problems.join("; ")}`,
      );
    }
    // A data contract stays in force until a version replaces it.
    const { metadata = live.at(-1)?.metadata, ruleSet = live.at(-1)?.ruleSet } = content;
    content = { ...content, metadata, ruleSet };
  }

  const fingerprint = fingerprintOf(content, subject, hashing);
  const [twin] = state.withGuid(fingerprint);
  const knownId = chosenId ?? twin?.id;
  const { id, records } = knownId === undefined ? nextId(call) : { id: knownId, records: [] };
  const added: Version = {
    subject,
    version: chosenVersion ?? next,
    id,
    guid: twin?.guid ?? fingerprint,
    ...content,
    descriptor: twin === undefined ? candidate.parsed.descriptor : twin.descriptor,
    deleted: false,
  };
  if (added.id > ID_MAX || added.version > ID_MAX) {
    throw refusal("notPermitted", `No id or version is left for ${subject}: the last is ${ID_MAX}`);
  }
  assertNoConflict(call, added);
  return {
    answer: await registered(call, added, body),
    records: [...records, versionRecord(added)],
  };
}

export async function lookUp(call: Call): Promise<Plan> {
  const versions = existingVersions(call, flag(call, "deleted"));
  const candidate = await readCandidate(call, bodyOf(call));
  const { respelled } = candidate;
  const found =
    (await findVersion(call, candidate, versions)) ??
    (respelled && (await findVersion(call, respelled, versions)));
  if (found === undefined) {
    throw refusal("schemaNotFound", "Schema not found");
  }
  return { answer: versionView(found, await requestedText(call, found)) };
}

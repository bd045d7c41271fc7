// Applies a subject's compatibility level to a new schema.

import { inSlices } from "@millrace/schema-formats";
import { INCOMPATIBILITIES_MAX, incompatibilities, type ParsedSchema } from "../formats/format.js";
import { loadFormat } from "../formats/load-format.js";
import { RegistryError, refusal } from "../registry-error.js";
import { isFields } from "../state/fields.js";
import { stableJson } from "../state/fingerprint.js";
import type { Content, Version } from "../state/records.js";
import { bodyOf, type Call, flag, type Plan, requestedVersion, versionParameter } from "./call.js";
import { type Candidate, findVersion, readCandidate } from "./candidate.js";

function groupOf({ metadata }: Content, property: string): string {
  const properties = metadata?.["properties"];
  return stableJson(isFields(properties) ? properties[property] : undefined);
}

async function problemsWith(call: Call, candidate: Candidate, old: Version): Promise<string[]> {
  const { content, loader, parsed } = candidate;
  const name = `version ${old.version}`;
  if (old.schemaType !== content.schemaType) {
    return [`${name} is ${old.schemaType}, and the new schema is ${content.schemaType}`];
  }
  if (
    old.schema === content.schema &&
    stableJson(old.references) === stableJson(content.references)
  ) {
    return [];
  }
  let stored: ParsedSchema;
  try {
    stored = await loader.parse(old, old.subject);
  } catch (error) {
    if (error instanceof RegistryError) {
      return [`${name} cannot be compared: ${error.reason}`];
    }
    throw error;
  }
  const format = await loadFormat(content.schemaType);
  const level = call.state.configOf(call.subject).compatibilityLevel;
  const directions = [
    { skippedBy: "FORWARD", reader: parsed, writer: stored, roles: `new schema, writer: ${name}` },
    { skippedBy: "BACKWARD", reader: stored, writer: parsed, roles: `${name}, writer: new schema` },
  ].filter(({ skippedBy }) => !level.startsWith(skippedBy));
  const problems = [];
  for (const { reader, roles, writer } of directions) {
    const found = await inSlices(incompatibilities(format, reader, writer), call.pause);
    for (const { path, reason } of found) {
      problems.push(`${path}: ${reason} (reader: ${roles})`);
    }
  }
  return problems;
}

/**
 * Returns why the candidate may not follow these versions; nothing if it may.
 * @param versions oldest first
 */
export async function compatibilityProblems(
  call: Call,
  candidate: Candidate,
  versions: readonly Version[],
): Promise<string[]> {
  const { compatibilityGroup: group, compatibilityLevel: level } = call.state.configOf(
    call.subject,
  );
  if (level === "NONE") {
    return [];
  }
  // A schema without metadata inherits the latest version's, and with it the group.
  const own = candidate.content.metadata
    ? candidate.content
    : (versions.at(-1) ?? candidate.content);
  const peers = versions.filter((old) => !group || groupOf(old, group) === groupOf(own, group));
  const problems: string[] = [];
  for (const old of level.endsWith("_TRANSITIVE") ? peers.toReversed() : peers.slice(-1)) {
    problems.push(...(await problemsWith(call, candidate, old)));
    if (problems.length >= INCOMPATIBILITIES_MAX) {
      break;
    }
  }
  return problems;
}

/** Without a version in the path, the answer is whether a registration would succeed. */
export async function checkCompatibility(call: Call): Promise<Plan> {
  const wanted = call.parameters.has("version") ? versionParameter(call) : undefined;
  const live = call.state.versionsOf(call.subject);
  if (typeof wanted === "number" && live.length === 0) {
    throw refusal("versionNotFound", `Version ${wanted} not found.`);
  }
  const latest = wanted === "latest" ? live.slice(-1) : live;
  const versions = typeof wanted === "number" ? [requestedVersion(call, false)] : latest;
  const candidate = await readCandidate(call, bodyOf(call));
  const isRegistered = (await findVersion(call, candidate, versions)) !== undefined;
  const messages = isRegistered ? [] : await compatibilityProblems(call, candidate, versions);
  return {
    answer: { is_compatible: messages.length === 0, ...(flag(call, "verbose") && { messages }) },
  };
}

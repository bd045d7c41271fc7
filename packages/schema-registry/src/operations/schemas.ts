// Reads schemas by id or guid. An id is readable through any subject that the caller may read.

import { alphabetically } from "@millrace/schema-formats";
import { schemaTypes } from "../formats/format.js";
import { abridged, refusal } from "../registry-error.js";
import type { Version } from "../state/records.js";
import { type Call, flag, PlainText, type Plan, page } from "./call.js";
import { requestedText, schemaView } from "./views.js";

/** Returns the versions that have the id or guid in the path, and the first readable one. */
function find(call: Call): { readonly first: Version; readonly all: Iterable<Version> } {
  const guid = call.parameters.get("guid");
  const key = guid ?? call.parameters.get("id") ?? "";
  const all =
    guid === undefined
      ? call.state.withId(/^\d+$/.test(key) ? Number(key) : 0)
      : call.state.withGuid(guid.toLowerCase());
  let exists = false;
  for (const first of all) {
    if (call.may("read", first.subject)) {
      return { first, all };
    }
    exists = true;
  }
  throw exists
    ? refusal("forbidden", `Schema ${key} needs the right "read" on one of its subjects`)
    : refusal("schemaNotFound", `Schema ${abridged(key)} not found`);
}

function usesOf(call: Call): Version[] {
  const includesDeleted = flag(call, "deleted");
  return [...find(call).all]
    .filter(
      ({ deleted, subject }) => (includesDeleted || !deleted) && call.may("describe", subject),
    )
    .sort((a, b) => alphabetically(a.subject, b.subject) || a.version - b.version);
}

export const listTypes = (): Plan => ({ answer: schemaTypes });

export async function getSchema(call: Call): Promise<Plan> {
  const { first } = find(call);
  const view = schemaView(first, await requestedText(call, first));
  return { answer: flag(call, "fetchMaxId") ? { ...view, maxId: call.state.maxId } : view };
}

export const getSchemaText = async (call: Call): Promise<Plan> => ({
  answer: new PlainText(await requestedText(call, find(call).first)),
});

export const listSchemaSubjects = (call: Call): Plan => ({
  answer: page(call, [...new Set(usesOf(call).map(({ subject }) => subject))]),
});

export const listSchemaVersions = (call: Call): Plan => ({
  answer: page(call, usesOf(call)).map(({ subject, version }) => ({ subject, version })),
});

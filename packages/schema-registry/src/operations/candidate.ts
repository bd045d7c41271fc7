// The schema in a request's body, and the search for it among a subject's versions.

import { createTextEncoder } from "@millrace/runtime";
import { alphabetically, inSlices, type Work } from "@millrace/schema-formats";
import type { ParsedSchema } from "../formats/format.js";
import { SCHEMA_BYTES_MAX } from "../limits.js";
import { invalidSchema, RegistryError, refusal } from "../registry-error.js";
import { contentOf } from "../state/fields.js";
import { fingerprintOf, stableJson } from "../state/fingerprint.js";
import type { Content, Fields, Reference, Version } from "../state/records.js";
import { referencedSubject } from "../state/subject-names.js";
import { type Call, flag } from "./call.js";
import { SchemaLoader } from "./schema-loader.js";

export interface Candidate {
  /** The content as it would be stored. */
  readonly content: Content;
  readonly parsed: ParsedSchema;
  readonly isNormalized: boolean;
  readonly loader: SchemaLoader;
  /** The same Protobuf file with its maps spelled differently, which moves nested messages. */
  readonly respelled?: Candidate | undefined;
}

const encoder = createTextEncoder();

function assertSize(text: string, what: string): void {
  if (text.length > SCHEMA_BYTES_MAX || encoder.encode(text).length > SCHEMA_BYTES_MAX) {
    const remedy = "split it into schemas that reference each other";
    throw invalidSchema(`${what} exceeds the limit of ${SCHEMA_BYTES_MAX} bytes; ${remedy}`);
  }
}

/** Checks a reference of a new schema, and replaces the version -1 with the latest. */
function pinned(call: Call, reference: Reference, includesDeleted: boolean): Reference {
  const subject = referencedSubject(reference.subject, call.subject);
  if (!call.may("read", subject)) {
    const reason = `The reference "${reference.name}" needs the right "read" on the subject ${subject}`;
    throw refusal("forbidden", reason);
  }
  const target =
    reference.version === -1
      ? call.state.versionsOf(subject).at(-1)
      : call.state.version(subject, reference.version);
  if (target === undefined || (target.deleted && !includesDeleted)) {
    const which = `"${reference.name}" (${subject}, version ${reference.version})`;
    throw invalidSchema(`the reference ${which} does not exist; register that schema first`);
  }
  return { ...reference, version: target.version };
}

function* inStoredForm(
  content: Content,
  parsed: ParsedSchema,
  isNormalized: boolean,
): Work<Content> {
  if (!isNormalized) {
    return { ...content, schema: parsed.canonical };
  }
  const references = content.references.toSorted((a, b) => alphabetically(a.name, b.name));
  return { ...content, schema: yield* parsed.normalized(), references };
}

/** @throws RegistryError `invalidSchema`, `forbidden` */
export async function readCandidate(call: Call, body: Fields): Promise<Candidate> {
  const given = contentOf(body);
  assertSize(given.schema, "the schema");
  const references = given.references.map((each) => pinned(call, each, flag(call, "deleted")));
  const loader = new SchemaLoader(call);
  const isNormalized =
    flag(call, "normalize") || call.state.configOf(call.subject).normalize === true;
  const candidateOf = async (schema: string): Promise<Candidate> => {
    const sent = { ...given, references, schema };
    const parsed = await loader.parse(sent, call.subject);
    const content = await inSlices(inStoredForm(sent, parsed, isNormalized), call.pause);
    return { content, parsed, isNormalized, loader };
  };
  const asSent = await candidateOf(given.schema);
  const withoutEntries = asSent.parsed.withoutMapEntries?.();
  if (withoutEntries === undefined) {
    return asSent;
  }
  const { descriptor } = asSent.parsed;
  // Java's serializer sends text, and skips map entry types in a record's path if it normalizes.
  const skipsEntries =
    flag(call, "skipsMapEntries") || (flag(call, "normalize") && descriptor === undefined);
  const folded = await candidateOf(withoutEntries);
  const other = { ...folded, parsed: { ...folded.parsed, descriptor } };
  return skipsEntries ? { ...other, respelled: asSent } : { ...asSent, respelled: other };
}

/** Fingerprints without metadata and rules, so that each version is parsed once for searches. */
const canonicalKeys = new WeakMap<Version, string>();
const normalizedKeys = new WeakMap<Version, string>();

const keyOf = (call: Call, content: Content): string =>
  fingerprintOf(
    { ...content, metadata: undefined, ruleSet: undefined },
    call.subject,
    call.hashing,
  );

/** Imported versions are not in canonical form, and older ones may not be normalized. */
async function storedKeyOf(call: Call, stored: Version, candidate: Candidate): Promise<string> {
  const { isNormalized, loader } = candidate;
  const keys = isNormalized ? normalizedKeys : canonicalKeys;
  let key = keys.get(stored);
  if (key === undefined) {
    try {
      const parsed = await loader.parse(stored, stored.subject);
      key = keyOf(call, await inSlices(inStoredForm(stored, parsed, isNormalized), call.pause));
      keys.set(stored, key);
    } catch (error) {
      // An imported schema that this registry cannot parse equals none that it can.
      if (!(error instanceof RegistryError)) {
        throw error;
      }
    }
  }
  return key ?? "";
}

/** Returns the newest version with the candidate's schema, and its metadata and rules if given. */
export async function findVersion(
  call: Call,
  candidate: Candidate,
  versions: readonly Version[],
): Promise<Version | undefined> {
  const { content } = candidate;
  const key = keyOf(call, content);
  const agrees = (stored: Version, part: "metadata" | "ruleSet"): boolean =>
    content[part] === undefined || stableJson(content[part]) === stableJson(stored[part]);
  for (const stored of versions.toReversed()) {
    if (
      stored.schemaType === content.schemaType &&
      agrees(stored, "metadata") &&
      agrees(stored, "ruleSet") &&
      (stored.guid === key || (await storedKeyOf(call, stored, candidate)) === key)
    ) {
      return stored;
    }
  }
  return undefined;
}

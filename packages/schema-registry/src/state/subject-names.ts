// Subjects and their contexts. A context is a prefix: `:.billing:orders-value`.

import { SUBJECT_LENGTH_MAX } from "../limits.js";
import { abridged, refusal } from "../registry-error.js";

const DEFAULT_CONTEXT = ":.:";

/** Returns the prefix of a subject's context, such as `:.billing:`; empty for the default one. */
export const contextPrefixOf = (subject: string): string => /^:\.[^:]*:/.exec(subject)?.[0] ?? "";

export const withoutDefaultContext = (subject: string): string =>
  subject.startsWith(DEFAULT_CONTEXT) ? subject.slice(DEFAULT_CONTEXT.length) : subject;

/**
 * Returns the name under which a subject is stored and matched against ACLs.
 * @throws RegistryError for a name that is empty, too long, or has control characters
 */
export function subjectName(given: string): string {
  const name = withoutDefaultContext(given);
  const isValid = /^[^\p{Cc}\p{Cs}]+$/u.test(name) && !name.startsWith(DEFAULT_CONTEXT);
  if (!isValid || name.length > SUBJECT_LENGTH_MAX) {
    const rule = `use 1 to ${SUBJECT_LENGTH_MAX} characters and no control characters`;
    throw refusal("invalidSubject", `Invalid subject ${JSON.stringify(abridged(given))}: ${rule}`);
  }
  return name;
}

/** A reference without a context means the context of the subject that holds it. */
export const referencedSubject = (reference: string, holder: string): string =>
  contextPrefixOf(reference) === ""
    ? contextPrefixOf(holder) + reference
    : withoutDefaultContext(reference);

// Maps a client certificate to a user name, by a template with the certificate's fields in braces.
// The default is `{cn}`. Kafka uses regular expressions for this, where a missing anchor admits
// unintended users. Pure.

import { MillraceError } from "@millrace/protocol";
import { type ClientCertificate, printable } from "@millrace/runtime";
import { isPrincipalName } from "./bearer.js";

const fields: readonly (keyof ClientCertificate["names"])[] = [
  "cn",
  "ou",
  "o",
  "email",
  "dns",
  "uri",
];
export const CERTIFICATE_USER_DEFAULT = "{cn}";

const FIELD = /\{([^{}]*)\}/g;

/** Returns why the template is invalid; undefined if it is valid. */
export function certificateUserProblem(template: string): string | undefined {
  const names = [...template.matchAll(FIELD)].map(([, name]) => name);
  const isKnown = names.every((name) => fields.some((field) => field === name));
  const rest = template.replaceAll(FIELD, "");
  return names.length === 0 || !isKnown || (rest !== "" && !isPrincipalName(rest))
    ? `expected names of the certificate in braces, as in {cn} or {ou}.{cn}; there are ${fields.join(", ")}`
    : undefined;
}

/**
 * @throws MillraceError `SASL_AUTHENTICATION_FAILED` when the certificate does not have each of the
 *   names exactly once
 */
export function certificateUser({ names }: ClientCertificate, template: string): string {
  const user = template.replaceAll(FIELD, (_, field: keyof ClientCertificate["names"]) => {
    const [name, ...others] = names[field];
    if (name === undefined || others.length > 0) {
      throw refused(
        `the certificate must have one ${field}, and has ${name === undefined ? "none" : others.length + 1}`,
      );
    }
    return name;
  });
  if (!isPrincipalName(user)) {
    throw refused(
      `"${printable(user)}" in the certificate is not a valid user name: it must not contain spaces, commas, = or *`,
    );
  }
  return user;
}

const refused = (message: string): MillraceError =>
  new MillraceError("SASL_AUTHENTICATION_FAILED", message);

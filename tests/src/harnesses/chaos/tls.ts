// The certificate of all brokers of a run, and the authority that its clients trust.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createCertificate } from "@millrace/runtime/node";

/** The validity exceeds all clock jumps of a round together, in both directions. */
const VALID_DAYS = 60;
const DAY_MS = 86_400_000;

/** Returns the brokers' arguments for the files that `writeCertificates` has written. */
export const tlsArguments = (directory: string): string[] => [
  ...["--tls-cert", join(directory, "tls.pem")],
  ...["--tls-key", join(directory, "tls.key")],
];

/** Writes the files, and returns the environment of processes that trust them. */
export function writeCertificates(
  directory: string,
  hosts: readonly string[],
  days: number = VALID_DAYS,
): Record<string, string> {
  const validity = { days, nowMs: Date.now() - (days / 2) * DAY_MS };
  const issuer = createCertificate({ name: "authority", ...validity });
  const { certificate, key } = createCertificate({ name: "broker", hosts, issuer, ...validity });
  writeFileSync(join(directory, "authority.pem"), issuer.certificate);
  writeFileSync(join(directory, "tls.pem"), certificate);
  writeFileSync(join(directory, "tls.key"), key, { mode: 0o600 });
  return { NODE_EXTRA_CA_CERTS: join(directory, "authority.pem") };
}

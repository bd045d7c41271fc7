// The command line's TLS trust and client certificate: from the options, else the environment, else
// the profile.

import { statSync } from "node:fs";
import type { TlsTrust } from "@millrace/runtime/node";
import { readTextFileSync } from "@millrace/server/internal";
import { CliError } from "../../cli-error.js";
import type { CommandDefaults } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import type { Profile } from "./profile-file.js";

/** The values of one source. The first source that names anything is used alone. */
interface Named {
  readonly ca: string | undefined;
  readonly fingerprint: string | undefined;
}

export interface TlsSources {
  /** The value of an option in the command line, which commander has not seen yet. */
  readonly option: (name: string) => string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly profile: Profile | undefined;
}

/**
 * Without `tls`: the authorities that Node knows, and no certificate.
 * @throws CliError when a file cannot be read, or is none
 */
export function tlsDefaults(sources: TlsSources): Pick<CommandDefaults, "currentTls" | "tls"> {
  const trust = trustIn(sources);
  const files = certificateFiles(sources);
  if (files === undefined) {
    return { tls: trust };
  }
  const read = (): TlsTrust => ({
    ...trust,
    cert: readPem(files.cert, "CERTIFICATE", "the certificate to log in with"),
    key: readPem(files.key, "PRIVATE KEY", "that certificate's key"),
  });
  let latest = read();
  // A pipe can be read only once, and a script may remove its temporary files.
  const isFile = (path: string): boolean =>
    statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  const currentTls = (): TlsTrust => {
    latest = isFile(files.cert) && isFile(files.key) ? read() : latest;
    return latest;
  };
  return { tls: latest, currentTls };
}

function trustIn({ env, option, profile }: TlsSources): TlsTrust | undefined {
  const sources: readonly Named[] = [
    { ca: option("--ca"), fingerprint: option("--fingerprint") },
    { ca: env["MILLRACE_CA"] || undefined, fingerprint: env["MILLRACE_FINGERPRINT"] || undefined },
    { ca: profile?.ca, fingerprint: profile?.fingerprint },
  ];
  const named = sources.find(({ ca, fingerprint }) => (ca ?? fingerprint) !== undefined);
  if (named === undefined) {
    return undefined;
  }
  const { ca, fingerprint } = named;
  return {
    ca: ca === undefined ? undefined : readPem(ca, "CERTIFICATE", "the CA certificate"),
    fingerprint,
  };
}

function certificateFiles({
  env,
  option,
  profile,
}: TlsSources): Record<"cert" | "key", string> | undefined {
  const sources = [
    { cert: option("--cert"), key: option("--cert-key") },
    { cert: env["MILLRACE_CERT"] || undefined, key: env["MILLRACE_CERT_KEY"] || undefined },
    { cert: profile?.cert, key: profile?.certKey },
  ];
  const { cert, key = cert } = sources.find((source) => source.cert !== undefined) ?? {};
  return cert === undefined || key === undefined ? undefined : { cert, key };
}

function readPem(path: string, kind: string, what: string): string {
  let text = "";
  try {
    text = readTextFileSync(path, { isLenient: true });
  } catch (error) {
    throw refusal(`${path}, which should hold ${what}, cannot be read.`, error);
  }
  if (!text.includes(`${kind}-----`)) {
    throw refusal(`${path} does not hold ${what} in PEM.`);
  }
  return text;
}

const refusal = (message: string, cause?: unknown): CliError =>
  new CliError(message, {
    code: "TLS",
    exitCode: exitCodes.USAGE,
    hint: "--ca names the certificate authority that signed the broker's certificate; --cert and --cert-key are the client's own.",
    cause,
  });

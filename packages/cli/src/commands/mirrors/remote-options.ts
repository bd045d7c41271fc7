// The options for a mirror's connection to the other cluster. Secrets come from files, because
// other users can see a command line.

import { readFileSync } from "node:fs";
import type { AlterMirrorOptions } from "@millrace/client-admin";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import { cleanPassword, decodeText } from "@millrace/server/internal";
import { type Command, Option } from "commander";
import { usageError } from "../../cli-error.js";
import { parseBandwidth } from "../../parse.js";

export interface RemoteOptions {
  readonly remoteUser?: string;
  readonly remotePasswordFile?: string;
  readonly remoteMechanism?: NonNullable<AlterMirrorOptions["auth"]>["mechanism"];
  readonly remoteTokenFile?: string;
  readonly remoteCa?: string;
  readonly remoteFingerprint?: string;
  readonly remoteCert?: string;
  readonly remoteCertKey?: string;
  readonly bandwidth?: number;
}

export const addRemoteOptions = (command: Command): Command =>
  command
    .option("--remote-user <name>", "log in at the other cluster as this user")
    .option("--remote-password-file <file>", "the file with that user's password")
    .addOption(
      new Option(
        "--remote-mechanism <name>",
        "Kafka's SASL mechanism; the first is the default",
      ).choices(["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"]),
    )
    .option("--remote-token-file <file>", "log in there with the Millrace token in this file")
    .option("--remote-ca <file>", "trust this certificate authority there (PEM)")
    .option("--remote-fingerprint <sha256>", "trust the certificate with this fingerprint there")
    .option("--remote-cert <file>", "log in there with this certificate (PEM)")
    .option("--remote-cert-key <file>", "its key, unless --remote-cert holds it, too")
    .option(
      "--bandwidth <bytes>",
      "bytes per second on each broker, like 10MiB; 0: no limit",
      parseBandwidth,
    );

function read(path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : decodeText(readFileSync(path), { isLenient: true });
  } catch (error) {
    throw usageError(`Cannot read ${path}: ${reasonOf(error)}`);
  }
}

function readSecret(path: string | undefined): string | undefined {
  const text = read(path);
  return text === undefined ? undefined : cleanPassword(text);
}

const unlessEmpty = <T extends object>(fields: T): T | undefined =>
  Object.values(fields).some((value) => value !== undefined) ? fields : undefined;

export const remoteSettings = (options: RemoteOptions): AlterMirrorOptions => ({
  auth: unlessEmpty({
    username: options.remoteUser,
    password: readSecret(options.remotePasswordFile),
    mechanism: options.remoteMechanism,
    token: readSecret(options.remoteTokenFile),
  }),
  tls: unlessEmpty({
    ca: read(options.remoteCa),
    fingerprint: options.remoteFingerprint,
    cert: read(options.remoteCert),
    key: read(options.remoteCertKey ?? options.remoteCert),
  }),
  bytesPerSecond: options.bandwidth,
});

/** The broker reports the other cluster's refusal as an invalid request, with that cluster's words. */
const REFUSED_LOGIN = /refuses the mirror:.*(password|authenticat)/i;

/** Runs `use`, and again without the spaces around the password if the other cluster refuses it. */
export async function withEitherPassword<Settings extends AlterMirrorOptions, Result>(
  settings: Settings,
  use: (settings: Settings) => Promise<Result>,
): Promise<Result> {
  try {
    return await use(settings);
  } catch (error) {
    const { auth } = settings;
    const password = auth?.password?.trim();
    const isRefused = isMillraceError(error) && REFUSED_LOGIN.test(error.reason);
    if (!isRefused || password === auth?.password) {
      throw error;
    }
    return use({ ...settings, auth: { ...auth, password } });
  }
}

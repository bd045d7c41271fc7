// TLS for those who have no certificate: an authority of the broker's own, made at the first start,
// and a certificate that it signs. Both stay in the data directory, where only the broker's user
// can read them.

import { createPrivateKey, X509Certificate } from "node:crypto";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { isIP } from "node:net";
import { hostname, networkInterfaces } from "node:os";
import { join } from "node:path";
import { MillraceError } from "@millrace/protocol";
import { type CertificateAndKey, createCertificate, nodeFileSystem } from "@millrace/runtime/node";
import { hideFromGit } from "../internal/git-ignore.js";
import type { TlsPaths } from "./tls-files.js";

const DAY_MS = 86_400_000;
/** As long as a machine lives: clients that know the authority need nothing new. */
const AUTHORITY_DAYS = 7_300;
const CERTIFICATE_DAYS = 3_650;
/** A start makes a new certificate when less is left. */
const RENEW_MS = 365 * DAY_MS;
const KEY_MODE = 0o600;
const DIRECTORY_MODE = 0o700;

/** The certificate authority (CA) that `--secure` creates for brokers without a certificate. */
export interface OwnAuthority {
  readonly paths: TlsPaths;
  /** The CA's SHA-256 fingerprint, which lets clients trust every certificate that it signs. */
  readonly fingerprint: string;
}

/** For whom it is. */
export interface OwnAuthorityOptions {
  readonly dataDirectory: string;
  /** Names and addresses besides those of this machine, by which clients reach it. */
  readonly hosts: readonly string[];
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * The certificate in `dataDirectory`/tls, and the authority that signed it: made unless they are
 * there.
 * @throws MillraceError `KAFKA_STORAGE_ERROR` when its files cannot be read or written
 */
export async function ownAuthority(options: OwnAuthorityOptions): Promise<OwnAuthority> {
  const directory = join(options.dataDirectory, "tls");
  const pathsOf = (name: string): TlsPaths => ({
    certificate: join(directory, `${name}.pem`),
    key: join(directory, `${name}.key`),
  });
  const { nowMs } = options;
  try {
    await mkdir(directory, { recursive: true, mode: DIRECTORY_MODE });
    // The start may still fail, and would leave the keys behind.
    await hideFromGit(options.dataDirectory);
    // A common name has 64 characters (RFC 5280, appendix A.1).
    const name = `Millrace on ${hostname().slice(0, 40)}`;
    const authority =
      (await readPair(pathsOf("authority"))) ??
      (await store(
        pathsOf("authority"),
        createCertificate({ name: `${name}, authority`, days: AUTHORITY_DAYS, nowMs }),
      ));
    const paths = pathsOf("broker");
    const hosts = [...new Set([...ownHosts(), ...options.hosts])];
    const known = await readPair(paths);
    if (known === undefined || !isFit(known, { authority, hosts, nowMs })) {
      const made = { name, hosts, issuer: authority, days: CERTIFICATE_DAYS, nowMs };
      const { certificate, key } = createCertificate(made);
      // Clients that know the authority's fingerprint have to see it.
      await store(paths, { certificate: certificate + authority.certificate, key });
    }
    return { paths, fingerprint: new X509Certificate(authority.certificate).fingerprint256 };
  } catch (error) {
    throw new MillraceError(
      "KAFKA_STORAGE_ERROR",
      `cannot use the broker's own certificate authority in ${directory}: ${String(error)}`,
      { cause: error },
    );
  }
}

function ownHosts(): string[] {
  const addresses = Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .map(({ address }) => address);
  return ["localhost", "127.0.0.1", "::1", hostname(), ...addresses];
}

async function readPair(paths: TlsPaths): Promise<CertificateAndKey | undefined> {
  try {
    const [certificate, key] = await Promise.all([
      readFile(paths.certificate, "utf8"),
      readFile(paths.key, "utf8"),
    ]);
    return { certificate, key };
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") {
      return undefined;
    }
    throw error;
  }
}

/** The certificate comes last: where it is, its key is, too. */
async function store(paths: TlsPaths, pair: CertificateAndKey): Promise<CertificateAndKey> {
  for (const part of ["key", "certificate"] as const) {
    const temporary = `${paths[part]}.tmp`;
    await writeFile(temporary, pair[part], { mode: KEY_MODE, flush: true });
    await nodeFileSystem.rename(temporary, paths[part]);
  }
  return pair;
}

function isFit(
  { certificate, key }: CertificateAndKey,
  wanted: {
    readonly authority: CertificateAndKey;
    readonly hosts: readonly string[];
    readonly nowMs: number;
  },
): boolean {
  const known = new X509Certificate(certificate);
  const authority = new X509Certificate(wanted.authority.certificate);
  return (
    known.checkPrivateKey(createPrivateKey(key)) &&
    known.verify(authority.publicKey) &&
    Date.parse(known.validTo) - wanted.nowMs > RENEW_MS &&
    wanted.hosts.every((host) =>
      isIP(host) === 0 ? known.checkHost(host) !== undefined : known.checkIP(host) !== undefined,
    )
  );
}

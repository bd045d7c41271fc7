// The broker's certificate and key, from files that others renew. They are read again all the time,
// since tools replace files in many ways. Invalid files are logged and ignored: the broker keeps
// its current ones.

import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { createSecureContext } from "node:tls";
import { isDeepStrictEqual } from "node:util";
import { MillraceError, reasonOf } from "@millrace/protocol";
import type { Clock, Logger, Timer, TlsIdentity } from "@millrace/runtime";
import { CERTIFICATE_RENEWAL, type StallMonitor } from "@millrace/runtime";
import { readSettingFile } from "../settings/setting-files.js";

const LOOK_MS = 10_000;
const DAY_MS = 86_400_000;
/** The broker warns of a certificate that expires this soon. */
const WARN_MS = 14 * DAY_MS;
/** Tools renew a short-lived certificate after two thirds of its life, so health waits for longer. */
const OVERDUE_SHARE = 1 / 4;
const CRL = /-----BEGIN X509 CRL-----.*?-----END X509 CRL-----/gs;

export interface TlsPaths {
  readonly certificate: string;
  readonly key: string;
  /** The file with the CAs of client certificates. Absent: clients are asked for none. */
  readonly clientCa?: string | undefined;
  /** The file with their certificate revocation lists. */
  readonly clientCrl?: string | undefined;
}

export interface TlsFilesOptions {
  readonly paths: TlsPaths;
  readonly clock: Clock;
  readonly logger: Logger;
  /** It brings an overdue renewal into the cluster's health. */
  readonly stalls?: StallMonitor | undefined;
}

export class TlsFiles {
  readonly #options: TlsFilesOptions;
  #identity: TlsIdentity;
  /** Told once, not every time. */
  #toldProblem = "";
  #warnedAtMs = Number.NEGATIVE_INFINITY;
  #endsAtMs = 0;
  #timer: Timer | undefined;

  private constructor(options: TlsFilesOptions, identity: TlsIdentity) {
    this.#options = options;
    this.#identity = identity;
    this.#warn();
    this.#lookLater();
  }

  /**
   * @throws MillraceError `INVALID_CONFIG_VALUE` that names the option, the file and what is wrong
   *   with it
   */
  static async open(options: TlsFilesOptions): Promise<TlsFiles> {
    const identity = await readIdentity(options.paths);
    assertFits(identity, options.paths);
    return new TlsFiles(options, identity);
  }

  /** The newest that fit; the same object as long as nothing changed. */
  get identity(): TlsIdentity {
    return this.#identity;
  }

  /** When the certificate in use expires, in milliseconds since 1970. */
  get endsAtMs(): number {
    return this.#endsAtMs;
  }

  /** Takes what the files hold now, if it is new and fits. Never rejects. */
  async look(): Promise<void> {
    const { logger, paths } = this.#options;
    let problem = "";
    try {
      const found = await readIdentity(paths);
      if (!isDeepStrictEqual(found, this.#identity)) {
        assertFits(found, paths);
        this.#identity = found;
        this.#warnedAtMs = Number.NEGATIVE_INFINITY;
        logger.info({ validUntil: isoDate(endOf(found)) }, "a new certificate is in use");
      }
    } catch (error) {
      problem = reasonOf(error);
    }
    if (problem !== "" && problem !== this.#toldProblem) {
      logger.error({ problem }, "the new certificate is not taken; the old one stays in use");
    }
    this.#toldProblem = problem;
    this.#warn();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #lookLater(): void {
    this.#timer = this.#options.clock.setTimer(LOOK_MS, () => {
      void this.look().then(() => {
        if (this.#timer !== undefined) {
          this.#lookLater();
        }
      });
    });
  }

  #warn(): void {
    const { clock, logger, paths, stalls } = this.#options;
    const nowMs = clock.nowMs();
    const { validFrom, validTo } = new X509Certificate(this.#identity.certificate);
    const endsAtMs = Date.parse(validTo);
    this.#endsAtMs = endsAtMs;
    const lastPartMs = Math.max(DAY_MS, (endsAtMs - Date.parse(validFrom)) * OVERDUE_SHARE);
    if (endsAtMs - nowMs < Math.min(WARN_MS, lastPartMs)) {
      const end = new Date(endsAtMs).toISOString();
      stalls?.blocked(
        CERTIFICATE_RENEWAL,
        `clients refuse it from ${end} on; replace the files of --tls-cert and --tls-key`,
      );
    } else {
      stalls?.resolved(CERTIFICATE_RENEWAL);
    }
    if (endsAtMs - nowMs < WARN_MS && nowMs - this.#warnedAtMs >= DAY_MS) {
      this.#warnedAtMs = nowMs;
      logger.warn(
        { file: paths.certificate, validUntil: isoDate(endsAtMs) },
        "the broker's certificate must be renewed: clients refuse it after this day",
      );
    }
  }
}

const endOf = ({ certificate }: TlsIdentity): number =>
  Date.parse(new X509Certificate(certificate).validTo);
const isoDate = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);

async function readIdentity({
  certificate,
  clientCa,
  clientCrl,
  key,
}: TlsPaths): Promise<TlsIdentity> {
  return {
    certificate: await read("--tls-cert", certificate),
    key: await read("--tls-key", key),
    ...(clientCa !== undefined && { clientCa: await read("--tls-client-ca", clientCa) }),
    ...(clientCrl !== undefined && { clientCrls: await readLists(clientCrl) }),
  };
}

/** OpenSSL takes one list from each text. */
async function readLists(path: string): Promise<readonly string[]> {
  const option = "--tls-client-crl";
  const lists = (await read(option, path)).match(CRL) ?? [];
  try {
    createSecureContext({ crl: lists });
  } catch (error) {
    throw invalid(`${option}: a list in ${path} is damaged: ${reasonOf(error)}`, error);
  }
  if (lists.length === 0) {
    throw invalid(
      `${option}: ${path} holds no list in PEM, which begins with -----BEGIN X509 CRL-----`,
    );
  }
  return lists;
}

const read = (option: string, path: string): Promise<string> =>
  readSettingFile(option, path, { isLenient: true });

/** No error quotes a file's content, because it may be a key. */
function assertFits(identity: TlsIdentity, paths: TlsPaths): void {
  const certificate = parseCertificate(identity.certificate, paths.certificate);
  if (identity.clientCa !== undefined) {
    parseCertificate(identity.clientCa, paths.clientCa ?? "", "--tls-client-ca");
  }
  const key = parseKey(identity.key, paths.key);
  if (!certificate.checkPrivateKey(key)) {
    throw invalid(
      `--tls-key: ${paths.key} is not the key of the first certificate in ${paths.certificate}, which must be the broker's own`,
    );
  }
  try {
    createSecureContext({ cert: identity.certificate, key: identity.key });
  } catch (error) {
    throw invalid(`--tls-cert: ${paths.certificate} cannot be used: ${reasonOf(error)}`, error);
  }
}

function parseCertificate(text: string, path: string, option = "--tls-cert"): X509Certificate {
  try {
    return new X509Certificate(text);
  } catch (error) {
    const isKey = text.includes("PRIVATE KEY-----");
    const problem = isKey
      ? "holds a key and no certificate; that is for --tls-key"
      : "holds no certificate in PEM, which begins with -----BEGIN CERTIFICATE-----";
    throw invalid(`${option}: ${path} ${problem}`, error);
  }
}

function parseKey(text: string, path: string): KeyObject {
  try {
    return createPrivateKey(text);
  } catch (error) {
    const isLocked = text.includes("ENCRYPTED");
    const problem = isLocked
      ? "is protected by a password, which the broker cannot ask for; `openssl pkey -in FILE -out NEW` writes it without one"
      : "holds no private key in PEM";
    throw invalid(`--tls-key: ${path} ${problem}`, error);
  }
}

const invalid = (message: string, cause?: unknown): MillraceError =>
  new MillraceError("INVALID_CONFIG_VALUE", message, { cause });

// Makes X.509 certificates (RFC 5280) for a broker without any from elsewhere: an authority, and
// what it signs. One fixed shape each, on the curve P-256. Libraries for it are 20 packages, or
// know no curves.

import {
  createHash,
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from "node:crypto";
import { isIP } from "node:net";
import { bitString, bits, childrenOf, integer, objectId, sequence, TRUE, tagged } from "./der.js";

const DAY_MS = 86_400_000;
/** Clocks differ: it holds since an hour ago. */
const CLOCK_SKEW_MS = 3_600_000;
const EXTENSIONS_TAG = 0xa3;
const EXTENDED_KEY_USAGE = [0x55, 0x1d, 0x25];

/** Both in PEM. */
export interface CertificateAndKey {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateOptions {
  /** Its subject, for people. */
  readonly name: string;
  /** Host names and IP addresses at which it is valid; an authority has none. */
  readonly hosts?: readonly string[];
  /** It is for clients, not for servers. */
  readonly isClient?: boolean;
  /** The issuer that signs the certificate. Default: itself; then it is an authority. */
  readonly issuer?: CertificateAndKey;
  readonly days: number;
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/** A new key, and a certificate for it. */
export function createCertificate(options: CertificateOptions): CertificateAndKey {
  const { days, hosts = [], isClient = false, issuer, name, nowMs } = options;
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const signer = issuer === undefined ? privateKey : createPrivateKey(issuer.key);
  const keyInfo = publicKey.export({ type: "spki", format: "der" });
  const issuerInfo =
    issuer === undefined
      ? keyInfo
      : new X509Certificate(issuer.certificate).publicKey.export({ type: "spki", format: "der" });
  const subject = nameOf(name);
  const body = sequence(
    tagged(0xa0, integer(Buffer.of(2))),
    integer(Buffer.concat([Buffer.of(0x40), randomBytes(15)])),
    ecdsaWithSha256,
    issuer === undefined ? subject : subjectOf(issuer.certificate),
    sequence(time(nowMs - CLOCK_SKEW_MS), time(nowMs + days * DAY_MS)),
    subject,
    keyInfo,
    tagged(
      EXTENSIONS_TAG,
      sequence(
        ...extensions({ hosts, isAuthority: issuer === undefined, isClient, keyInfo, issuerInfo }),
      ),
    ),
  );
  return {
    certificate: pem(sequence(body, ecdsaWithSha256, bitString(sign("sha256", body, signer)))),
    key: exported(privateKey),
  };
}

const exported = (key: KeyObject): string => String(key.export({ type: "pkcs8", format: "pem" }));

function pem(der: Buffer): string {
  const lines = der.toString("base64").match(/.{1,64}/g) ?? [];
  return ["-----BEGIN CERTIFICATE-----", ...lines, "-----END CERTIFICATE-----", ""].join("\n");
}

interface ExtensionFacts {
  readonly hosts: readonly string[];
  readonly isAuthority: boolean;
  readonly isClient: boolean;
  readonly keyInfo: Buffer;
  readonly issuerInfo: Buffer;
}

function extensions({
  hosts,
  isAuthority,
  isClient,
  issuerInfo,
  keyInfo,
}: ExtensionFacts): Buffer[] {
  const all = [
    extension([0x55, 0x1d, 0x13], sequence(...(isAuthority ? [TRUE] : [])), true),
    // An authority signs certificates; others sign handshakes.
    extension([0x55, 0x1d, 0x0f], isAuthority ? bits(0x06, 1) : bits(0x80, 7), true),
    extension([0x55, 0x1d, 0x0e], tagged(0x04, keyId(keyInfo))),
    extension([0x55, 0x1d, 0x23], sequence(tagged(0x80, keyId(issuerInfo)))),
  ];
  if (!isAuthority) {
    all.push(extension(EXTENDED_KEY_USAGE, sequence(isClient ? clientAuth : serverAuth)));
  }
  if (hosts.length > 0) {
    all.push(extension([0x55, 0x1d, 0x11], sequence(...hosts.map(alternativeName))));
  }
  return all;
}

const keyId = (keyInfo: Buffer): Buffer => createHash("sha1").update(keyInfo).digest();

function alternativeName(host: string): Buffer {
  switch (isIP(host)) {
    case 4:
      return tagged(0x87, Buffer.from(host.split(".").map(Number)));
    case 6:
      return tagged(0x87, ipv6Bytes(host));
    default:
      return tagged(0x82, Buffer.from(host, "latin1"));
  }
}

function ipv6Bytes(host: string): Buffer {
  // The URL parser writes an embedded IPv4 address in hexadecimal, too.
  const [head = "", tail] = new URL(`http://[${host}]`).hostname.slice(1, -1).split("::");
  const words = (part: string): number[] =>
    part === "" ? [] : part.split(":").map((word) => Number.parseInt(word, 16));
  const [first, last] = [words(head), words(tail ?? "")];
  const zeros = Array.from({ length: 8 - first.length - last.length }, () => 0);
  return Buffer.from([...first, ...zeros, ...last].flatMap((word) => [word >> 8, word & 255]));
}

/**
 * The subject as it stands in a certificate that this module made: behind version, serial,
 * algorithm, issuer and times.
 */
function subjectOf(certificate: string): Buffer {
  const subject = fieldsOf(new X509Certificate(certificate).raw)[5];
  if (subject === undefined) {
    throw new Error("cannot read the certificate, because it has no subject");
  }
  return subject;
}

/** Returns the DER elements of the certificate's signed part. */
function fieldsOf(der: Uint8Array): Buffer[] {
  return childrenOf(Buffer.from(der)).slice(0, 1).flatMap(childrenOf);
}

/**
 * Whether the certificate's extended key usage (RFC 5280, section 4.2.1.12) allows a server. A
 * certificate without that extension allows every use. The bytes are read here, because Deno's
 * `X509Certificate` does not show the extension.
 */
export function isForServers(der: Uint8Array): boolean {
  const value = fieldsOf(der)
    .filter((field) => field[0] === EXTENSIONS_TAG)
    .flatMap(childrenOf)
    .flatMap(childrenOf)
    .map(childrenOf)
    .find(([id]) => id?.equals(objectId(...EXTENDED_KEY_USAGE)))
    ?.at(-1);
  if (value === undefined) {
    return true;
  }
  const usages = childrenOf(value).flatMap(childrenOf);
  return usages.some((usage) => usage.equals(serverAuth));
}

const ecdsaWithSha256 = sequence(objectId(0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02));
const serverAuth = objectId(0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01);
const clientAuth = objectId(0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x02);
const commonName = objectId(0x55, 0x04, 0x03);

const nameOf = (text: string): Buffer =>
  sequence(tagged(0x31, sequence(commonName, tagged(0x0c, Buffer.from(text, "utf8")))));

function extension(id: readonly number[], value: Buffer, isCritical = false): Buffer {
  return sequence(objectId(...id), ...(isCritical ? [TRUE] : []), tagged(0x04, value));
}

/** Two digits for the year until 2049, as the standard wants it. */
function time(atMs: number): Buffer {
  const text = `${new Date(atMs).toISOString().replace(/[-:T]|\.\d+/g, "")}`;
  const isShort = Number(text.slice(0, 4)) < 2050;
  return isShort ? tagged(0x17, Buffer.from(text.slice(2))) : tagged(0x18, Buffer.from(text));
}

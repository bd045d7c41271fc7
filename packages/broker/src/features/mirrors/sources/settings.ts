// The address and the credentials of the other cluster.

import { parseBootstrap, passwordProblem } from "@millrace/client-core";
import type { Mirror } from "@millrace/controller";
import { MillraceError, pasteable, reasonOf } from "@millrace/protocol";
import { type DialOptions, type Network, printable } from "@millrace/runtime";
import { KEYRING_FILE } from "../../../security/keyring.js";
import { fault } from "../problems.js";

export type RemoteSettings = Pick<
  Mirror,
  "address" | "credentials" | "last" | "name" | "pattern" | "remoteClusterId" | "sealedSecrets"
>;

export const kafkaMechanisms: readonly string[] = ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"];

export const invalid = (message: string): MillraceError =>
  new MillraceError("INVALID_REQUEST", message);

export const isKafka = (address: string): boolean => /^kafka(\+tls)?:\/\//.test(address);

/** Returns the URLs to dial for `kafka://a:9092,b:9092`. The first scheme holds for all. */
export function kafkaUrls(address: string): string[] {
  const scheme = address.startsWith("kafka+tls:") ? "tls" : "tcp";
  return address.split(",").map((part) => {
    const hostAndPort = part.trim().replace(/^kafka(\+tls)?:\/\//, "");
    if (!/^([\w.-]+|\[[\da-f:]+\]):\d{1,5}$/i.test(hostAndPort)) {
      throw invalid("the address of Kafka is kafka://HOST:PORT or kafka+tls://HOST:PORT");
    }
    return `${scheme}://${hostAndPort}`;
  });
}

/** @throws MillraceError `INVALID_REQUEST`, whose message holds no credentials */
export function checkRemote({ address, credentials }: RemoteSettings): void {
  if (/[@?]/.test(address)) {
    throw invalid("a mirror's address cannot hold credentials or a query: listings show it");
  }
  let urls: readonly string[];
  try {
    urls = isKafka(address) ? kafkaUrls(address) : parseBootstrap(address);
  } catch (error) {
    throw invalid(reasonOf(error));
  }
  if (credentials === null) {
    return;
  }
  const { ca, cert, fingerprint, key, mechanism, password, token, username } = credentials;
  const isPlain = urls.some((url) => /^(ws|tcp):/.test(url));
  const rules: readonly (readonly [isBroken: boolean, rule: string])[] = [
    [(username === null) !== (password === null), "a login needs a user name and a password"],
    [(cert === null) !== (key === null), "a client certificate needs its key"],
    [token !== null && (username !== null || isKafka(address)), "a token is Millrace's only login"],
    [
      mechanism !== null && !(isKafka(address) && kafkaMechanisms.includes(mechanism)),
      `a mechanism is for Kafka, and one of ${kafkaMechanisms.join(", ")}`,
    ],
    [isPlain && (ca ?? fingerprint ?? cert) !== null, "certificates need wss:// or kafka+tls://"],
  ];
  const problem =
    rules.find(([isBroken]) => isBroken)?.[1] ??
    (password === null || mechanism === "PLAIN" ? undefined : passwordProblem(password));
  if (problem !== undefined) {
    throw invalid(`the mirror's credentials cannot be used: ${problem}`);
  }
}

export const missingKey = ({ name }: RemoteSettings): MillraceError =>
  fault(
    "login",
    `cannot decrypt the mirror's login, because the data directory's file ${KEYRING_FILE} lacks the key; give the login and any certificates again: ${pasteable`millrace mirrors alter ${name} --remote-user USER --remote-password-file FILE`}`,
  );

/** Returns a network that dials with the mirror's TLS settings instead of the broker's. */
export function networkFor(network: Network, settings: RemoteSettings): Network {
  const { credentials, sealedSecrets } = settings;
  if (sealedSecrets !== null) {
    // Without its login the mirror would see only what the source shows to anonymous clients.
    return { dial: () => Promise.reject(missingKey(settings)) };
  }
  const trust: DialOptions["trust"] = {
    ca: credentials?.ca ?? undefined,
    fingerprint: credentials?.fingerprint ?? undefined,
    cert: credentials?.cert ?? undefined,
    key: credentials?.key ?? undefined,
  };
  return { dial: (url, options, attach) => network.dial(url, { ...options, trust }, attach) };
}

/** @throws MillraceError if the address leads to another cluster than when the mirror began */
export function checkClusterId({ address, remoteClusterId }: RemoteSettings, found: string): void {
  if (remoteClusterId !== "" && found !== remoteClusterId) {
    throw fault(
      "recreated",
      `${address} is now cluster ${printable(found)}, not ${remoteClusterId}; correct the address's host, or delete the mirror`,
    );
  }
}

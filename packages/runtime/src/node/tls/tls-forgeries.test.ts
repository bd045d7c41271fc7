// Certificates that a client must not take for the broker's, each by name: by the authority that it trusts, and by the authority's
// fingerprint, which the code here checks by itself.

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { createServer, type TlsOptions } from "node:tls";
import { describe, expect, it } from "vitest";
import { type CertificateAndKey, createCertificate } from "./certificates.js";
import { connectTls } from "./tls-dial.js";
import type { TlsTrust } from "./tls-trust.js";

/** Made by OpenSSL, for a hundred years; `good` is one that a broker could have. */
const misused: {
  readonly authority: string;
  readonly shown: Readonly<Record<string, CertificateAndKey>>;
} = JSON.parse(
  readFileSync(new URL("./testdata/misused-certificates.json", import.meta.url), "utf8"),
);

const DAY_MS = 86_400_000;
const made = { days: 30, nowMs: Date.now() };
const hosts = ["127.0.0.1"];
const authority = createCertificate({ name: "authority", ...made });
const namesake = createCertificate({ name: "authority", ...made });
const own = createCertificate({ name: "broker", hosts, issuer: authority, ...made });
const shown = (options: Partial<Parameters<typeof createCertificate>[0]>): CertificateAndKey =>
  createCertificate({ name: "broker", hosts, issuer: authority, ...made, ...options });
const behind = (first: CertificateAndKey, ...rest: CertificateAndKey[]): CertificateAndKey => ({
  key: first.key,
  certificate: [first, ...rest].map(({ certificate }) => certificate).join(""),
});

const forgeries: Readonly<Record<string, () => CertificateAndKey>> = {
  expired: () => shown({ nowMs: Date.now() - 31 * DAY_MS }),
  "not yet valid": () => shown({ nowMs: Date.now() + DAY_MS }),
  "another authority's": () => shown({ issuer: createCertificate({ name: "other", ...made }) }),
  "that of an authority with the same name": () => shown({ issuer: namesake }),
  "that of a namesake, with the true authority behind it": () =>
    behind(shown({ issuer: namesake }), authority),
  "signed by itself": () => createCertificate({ name: "127.0.0.1", ...made }),
  "for another name": () => shown({ hosts: ["broker.example"] }),
  "for another address": () => shown({ hosts: ["127.0.0.2", "10.0.0.1"] }),
  "for an address that is written as a name": () => shown({ hosts: ["127.0.0.1.example"] }),
  "for all names": () => shown({ hosts: ["*"] }),
  "signed by another broker": () => behind(shown({ issuer: own }), own),
};

async function dial(server: TlsOptions, trust: TlsTrust): Promise<string> {
  const listener = createServer(server);
  listener
    .on("tlsClientError", () => {})
    .on("secureConnection", (socket) => {
      socket.on("error", () => {});
    });
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const { port } = listener.address() as AddressInfo;
  const socket = connectTls({ host: "127.0.0.1", port, trust, takesAnyCertificate: false });
  const outcome = await new Promise<string>((resolve) => {
    socket.on("error", (error) => resolve(`refused: ${error.message}`));
    // After the listener of the code under test, which looks at the same event.
    socket.on("secureConnect", () => setImmediate(() => resolve("connected")));
  });
  socket.destroy();
  await new Promise((resolve) => listener.close(resolve));
  return outcome;
}

const serving = ({ certificate, key }: CertificateAndKey): TlsOptions => ({
  cert: certificate,
  key,
  // Such a broker would not care.
  ciphers: "DEFAULT@SECLEVEL=0",
});
/** Only an authority that is known by more than its fingerprint is asked about these. */
const forWholeAuthorities = ["an unknown critical extension", "a signature by SHA-1"];
const trusts = (certificate: string): readonly TlsTrust[] => [
  { ca: certificate },
  { fingerprint: new X509Certificate(certificate).fingerprint256 },
];

describe("a client that trusts an authority", () => {
  it("takes what that one signed for this broker", async () => {
    const good = misused.shown["good"] as CertificateAndKey;
    for (const trust of trusts(authority.certificate)) {
      expect(await dial(serving(behind(own, authority)), trust)).toBe("connected");
    }
    for (const trust of trusts(misused.authority)) {
      const chain = { ...good, certificate: good.certificate + misused.authority };
      expect(await dial(serving(chain), trust)).toBe("connected");
    }
  });

  it.each(Object.keys(forgeries))("takes no certificate that is %s", async (name) => {
    const forged = forgeries[name]?.() as CertificateAndKey;
    for (const trust of trusts(authority.certificate)) {
      expect(await dial(serving(forged), trust)).toMatch(/^refused/);
      expect(await dial(serving(behind(forged, authority)), trust)).toMatch(/^refused/);
    }
  });

  it.each(Object.keys(misused.shown).filter((name) => name !== "good"))(
    "takes no certificate with this fault: %s",
    async (name) => {
      const forged = misused.shown[name] as CertificateAndKey;
      const chain = { ...forged, certificate: forged.certificate + misused.authority };
      const all = trusts(misused.authority);
      for (const trust of forWholeAuthorities.includes(name) ? all.slice(0, 1) : all) {
        expect(await dial(serving(chain), trust)).toMatch(/^refused/);
      }
    },
  );

  it.each(["TLSv1", "TLSv1.1"] as const)("speaks no %s", async (version) => {
    const old = { ...serving(own), minVersion: version, maxVersion: version };
    expect(await dial(old, { ca: authority.certificate })).toMatch(/^refused/);
  });
});

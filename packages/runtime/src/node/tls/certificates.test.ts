import { createPrivateKey, X509Certificate } from "node:crypto";
import { describe, expect, it } from "vitest";
import { createCertificate } from "./certificates.js";

const nowMs = Date.UTC(2026, 11, 23, 12);
const hosts = ["localhost", "broker.example", "127.0.0.1", "::1", "fe80::1:2", "::ffff:1.2.3.4"];

describe("a certificate made here", () => {
  const authority = createCertificate({ name: "An authority", days: 3_650, nowMs });
  const node = createCertificate({ name: "Ä node", hosts, issuer: authority, days: 300, nowMs });

  it("is signed by its authority, for a key of its own", () => {
    const issuer = new X509Certificate(authority.certificate);
    const certificate = new X509Certificate(node.certificate);
    expect(issuer.ca).toBe(true);
    expect(issuer.verify(issuer.publicKey)).toBe(true);
    expect(certificate.ca).toBe(false);
    expect(certificate.checkIssued(issuer)).toBe(true);
    expect(certificate.verify(issuer.publicKey)).toBe(true);
    expect(certificate.checkPrivateKey(createPrivateKey(node.key))).toBe(true);
    expect(certificate.checkPrivateKey(createPrivateKey(authority.key))).toBe(false);
    expect(certificate.subject).toBe("CN=Ä node");
  });

  it("is valid for its hosts and its days, and no others", () => {
    const certificate = new X509Certificate(node.certificate);
    expect(certificate.checkHost("broker.example")).toBe("broker.example");
    expect(certificate.checkHost("other.example")).toBeUndefined();
    for (const address of ["127.0.0.1", "::1", "fe80::1:2", "::ffff:1.2.3.4"]) {
      expect(certificate.checkIP(address)).toBe(address);
    }
    expect(certificate.checkIP("127.0.0.2")).toBeUndefined();
    expect(Date.parse(certificate.validFrom)).toBe(nowMs - 3_600_000);
    expect(Date.parse(certificate.validTo)).toBe(nowMs + 300 * 86_400_000);
  });

  it("writes dates after 2049 with four digits", () => {
    const { certificate } = createCertificate({ name: "Late", days: 20_000, nowMs });
    expect(new X509Certificate(certificate).validTo).toContain("2081");
  });
});

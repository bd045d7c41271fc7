import { X509Certificate } from "node:crypto";
import { mkdtemp, readFile, rm, stat } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ownAuthority } from "./own-authority.js";

const nowMs = Date.UTC(2026, 11, 23);
const YEAR_MS = 365 * 86_400_000;
let dataDirectory = "";

beforeEach(async () => {
  dataDirectory = await mkdtemp(join(tmpdir(), "millrace-authority-"));
});
afterEach(() => rm(dataDirectory, { recursive: true, force: true }));

const make = async (hosts: readonly string[], atMs = nowMs) => {
  const { fingerprint, paths } = await ownAuthority({ dataDirectory, hosts, nowMs: atMs });
  return { fingerprint, paths, text: await readFile(paths.certificate, "utf8") };
};

describe("a broker's own authority", () => {
  it("stays the same, and signs again for other hosts or when little time is left", async () => {
    const first = await make(["broker.example"]);
    expect(await make(["broker.example"])).toEqual(first);
    expect(await make([])).toEqual(first);
    const other = await make(["other.example", "10.1.2.3"]);
    expect(other.text).not.toBe(first.text);
    const certificate = new X509Certificate(other.text);
    expect(certificate.checkHost("other.example")).toBeDefined();
    expect(certificate.checkIP("10.1.2.3")).toBeDefined();
    expect(certificate.checkIP("127.0.0.1")).toBeDefined();
    const late = await make([], nowMs + 9.5 * YEAR_MS);
    expect(late.text).not.toBe(other.text);
    expect(late.fingerprint).toBe(first.fingerprint);
  });

  it.skipIf(process.platform === "win32")("keeps its keys to itself", async () => {
    await make([]);
    for (const name of ["authority.key", "broker.key"]) {
      expect((await stat(join(dataDirectory, "tls", name))).mode & 0o777).toBe(0o600);
    }
    expect((await stat(join(dataDirectory, "tls"))).mode & 0o777).toBe(0o700);
  });
});

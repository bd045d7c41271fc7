import { generateKeyPairSync } from "node:crypto";
import { readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LogFields, StallMonitor, silentLogger } from "@millrace/runtime";
import { createCertificate, nodeClock } from "@millrace/runtime/node";
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { TlsFiles } from "./tls-files.js";

const nowMs = Date.now();
const made = (days = 30) => createCertificate({ name: "node", hosts: ["localhost"], days, nowMs });
const [one, other] = [made(), made()];
const { revocations }: { readonly revocations: string } = JSON.parse(
  readFileSync(
    new URL(
      "../../../../packages/runtime/src/node/tls/testdata/revoked-certificate.json",
      import.meta.url,
    ),
    "utf8",
  ),
);
let directory = "";
const lines: string[] = [];
const log = (fields: LogFields, message: string): void =>
  void lines.push(`${message} ${JSON.stringify(fields)}`);
const logger = { ...silentLogger, info: log, warn: log, error: log, child: () => logger };

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "millrace-tls-"));
});
afterAll(() => rm(directory, { recursive: true, force: true }));
beforeEach(() => void lines.splice(0));

const paths = () => ({ certificate: join(directory, "cert"), key: join(directory, "key") });

async function write(certificate: string, key: string): Promise<void> {
  await writeFile(paths().certificate, certificate);
  await writeFile(paths().key, key);
}

async function open(): Promise<TlsFiles> {
  const files = await TlsFiles.open({ paths: paths(), clock: nodeClock, logger });
  files.stop();
  return files;
}

describe("the files of a certificate", () => {
  it("are refused with what is wrong, and never with what they hold", async () => {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const locked = privateKey.export({
      type: "pkcs8",
      format: "pem",
      cipher: "aes-256-cbc",
      passphrase: "secret",
    });
    const cases = {
      "is not the key of the first certificate": [one.certificate, other.key],
      "holds a key and no certificate; that is for --tls-key": [one.key, one.certificate],
      "holds no certificate in PEM": ["rubbish", one.key],
      "holds no private key in PEM": [one.certificate, one.certificate],
      "is protected by a password": [one.certificate, String(locked)],
    };
    for (const [problem, [certificate = "", key = ""]] of Object.entries(cases)) {
      await write(certificate, key);
      const error = await open().catch((thrown: Error) => thrown);
      expect(error).toMatchObject({ code: "INVALID_CONFIG_VALUE" });
      expect(String(error)).toContain(problem);
      expect(String(error)).not.toMatch(/BEGIN.*\n|rubbish/);
    }
    await rm(paths().key);
    await expect(open()).rejects.toThrow("--tls-key: ");
  });

  it("are taken when they change, but not before both fit", async () => {
    await write(one.certificate, one.key);
    const files = await open();
    const before = files.identity;
    await files.look();
    expect(files.identity).toBe(before);
    await write(other.certificate, one.key);
    await files.look();
    await files.look();
    expect(files.identity).toBe(before);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toContain("the old one stays in use");
    await write(other.certificate, other.key);
    await files.look();
    expect(files.identity).toEqual({ certificate: other.certificate, key: other.key });
    expect(lines.at(-1)).toContain("a new certificate is in use");
  });

  it("may be lists of certificates that authorities have taken back", async () => {
    await write(one.certificate, one.key);
    const clientCrl = join(directory, "crl");
    const openWith = async (text: string) => {
      await writeFile(clientCrl, text);
      const files = await TlsFiles.open({
        paths: { ...paths(), clientCrl },
        clock: nodeClock,
        logger,
      });
      files.stop();
      return files;
    };
    await expect(openWith(one.certificate)).rejects.toThrow("holds no list in PEM");
    const damaged = "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n";
    await expect(openWith(damaged)).rejects.toThrow("is damaged");
    const files = await openWith(revocations + revocations);
    expect(files.identity.clientCrls).toHaveLength(2);
    await writeFile(clientCrl, revocations);
    await files.look();
    expect(files.identity.clientCrls).toHaveLength(1);
  });

  it("are told in time when they must be renewed", async () => {
    const short = made(5);
    await write(short.certificate, short.key);
    const files = await open();
    await files.look();
    expect(lines.filter((line) => line.includes("must be renewed"))).toHaveLength(1);
  });
});

it.each([
  { days: 90, leftDays: 15, isOverdue: false },
  { days: 90, leftDays: 13, isOverdue: true },
  { days: 6, leftDays: 2, isOverdue: false },
  { days: 2, leftDays: 0.9, isOverdue: true },
])("reports $leftDays of $days days left to health: $isOverdue", async (row) => {
  const dayMs = 86_400_000;
  const { certificate, key } = made(row.days);
  await write(certificate, key);
  const clock = Object.create(nodeClock, {
    nowMs: { value: () => nowMs + (row.days - row.leftDays) * dayMs },
  });
  const stalls = new StallMonitor({ clock: nodeClock, logger });
  const files = await TlsFiles.open({ paths: paths(), clock, logger, stalls });
  files.stop();
  expect(stalls.list()).toHaveLength(row.isOverdue ? 1 : 0);
  expect((files.endsAtMs - nowMs) / dayMs).toBeCloseTo(row.days);
  const renewed = made(365);
  await write(renewed.certificate, renewed.key);
  await files.look();
  expect(stalls.list()).toEqual([]);
});

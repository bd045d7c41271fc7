// The contract on all three stores, and S3's errors against a scripted server on loopback.
// `npm run verify -- s3` adds a real S3 server.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pathToFileURL } from "node:url";
import { SimObjectStore } from "@millrace/simulation";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import type { ObjectStore } from "../../object-store.js";
import { objectStoreContract } from "../../test-support/contract/index.js";
import { createNodeRuntime } from "../node-runtime.js";
import { bucketUrl, openObjectStore } from "./open-object-store.js";
import { S3ObjectStore, type S3Options } from "./s3-object-store.js";

const framework = { describe, it, expect };
const root = mkdtempSync(join(tmpdir(), "millrace-objects-"));
afterAll(() => rmSync(root, { recursive: true }));

const s3 = (url: string, options: Partial<S3Options> = {}, secretAccessKey = "testsecret") =>
  new S3ObjectStore({
    bucketUrl: url,
    prefix: "",
    region: "us-east-1",
    credentials: async () => ({ accessKeyId: "testkey", secretAccessKey }),
    ...options,
  });

async function keysOf(store: ObjectStore): Promise<string[]> {
  const keys = [];
  for await (const { key } of store.list("a/")) {
    keys.push(key);
  }
  return keys;
}

describe("simulated", () => {
  objectStoreContract(framework, { create: () => new SimObjectStore(createNodeRuntime()) });
});

describe("a directory", () => {
  const create = () => openObjectStore(pathToFileURL(mkdtempSync(join(root, "a b"))).href);
  objectStoreContract(framework, { create });
});

const realEndpoint = process.env["MILLRACE_TEST_S3_ENDPOINT"];
if (realEndpoint !== undefined) {
  describe("a real S3 server", () => {
    const url = `${realEndpoint}/millrace`;
    const create = () => s3(url, { prefix: `${crypto.randomUUID()}/`, pageKeys: 2 });
    objectStoreContract(framework, { create });

    it("refuses a wrong secret", async () => {
      await expect(s3(url, {}, "wrong").get("a")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    });
  });
}

type Reply = [status: number, body: string] | ((response: ServerResponse) => void);

/** Sends the replies in turn, and repeats the last. */
async function serve(...replies: Reply[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const reply = replies[requests.push(request) - 1] ?? (replies.at(-1) as Reply);
    request.resume().on("end", () => {
      typeof reply === "function" ? reply(response) : response.writeHead(reply[0]).end(reply[1]);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => server.close().closeAllConnections());
  return { requests, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const error = (status: number, code: string): Reply => [
  status,
  `<Error><Code>${code}</Code></Error>`,
];
const page = (key: string, rest = ""): Reply => [
  200,
  `<ListBucketResult><Contents><Key>${key}</Key><Size>1</Size></Contents>${rest}</ListBucketResult>`,
];

describe("the S3 client", () => {
  it("repeats a throttled or broken request, with the body's MD5 signed", async () => {
    const broken: Reply = (response) => response.destroy();
    const { requests, url } = await serve(error(503, "SlowDown"), broken, [200, ""]);
    await s3(url).put("a", new TextEncoder().encode("abc"));
    expect(requests).toHaveLength(3);
    expect(requests[2]?.headers["content-md5"]).toBe("kAFQmDzST7DWlj99KOF/cg==");
    expect(requests[2]?.headers["content-length"]).toBe("3");
    expect(requests[2]?.headers.authorization).toContain("SignedHeaders=content-md5;host");
  });

  it.each([
    [404, "NoSuchKey", "NOT_FOUND", 1],
    [404, "NoSuchBucket", "INVALID_REQUEST", 1],
    [403, "SignatureDoesNotMatch", "ACCESS_DENIED", 1],
    [400, "ExpiredToken", "ACCESS_DENIED", 1],
    [400, "EntityTooLarge", "INVALID_REQUEST", 1],
    [301, "PermanentRedirect", "INVALID_REQUEST", 1],
    [507, "InsufficientStorage", "STORAGE_FULL", 1],
    [400, "RequestTimeout", "UNAVAILABLE", 4],
  ])("reports %i %s as %s after %i requests", async (status, name, code, count) => {
    const { requests, url } = await serve(error(status, name));
    const message = expect.stringContaining(name);
    await expect(s3(url).get("a")).rejects.toMatchObject({ code, message });
    expect(requests).toHaveLength(count);
  });

  it("repeats a download that is cut, and takes a body of unknown length", async () => {
    const cut: Reply = (response) =>
      response.writeHead(200, { "content-length": 9 }).write("cut", () => response.destroy());
    const parts = ["a", "b".repeat(100_000), "c"];
    const chunked: Reply = (response) => void Readable.from(parts).pipe(response);
    const { url } = await serve(cut, chunked);
    expect(new TextDecoder().decode(await s3(url).get("a"))).toBe(parts.join(""));
  });

  it("ends a request without a response at its timeout, or by the signal", async () => {
    const { url } = await serve(() => undefined);
    const unavailable = { code: "UNAVAILABLE" };
    await expect(s3(url, { timeoutMs: 50 }).get("a")).rejects.toMatchObject({
      ...unavailable,
      message: expect.stringContaining("no response within 50 ms"),
    });
    const signal = AbortSignal.timeout(50);
    await expect(s3(url, { signal }).get("a")).rejects.toMatchObject(unavailable);
  });

  it("gives a silent request, and a download that stalls, a new connection", async () => {
    const stalled: Reply = (response) =>
      response.writeHead(200, { "content-length": 9 }).write("a");
    const { requests, url } = await serve(() => undefined, stalled, [200, "whole"]);
    expect(new TextDecoder().decode(await s3(url, { silenceMs: 300 }).get("a"))).toBe("whole");
    expect(new Set(requests.map(({ socket }) => socket)).size).toBe(requests.length);
  });

  it("signs with the store's time after it has refused this machine's", async () => {
    const skewed: Reply = (response) =>
      response
        .writeHead(403, { date: "Tue, 01 Jan 2041 10:00:00 GMT" })
        .end("<Error><Code>RequestTimeTooSkewed</Code></Error>");
    const { requests, url } = await serve(skewed, [200, ""]);
    await s3(url).get("a");
    expect(requests[1]?.headers["x-amz-date"]).toMatch(/^20410101T10/);
  });

  it("names the bucket's region, and a proxy that it does not use", async () => {
    const moved: Reply = (response) =>
      response
        .writeHead(301, { "x-amz-bucket-region": "eu-west-1" })
        .end("<Error><Code>PermanentRedirect</Code></Error>");
    const { url } = await serve(moved, (response) => response.destroy());
    await expect(s3(url).get("a")).rejects.toThrow("?region=eu-west-1");
    const environment = { AWS_ACCESS_KEY_ID: "k", AWS_SECRET_ACCESS_KEY: "s", HTTPS_PROXY: url };
    const store = openObjectStore(`s3://b?endpoint=${url}`, { environment });
    await expect(store.get("a")).rejects.toThrow("HTTPS_PROXY");
  });

  it("puts the bucket into an endpoint's host name on request", () => {
    expect(bucketUrl("b", "r", "https://s3.example.com/", "virtual")).toBe(
      "https://b.s3.example.com",
    );
    expect(() => bucketUrl("b", "r", "http://127.0.0.1:1", "virtual")).toThrow("host name");
  });

  it("follows continuation tokens, and refuses a listing that is cut", async () => {
    const more = "<IsTruncated>true</IsTruncated>";
    const token = "<NextContinuationToken>1+&amp;&#x3D;</NextContinuationToken>";
    const { requests, url } = await serve(
      page("a/1", more + token),
      page("a/2"),
      page("a/3", more),
      [200, "<ListBucketResult>"],
    );
    expect(await keysOf(s3(url))).toEqual(["a/1", "a/2"]);
    expect(new URL(requests[1]?.url ?? "", url).searchParams.get("continuation-token")).toBe(
      "1+&=",
    );
    await expect(keysOf(s3(url))).rejects.toMatchObject({ code: "UNAVAILABLE" });
    await expect(keysOf(s3(url))).rejects.toMatchObject({ code: "UNAVAILABLE" });
  });

  it("takes its place from the URL, and its login from the environment or files", async () => {
    const { requests, url } = await serve([200, ""]);
    const open = (environment: Record<string, string>) =>
      openObjectStore(`s3://b/p/q?endpoint=${url}&region=eu-west-1`, { environment });
    await expect(open({}).get("a")).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    const path = join(root, "key");
    writeFileSync(path, "from-file\n");
    await open({ AWS_ACCESS_KEY_ID_FILE: path, AWS_SECRET_ACCESS_KEY: "s" }).get("a");
    expect(requests.map((request) => request.url)).toEqual(["/b/p/q/a"]);
    expect(requests[0]?.headers.authorization).toMatch(/Credential=from-file\/\d+\/eu-west-1\/s3/);
  });

  it("takes a role's or a profile's login with credentials=aws", async () => {
    const role = {
      AccessKeyId: "role",
      SecretAccessKey: "s",
      Token: "t",
      Expiration: "2999-01-01T00:00:00Z",
    };
    const agent = await serve([200, JSON.stringify(role)]);
    const { requests, url } = await serve([200, ""]);
    const open = () => openObjectStore(`s3://b?endpoint=${url}&credentials=aws`);
    // The chain must not see the user's account, nor ask a metadata address.
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const name of Object.keys(process.env).filter((it) => it.startsWith("AWS_"))) {
      vi.stubEnv(name, undefined);
    }
    const profiles = join(root, "profiles");
    writeFileSync(profiles, "[backup]\naws_access_key_id=profile\naws_secret_access_key=s\n");
    vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
    vi.stubEnv("AWS_CONFIG_FILE", join(root, "none"));
    vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", profiles);
    await expect(open().get("a")).rejects.toMatchObject({ code: "ACCESS_DENIED" });

    vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", agent.url);
    const store = open();
    await store.get("a");
    await store.get("b");
    vi.stubEnv("AWS_PROFILE", "backup");
    await open().get("c");
    expect(agent.requests).toHaveLength(1);
    const logins = requests.map(({ headers }) => [
      /Credential=(\w+)/.exec(headers.authorization)[1],
      headers["x-amz-security-token"],
    ]);
    expect(logins).toEqual([
      ["role", "t"],
      ["role", "t"],
      ["profile", undefined],
    ]);
  });

  it("builds Amazon's addresses, and refuses other URLs", () => {
    expect(bucketUrl("b", "eu-west-1", undefined)).toBe("https://b.s3.eu-west-1.amazonaws.com");
    expect(bucketUrl("b.c", "eu-west-1", undefined)).toBe("https://s3.eu-west-1.amazonaws.com/b.c");
    for (const url of [
      "b",
      "ftp://b",
      "s3://k:secret@b",
      "s3://b?key=secret",
      "s3://b?endpoint=x",
      "s3://b?credentials=secret",
    ]) {
      expect(() => openObjectStore(url, { environment: {} })).toThrow(/^cannot open(?!.*secret)/);
    }
  });
});

// What a provider did not say is not believed: forged, broken and misused tokens, each by name.

import { constants, createHmac, generateKeyPairSync, type KeyObject, sign } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { issuerProblem } from "../settings/server-options.js";
import { IdentityProvider, type IdentityProviderOptions } from "./identity-provider.js";

type Json = Readonly<Record<string, unknown>>;

const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
const next = generateKeyPairSync("rsa", { modulusLength: 2048 });
const foreign = generateKeyPairSync("rsa", { modulusLength: 2048 });
const elliptic = generateKeyPairSync("ec", { namedCurve: "P-256" });
const edwards = generateKeyPairSync("ed25519");
const jwk = (key: KeyObject, kid: string, rest: Json = {}): Json => ({
  ...key.export({ format: "jwk" }),
  kid,
  ...rest,
});
const usual: readonly Json[] = [
  jwk(rsa.publicKey, "rsa", { use: "sig" }),
  jwk(elliptic.publicKey, "ec"),
  jwk(edwards.publicKey, "ed"),
  jwk(foreign.publicKey, "encryption", { use: "enc" }),
  { kty: "oct", kid: "shared", k: "c2VjcmV0LXRoYXQtaXMtcHVibGlzaGVk" },
];
let published = usual;
let description: Json = {};
let status = 200;
const asked: string[] = [];

let server: Server;
let issuer = "";

beforeAll(async () => {
  server = createServer((request, response) => {
    asked.push(request.url ?? "");
    const isKeys = request.url?.split("?")[0] === "/keys";
    response.statusCode = status;
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify(isKeys ? { keys: published } : description));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  description = { issuer, jwks_uri: `${issuer}/keys` };
});
afterAll(() => server.close());
afterEach(() => {
  vi.useRealTimers();
  published = usual;
  status = 200;
  asked.length = 0;
});

const provider = (rest: Partial<IdentityProviderOptions> = {}): IdentityProvider =>
  new IdentityProvider({
    issuer,
    audience: "millrace",
    clock: { nowMs: () => Date.now() },
    logger: silentLogger,
    ...rest,
  });

const nowS = (): number => Math.floor(Date.now() / 1_000);
const claims = (rest: Json = {}): Json => ({
  iss: issuer,
  aud: "millrace",
  sub: "shop",
  iat: nowS(),
  exp: nowS() + 600,
  ...rest,
});
const encode = (part: Json | string): string =>
  Buffer.from(typeof part === "string" ? part : JSON.stringify(part)).toString("base64url");

type Signer = (text: string) => Buffer;
const byRsa =
  (key: KeyObject = rsa.privateKey, hash = "sha256"): Signer =>
  (text) =>
    sign(hash, Buffer.from(text), key);
const byPss: Signer = (text) => {
  const padding = constants.RSA_PKCS1_PSS_PADDING;
  return sign("sha256", Buffer.from(text), { key: rsa.privateKey, padding, saltLength: 32 });
};
const byEc: Signer = (text) =>
  sign("sha256", Buffer.from(text), { key: elliptic.privateKey, dsaEncoding: "ieee-p1363" });
const byHmac =
  (secret: string | Buffer, hash = "sha256"): Signer =>
  (text) =>
    createHmac(hash, secret).update(text).digest();
const bySilence: Signer = () => Buffer.alloc(0);

const header = (rest: Json = {}): Json => ({ alg: "RS256", kid: "rsa", typ: "JWT", ...rest });
function tokenOf(
  head: Json | string = header(),
  body: Json | string = claims(),
  signer: Signer = byRsa(),
): string {
  const text = `${encode(head)}.${encode(body)}`;
  return `${text}.${signer(text).toString("base64url")}`;
}
const saying = (rest: Json): string => tokenOf(header(), claims(rest));
const headed = (rest: Json, signer?: Signer): string => tokenOf(header(rest), claims(), signer);
/** With a text in place of what `JSON.stringify` would write once. */
const twice = (claim: string): string =>
  tokenOf(header(), `${JSON.stringify(claims()).slice(0, -1)},${claim}}`);
const cut = (token: string, change: (signature: Buffer) => Buffer): string => {
  const [head, body, signature = ""] = token.split(".");
  return `${head}.${body}.${change(Buffer.from(signature, "base64url")).toString("base64url")}`;
};
const publicPem = (): string => rsa.publicKey.export({ format: "pem", type: "spki" }).toString();

const forgeries: Readonly<Record<string, () => string>> = {
  // The algorithm
  "alg none": () => headed({ alg: "none" }, bySilence),
  "alg None": () => headed({ alg: "None" }, bySilence),
  "alg NONE": () => headed({ alg: "NONE" }, bySilence),
  "alg none, and a signature": () => headed({ alg: "none" }),
  "no alg": () => headed({ alg: undefined }),
  "alg null": () => headed({ alg: null }),
  "a list of algs": () => headed({ alg: ["RS256"] }),
  "alg in small letters": () => headed({ alg: "rs256" }),
  "HS256 with the public key in PEM": () => headed({ alg: "HS256" }, byHmac(publicPem())),
  "HS256 with the public key in DER": () =>
    headed({ alg: "HS256" }, byHmac(rsa.publicKey.export({ format: "der", type: "spki" }))),
  "HS256 with the published JWK": () =>
    headed({ alg: "HS256" }, byHmac(JSON.stringify(published[0]))),
  "HS256 with an empty secret": () => headed({ alg: "HS256" }, byHmac("")),
  "HS256 with a secret that was published": () =>
    headed({ alg: "HS256", kid: "shared" }, byHmac("secret-that-is-published")),
  "HS512 with the public key": () => headed({ alg: "HS512" }, byHmac(publicPem(), "sha512")),
  "RS1: SHA-1": () => headed({ alg: "RS1" }, byRsa(rsa.privateKey, "sha1")),
  "RS256 by SHA-1": () => headed({}, byRsa(rsa.privateKey, "sha1")),
  "RS512 over a signature of RS256": () => headed({ alg: "RS512" }),
  "PS256 over a signature of RS256": () => headed({ alg: "PS256" }),
  "ES256 over a signature of RSA": () => headed({ alg: "ES256" }),
  "ES256 with zeros (CVE-2022-21449)": () =>
    headed({ alg: "ES256", kid: "ec" }, () => Buffer.alloc(64)),
  "ES256 in DER": () =>
    headed({ alg: "ES256", kid: "ec" }, (text) =>
      sign("sha256", Buffer.from(text), elliptic.privateKey),
    ),
  // The key
  "another key under the same kid": () => headed({}, byRsa(foreign.privateKey)),
  "a key that the token brings (jwk)": () =>
    headed({ jwk: foreign.publicKey.export({ format: "jwk" }) }, byRsa(foreign.privateKey)),
  "a place for keys that the token names (jku)": () =>
    headed({ jku: `${issuer}/evil-keys`, kid: "evil" }, byRsa(foreign.privateKey)),
  "a certificate that the token names (x5u)": () =>
    headed({ x5u: `${issuer}/evil-cert` }, byRsa(foreign.privateKey)),
  "a certificate that the token brings (x5c)": () =>
    headed({ x5c: ["MIIB"] }, byRsa(foreign.privateKey)),
  "an unknown kid": () => headed({ kid: "other" }),
  "a kid that is a path": () => headed({ kid: "../../../../dev/null" }, byHmac("")),
  "a kid that is a query": () => headed({ kid: "x' UNION SELECT 'secret" }, byHmac("secret")),
  "a kid that is an address": () => headed({ kid: `${issuer}/evil-keys` }),
  "a kid that is a number": () => headed({ kid: 0 }),
  "a kid of every object": () => headed({ kid: "__proto__" }),
  "a key for encryption": () => headed({ kid: "encryption" }, byRsa(foreign.privateKey)),
  // The signature
  "no signature": () => headed({}, bySilence),
  "a shorter signature": () => cut(tokenOf(), (bytes) => bytes.subarray(1)),
  "a longer signature": () => cut(tokenOf(), (bytes) => Buffer.concat([bytes, Buffer.alloc(1)])),
  "one bit less": () =>
    cut(tokenOf(), (bytes) => Buffer.from(bytes.map((b, i) => (i ? b : b ^ 1)))),
  "a signature of zeros": () => cut(tokenOf(), (bytes) => Buffer.alloc(bytes.length)),
  "another token's signature": () => {
    const [, , signature] = saying({ sub: "other" }).split(".");
    return [...tokenOf().split(".").slice(0, 2), signature].join(".");
  },
  "another name under a true signature": () => {
    const [head, , signature] = tokenOf().split(".");
    return [head, encode(claims({ sub: "admin" })), signature].join(".");
  },
  "a logout token of the plain type": () => saying({ events: {} }),
  // Who said it, and to whom
  "another issuer": () => saying({ iss: "https://evil.example" }),
  "the issuer and a slash": () => saying({ iss: `${issuer}/` }),
  "the issuer's name in a longer one": () => saying({ iss: `${issuer}.evil.example` }),
  "a list of issuers": () => saying({ iss: [issuer] }),
  "no issuer": () => saying({ iss: undefined }),
  "another audience": () => saying({ aud: "billing" }),
  "a list of other audiences": () => saying({ aud: ["billing", "millrace2"] }),
  "an audience in capitals": () => saying({ aud: "MILLRACE" }),
  "an object as audience": () => saying({ aud: { 0: "millrace" } }),
  "no audience": () => saying({ aud: undefined }),
  "two issuers, the last a wrong one": () => twice('"iss":"https://evil.example"'),
  "two audiences, the last a wrong one": () => twice('"aud":"billing"'),
  // When
  expired: () => saying({ exp: nowS() - 60 }),
  "expired long ago, in a fraction": () => saying({ exp: 0.5 }),
  "no end": () => saying({ exp: undefined }),
  "an end that is a text": () => saying({ exp: String(nowS() + 600) }),
  "an end that is null": () => saying({ exp: null }),
  "two ends, the last one over": () => twice('"exp":1'),
  "not yet valid": () => saying({ nbf: nowS() + 120 }),
  "a beginning that is a text": () => saying({ nbf: "now" }),
  // For whom
  "no name": () => saying({ sub: undefined }),
  "an empty name": () => saying({ sub: "" }),
  "a name that is a number": () => saying({ sub: 7 }),
  "a list of names": () => saying({ sub: ["shop", "admin"] }),
  "everybody's name": () => saying({ sub: "*" }),
  "nobody's name": () => saying({ sub: "ANONYMOUS" }),
  "a name with a line feed": () => saying({ sub: "shop\nadmin" }),
  "a name with a NUL": () => saying({ sub: "admin\0shop" }),
  "a name in letters that look alike": () => saying({ sub: "\u0430dmin" }),
  "a name of 250 characters": () => saying({ sub: "x".repeat(250) }),
  // What for
  "a token for a logout": () => headed({ typ: "logout+jwt" }),
  "a proof of a key (DPoP)": () => headed({ typ: "dpop+jwt" }),
  "a token that is bound to a key": () => saying({ cnf: { jkt: "x" } }),
  "an extension that must be understood": () => headed({ crit: ["exp"], exp: nowS() + 600 }),
  "an unknown extension that must be understood": () => headed({ crit: ["new"], new: 1 }),
  "an empty list of extensions": () => headed({ crit: [] }),
  "contents that are not encoded (b64)": () => headed({ crit: ["b64"], b64: false }),
  "contents that are encoded, as crit says": () => headed({ crit: ["b64"], b64: true }),
  // The form
  nothing: () => "",
  "dots alone": () => "..",
  "two parts": () => tokenOf().split(".").slice(0, 2).join("."),
  "four parts": () => `${tokenOf()}.`,
  "five parts, as when encrypted": () => `${tokenOf()}.AAAA.AAAA`,
  "a header that is no JSON": () => tokenOf("{alg:RS256}"),
  "a header that is a list": () => tokenOf('["RS256"]'),
  "claims that are no JSON": () => tokenOf(header(), "sub=shop"),
  "claims that are a list": () => tokenOf(header(), "[]"),
  "claims that are null": () => tokenOf(header(), "null"),
  "a token in a token": () => tokenOf(header({ cty: "JWT" }), tokenOf()),
  "a space in front": () => tokenOf().replace(".", ". "),
};

describe("a token that a provider did not make for this", () => {
  it("comes in more than 60 ways", () => {
    expect(Object.keys(forgeries).length).toBeGreaterThan(60);
  });

  it.each(Object.keys(forgeries))("is refused: %s", async (name) => {
    const token = forgeries[name]?.() ?? "";
    await expect(provider().check(token)).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
    });
    expect(asked.filter((path) => path.includes("evil"))).toEqual([]);
  });

  it.each(["expired", "not yet valid"])("names the broker's time if it is %s", async (name) => {
    await expect(provider().check(forgeries[name]())).rejects.toThrow(/clock says \d{4}-/);
  });
});

describe("a token of the provider", () => {
  it.each([
    ["RS256", () => tokenOf()],
    ["PS256", () => headed({ alg: "PS256" }, byPss)],
    ["ES256", () => headed({ alg: "ES256", kid: "ec" }, byEc)],
    [
      "EdDSA",
      () =>
        headed({ alg: "EdDSA", kid: "ed" }, (t) => sign(null, Buffer.from(t), edwards.privateKey)),
    ],
    ["a token of the type JOSE", () => headed({ typ: "JOSE" })],
    ["an access token", () => headed({ typ: "at+jwt" })],
    ["one of several audiences", () => saying({ aud: ["billing", "millrace"] })],
    ["a clock that is 20 seconds ahead", () => saying({ nbf: nowS() + 20 })],
  ])("lets its user in: %s", async (_, create) => {
    const { expiresAtMs, name } = await provider().check(create());
    expect(name).toBe("shop");
    expect(expiresAtMs).toBeGreaterThan(Date.now());
  });

  it("names the user by the claim that was chosen", async () => {
    const byMail = provider({ claim: "email" });
    const token = saying({ email: "ann@example.com" });
    expect(await byMail.check(token)).toMatchObject({ name: "ann@example.com" });
    await expect(byMail.check(tokenOf())).rejects.toThrow('"email"');
  });

  it("may be signed by a key that was published a moment after the last request", async () => {
    const one = provider();
    await one.check(tokenOf());
    published = [...usual, jwk(next.publicKey, "next")];
    const tokens = Array.from({ length: 20 }, () =>
      headed({ kid: "next" }, byRsa(next.privateKey)),
    );
    await Promise.all(tokens.map((token) => one.check(token)));
    expect(asked.filter((path) => path === "/keys")).toHaveLength(2);
  });

  it("is checked with the last keys for ten minutes of an outage, which may begin at the start", async () => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const one = provider();
    await one.warmUp();
    status = 503;
    for (const minutes of [60, 9]) {
      vi.setSystemTime(Date.now() + minutes * 60_000);
      expect(await one.check(tokenOf())).toMatchObject({ name: "shop" });
    }
    vi.setSystemTime(Date.now() + 2 * 60_000);
    await expect(one.check(tokenOf())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
  });

  it("may hold its audience in client_id, as Cognito's do, if that is configured", async () => {
    const token = saying({ aud: undefined, client_id: "millrace" });
    await expect(provider().check(token)).rejects.toThrow("--oidc-audience-claim client_id");
    const cognito = provider({ audienceClaim: "client_id" });
    expect(await cognito.check(token)).toMatchObject({ name: "shop" });
    await expect(cognito.check(saying({ client_id: "other" }))).rejects.toThrow('"client_id"');
  });

  it("may have a subject in padded base64", async () => {
    expect(await provider().check(saying({ sub: "c2hvcA==" }))).toMatchObject({ name: "c2hvcA==" });
  });

  it("is checked with keys at an address of their own, or in a file that may change", async () => {
    expect(await provider({ keys: `${issuer}/keys?appid=1` }).check(tokenOf())).toBeDefined();
    expect(asked).toEqual(["/keys?appid=1"]);
    const keys = join(mkdtempSync(join(tmpdir(), "millrace-keys-")), "keys.json");
    writeFileSync(keys, JSON.stringify({ keys: usual }));
    const one = provider({ keys });
    expect(await one.check(tokenOf())).toBeDefined();
    writeFileSync(keys, JSON.stringify({ keys: [jwk(next.publicKey, "next")] }));
    expect(await one.check(headed({ kid: "next" }, byRsa(next.privateKey)))).toBeDefined();
    rmSync(join(keys, ".."), { recursive: true });
    expect(asked).toHaveLength(1);
  });

  it("cannot be checked when discovery needs a login, and the log says what to do", async () => {
    status = 403;
    const warn = vi.fn();
    await provider({ logger: { ...silentLogger, warn } }).warmUp();
    expect(warn.mock.calls[0]?.[0].reason).toMatch(/status 403.*--oidc-keys/);
  });

  it("may be signed by a new key, and not by one that was taken back", async () => {
    vi.useFakeTimers({ toFake: ["Date"] });
    const one = provider();
    await one.check(tokenOf());
    published = [jwk(next.publicKey, "next")];
    vi.setSystemTime(Date.now() + 60_000);
    const token = () => headed({ kid: "next" }, byRsa(next.privateKey));
    expect(await one.check(token())).toMatchObject({ name: "shop" });
    await expect(one.check(tokenOf())).rejects.toThrow("the token is refused");
  });
});

describe("a provider that is not there, or another", () => {
  it("lets nobody in, and everybody once it is back", async () => {
    const one = provider();
    const whole = description;
    for (const wrong of [
      {},
      { ...whole, issuer: "https://evil.example" },
      { ...whole, jwks_uri: undefined },
      { ...whole, jwks_uri: "http://keys.example/" },
      { ...whole, jwks_uri: "file:///etc/keys" },
    ]) {
      description = wrong;
      await expect(one.check(tokenOf())).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
    }
    description = whole;
    expect(await one.check(tokenOf())).toMatchObject({ name: "shop" });
  });

  it("must be named by an address that nobody can change on the way", () => {
    const refused = [
      "http://login.example",
      "login.example",
      "",
      "https://",
      "http://127.0.0.1.evil",
    ];
    expect(refused.filter((text) => issuerProblem(text) === undefined)).toEqual([]);
    expect(issuerProblem("https://login.example/realms/shop")).toBeUndefined();
  });
});

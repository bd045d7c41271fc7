import { setMaxListeners } from "node:events";
import { silentLogger } from "@millrace/runtime";
import { createTestCluster } from "@millrace/testing";
import { describe, expect, it, onTestFinished } from "vitest";
import { alice, clientOf, start, startWithAlice, useScene } from "../security/scene.js";
import { call, events, follow, lines, originOf } from "./api.js";

useScene();

const config = { "key.index": "true", "retention.ms": "-1" };
const topics = [{ name: "t", partitions: 1, replicationFactor: 1, config }];
const ifMatch = (version: string, body = "a", headers = {}) => ({
  body,
  headers: { "if-match": `"${version}"`, ...headers },
});
const anyLines = (...records: unknown[]) => {
  const { body, headers } = lines(...records);
  return ifMatch("any", body as string, headers);
};
const valuesOf = ({ body }) => body.records.map(({ value }) => value);

describe("a key over HTTP", () => {
  it("has its version as ETag, and takes an append only for that version", async () => {
    const server = await start({ topics });
    const ask = (init?: RequestInit, query = "") => call(server, `t/keys/k${query}`, init);
    expect((await ask()).body).toEqual({
      records: [],
      version: "none",
      hasMore: false,
      mayBeIncomplete: false,
    });
    const { version } = (await ask({ body: "1", headers: { "if-none-match": "*" } })).body;
    expect((await ask()).headers.get("etag")).toBe(`"${version}"`);
    expect((await clientOf(server).key("t", "k").latest()).version).toBe(version);
    const unchanged = await fetch(`${originOf(server)}/v1/topics/t/keys/k`, {
      headers: { "if-none-match": `W/"${version}"` },
    });
    expect(unchanged.status).toBe(304);
    const waiting = ask({}, `?after=${version}&live=long-poll`);
    const race = await Promise.all([1, 2, 3].map(() => ask(ifMatch(version, "2"))));
    expect(race.map(({ status }) => status).sort((a, b) => a - b)).toEqual([200, 412, 412]);
    expect(valuesOf(await waiting)).toEqual(["2"]);
    await ask(anyLines({ value: "3" }, { key: "k", value: "4" }));
    expect((await ask({}, "?limit=1")).body).toMatchObject({ version, hasMore: true });
    expect(valuesOf(await ask({}, `?after=${version}&encoding=json`))).toEqual([2, 3, 4]);
    expect(valuesOf(await ask({}, "?latest=true"))).toEqual(["4"]);
  });

  it("forbids a proxy to change its ETag, and takes a changed one", async () => {
    const server = await start({ topics });
    for (const coding of ["gzip", "zstd", "br"]) {
      const { body, headers } = await call(server, "t/keys/k");
      expect(headers.get("cache-control")).toContain("no-transform");
      const append = () => call(server, "t/keys/k", ifMatch(`${body.version}-${coding}`));
      expect([(await append()).status, (await append()).status]).toEqual([200, 412]);
    }
  });

  it("warns once of a path that a proxy may have decoded", async () => {
    const warnings = [];
    const logger = { ...silentLogger, child: () => logger, warn: (_, text) => warnings.push(text) };
    const server = await start({ topics, logger });
    const counts = [];
    for (const path of ["a%2Fb", "?key=a/b", "a/b", "a/c"]) {
      expect((await call(server, `t/keys/${path}`)).status).toBe(200);
      counts.push(warnings.filter((text) => text.includes("/keys/?key=KEY")).length);
    }
    expect(counts).toEqual([0, 0, 1, 1]);
  });

  it("takes the wildcard and lists of tags, also for a shortened history", async () => {
    const server = await start({ topics });
    const post = (tags: string, headers = {}) =>
      call(server, "t/keys/k", { body: "a", headers: { "if-match": tags, ...headers } });
    const race = async (tags: string) =>
      (await Promise.all([post(tags), post(tags)]))
        .map(({ status }) => status)
        .sort((a, b) => a - b);
    const get = async (tags: string, query = "") => {
      const headers = { "if-none-match": tags };
      return (await fetch(`${originOf(server)}/v1/topics/t/keys/k${query}`, { headers })).status;
    };
    const present = async () => (await call(server, "t/keys/k")).headers.get("etag");
    expect(await get("*")).toBe(200);
    const old = (await post('"none"')).headers.get("etag");
    expect(await get("*")).toBe(304);
    expect(await race("*")).toEqual([200, 200]);
    expect(await race(`"none", , ${old},`)).toEqual([412, 412]);
    expect(await race(`${old}, ${await present()}`)).toEqual([200, 412]);
    const named = [`${old}, ${await present()}`, { "idempotency-key": "once" }] as const;
    const { version } = (await post(...named)).body;
    expect((await post(...named)).body).toEqual({ version, duplicate: true });
    await clientOf(server)
      .admin()
      .deleteRecords("t", [{ partition: 0, beforeOffset: 1 }]);
    expect([await get(version), await get(version, "?latest=true")]).toEqual([304, 304]);
  });

  it("gives a repeat with an Idempotency-Key its first answer", async () => {
    const server = await start({ topics });
    const named = (version: string, body: string) =>
      call(server, "t/keys/k", ifMatch(version, body, { "idempotency-key": "pay-1" }));
    const { version } = (await named("none", "paid")).body;
    const later = (await call(server, "t/keys/k", ifMatch(version, "later"))).body;
    for (const expected of ["none", later.version]) {
      expect((await named(expected, "paid")).body).toEqual({ version, duplicate: true });
    }
    expect((await named("none", "other content")).status).toBe(412);
    expect(valuesOf(await call(server, "t/keys/k"))).toEqual(["paid", "later"]);
  });

  it("may have slashes, dots or any bytes", async () => {
    const server = await start({ topics });
    const client = clientOf(server);
    for (const [path, key] of [
      ["a/b.json", "a/b.json"],
      ["a%2F..%2Fc", "a/../c"],
      ["a", "a"],
      ["a/", "a/"],
      ["/a//b", "/a//b"],
      ["?key=https%3A%2F%2Fa%2F..+b", "https://a/.. b"],
      ["?key=_w&keyEncoding=base64url", Uint8Array.of(255)],
      ["links", "links"],
      ["ü+%3F%25", "ü+?%"],
      ["%00%ff", Uint8Array.of(0, 255)],
      ["Li4?keyEncoding=base64url", ".."],
      ["?keyEncoding=base64url", ""],
      [
        `${Buffer.alloc(4_096, 255).toString("base64url")}?keyEncoding=base64url`,
        Buffer.alloc(4_096, 255),
      ],
    ] as const) {
      const { body } = await call(server, `t/keys/${path}`, ifMatch("none", path));
      expect(body).toEqual({ version: (await client.key("t", key).latest()).version });
      expect(valuesOf(await call(server, `t/keys/${path}`))).toEqual([path]);
    }
  });

  it("refuses bad input with its cause, and stores nothing", async () => {
    const server = await start({ topics });
    await clientOf(server).admin().createTopic("plain");
    const { version } = (await call(server, "t/keys/other", ifMatch("none"))).body;
    for (const [path, init, status, cause] of [
      ["t/keys/k", { body: "a" }, 428, "If-Match"],
      ["t/keys/k", ifMatch("undefined"), 400, "malformed"],
      ["t/keys/k", ifMatch(""), 400, "malformed"],
      ["t/keys/k", ifMatch(version), 400, "another key"],
      ["t/keys/k", { body: "a", headers: { "if-match": "*" } }, 412, "has none"],
      ["t/keys/k", { body: "a", headers: { "if-match": '"none", "any"' } }, 400, "malformed"],
      ["t/keys/k", ifMatch("*"), 400, "malformed"],
      ["t/keys/?key=a&key=b", ifMatch("any"), 400, "repeated"],
      ["t/keys/?key=", ifMatch("any"), 400, "no key"],
      ["t/keys/k", anyLines({ value: "a" }, { key: "x", value: "b" }), 400, "line 2"],
      ["t/keys/k", anyLines({ value: "a", recordId: "r" }), 400, "Idempotency-Key"],
      ["t/keys/k", anyLines(""), 400, "no record"],
      ["t/keys/k", anyLines(...Array(10_001).fill({ value: 1 })), 413, "10000"],
      ["t/keys/k?key=x", ifMatch("any"), 400, "unknown"],
      ["t/keys/", ifMatch("any"), 400, "no key"],
      ["t?key=other", ifMatch("none"), 400, "/keys/KEY"],
      ["t?key=other", ifMatch(version), 400, "/keys/KEY"],
      ["t?key=other", { body: "a", headers: { "if-none-match": "*" } }, 400, "/keys/KEY"],
      ["plain", ifMatch("any"), 200, "offset"],
      ["plain", ifMatch("33a64df5"), 200, "offset"],
      ["plain?headers=if-match", ifMatch("none"), 200, "offset"],
      ["t/keys/50%", {}, 400, "%25"],
      ["t/keys/!?keyEncoding=base64url", {}, 400, "base64url"],
      [`t/keys/${"x".repeat(4_097)}`, {}, 400, "4096"],
      [`t/keys/k?after=${version}`, {}, 400, "another key"],
      ["plain/keys/k", ifMatch("any"), 403, "key.index=true"],
      ["plain/keys/k?live=sse", {}, 403, "key.index=true"],
      ["missing/keys/k", {}, 404, "topics create"],
    ] as const) {
      expect(await call(server, path, init), cause).toMatchObject({
        status,
        text: expect.stringContaining(cause),
      });
    }
    expect((await call(server, "t")).body.records).toHaveLength(1);
  });

  it("never shortens a history in silence", async () => {
    const server = await start({ topics });
    const admin = clientOf(server).admin();
    const many = anyLines(...Array(5_001).fill({ value: 1 }));
    await call(server, "t/keys/k", many);
    const { version } = (await call(server, "t/keys/k", many)).body;
    expect((await call(server, "t/keys/k")).body.code).toBe("HISTORY_TOO_LARGE");
    await admin.deleteRecords("t", [{ partition: 0, beforeOffset: 5_001 }]);
    const { body } = await call(server, "t/keys/k");
    expect([body.records.length, body.mayBeIncomplete]).toEqual([5_001, true]);
    const types = [];
    for await (const { event, id } of events(
      await fetch(`${originOf(server)}/v1/topics/t/keys/k?live=sse`),
    )) {
      types.push(event);
      if (id === version) {
        await admin.deleteTopic("t");
      }
    }
    expect(types.filter(Boolean)).toEqual(["incomplete", "error"]);
    await admin.createTopic("t", { config });
    expect((await call(server, `t/keys/k?after=${version}`)).status).toBe(410);
  });

  it("obeys prefixes and links, and ends a stream with its token", async () => {
    const server = await startWithAlice();
    const owner = clientOf(server, { auth: alice });
    await owner.admin().createTopic("t", { config });
    const right = {
      resourceType: "topic",
      patternType: "literal",
      name: "t",
      keyPrefix: "u1/",
    } as const;
    const { token, tokenId } = await owner.admin().tokens.create({
      rights: [
        { ...right, operation: "readKeys" },
        { ...right, operation: "writeKeys" },
      ],
    });
    const headers = { authorization: `Bearer ${token}` };
    const { link, path } = (await call(server, "t/links?key=u1/a&key=u1/b", { headers, body: "" }))
      .body;
    for (const [url, init, status] of [
      ["t/keys/u1/a", ifMatch("none", "own", headers), 200],
      ["t/keys/u2/a", ifMatch("none", "a", headers), 403],
      ["t/keys/u2/a", { body: "a", headers: { ...headers, "if-match": "*" } }, 403],
      [`t/keys/?key=u1/b&link=${link}`, {}, 200],
      [`t/keys/?key=u2/a&link=${link}`, {}, 403],
      ["t/keys/u1/c", { headers }, 200],
      ["t/keys/u2/a", { headers }, 403],
      ["t/links", { headers, body: "" }, 403],
      [`t/keys/u1/b?link=${link}`, {}, 200],
      [`t/keys/u1/ab?link=${link}`, {}, 403],
      [`orders/keys/u1/a?link=${link}`, {}, 403],
      [`t/keys/u1/a?link=${link}`, ifMatch("any"), 401],
    ] as const) {
      expect((await call(server, url, init)).status, url).toBe(status);
    }
    const seen = [];
    for await (const { data } of events(await fetch(`${originOf(server)}${path}&live=sse`))) {
      seen.push(data?.value ?? data?.code);
      if (data?.value === "own") {
        await owner.admin().tokens.revoke(tokenId);
        await owner.producer().send({ topic: "t", key: "u1/a", value: "too late" });
      }
    }
    expect(seen.filter(Boolean)).toEqual(["own", "SASL_AUTHENTICATION_FAILED"]);
  });

  it("is served by every broker, once and in order while leaders are killed", async () => {
    await using cluster = await createTestCluster({
      topics: [{ name: "t", partitions: 3, config }],
    });
    const abort = new AbortController();
    const { signal } = abort;
    setMaxListeners(0, signal);
    onTestFinished(() => abort.abort());
    const users = Array.from({ length: 30 }, (_, id) => ({ id, version: "none", seen: [] }));
    const reading = users.map(async ({ id, seen }) => {
      for await (const { value } of follow(cluster.brokers, `t/keys/${id}?live=sse`, {
        first: id,
        signal,
      })) {
        seen.push(value);
      }
    });
    const append = async (via, user, round: number) => {
      const init = ifMatch(user.version, `${user.id}.${round}`, { "idempotency-key": `${round}` });
      const { body, status } = await call(via, `t/keys/${user.id}`, init);
      expect([200, 503, 504]).toContain(status);
      user.version = body.version ?? (await append(via, user, round));
      return user.version;
    };
    for (const round of [0, 2]) {
      const leader = await cluster.leader("t", round);
      const other = cluster.brokers.find((broker) => broker !== leader);
      await Promise.all(users.map((user) => append(cluster.brokers[user.id % 3], user, round)));
      const appends = users.map((user) => append(other, user, round + 1));
      await Promise.race(appends);
      await Promise.all([leader.kill(), ...appends]);
      await leader.restart();
      await cluster.inSync("t");
    }
    await expect
      .poll(() => users.map(({ seen }) => seen), { timeout: 30_000 })
      .toEqual(users.map(({ id }) => [0, 1, 2, 3].map((round) => `${id}.${round}`)));
    abort.abort();
    await Promise.all(reading);
  });
});

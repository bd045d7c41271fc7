// Reads from the end of a history, and what keys make of replays.

import { inspect } from "node:util";
import {
  batchHeaders,
  RECORD_BATCH_HEADER_BYTES,
  RecordWalker,
  replaySealHeader,
  replayTargetHeader,
  versionOfRecord,
} from "@millrace/protocol";
import { json, text } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { millrace } from "../../support/cli/millrace.js";
import { unfiltered } from "../../support/unfiltered-headers.js";
import { call } from "../http/api.js";
import { texts, useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics();

/** Each list of values is one batch of the key `a`. */
async function history(...batches: string[][]) {
  const topic = await keyed.create({}, 1);
  const log = keyed.client.key(topic, "a");
  for (const values of batches) {
    await log.append(
      values.map((value) => ({ value })),
      { expect: "any" },
    );
  }
  return { topic, log, ...(await log.read()) };
}

describe("a read from the end", () => {
  it("last goes on behind a page of invalid records", async () => {
    const { topic, version } = await history(["1", "2", "bad", "bad", "bad"]);
    const { client } = keyed;
    const log = client.key(client.topic(topic, { key: text(), value: json() }), "a");
    const page = await log.read({ last: 2, onInvalid: "skip" });
    expect(page).toMatchObject({ version, hasEarlier: true, hasMore: false });
    expect(texts(page.records)).toEqual(["2"]);
  });

  it("last and before page backwards through batches", async () => {
    const { records, topic, version } = await history(["1", "2"], ["3"], ["4", "5", "6"]);
    const log = keyed.client.key(topic, "a");
    const read = (options) =>
      log.read(options).then((page) => ({ ...page, records: texts(page.records).join("") }));
    expect(await read({ last: 2 })).toEqual({
      records: "56",
      version,
      hasEarlier: true,
      hasMore: false,
      mayBeIncomplete: false,
    });
    expect(await read({ last: 3, before: records[4].version })).toMatchObject({
      records: "234",
      version: records[3].version,
      hasEarlier: true,
      hasMore: true,
    });
    expect(await read({ last: 6 })).toMatchObject({ records: "123456", hasEarlier: false });
    expect(await read({ before: records[2].version })).toMatchObject({
      records: "12",
      hasEarlier: false,
    });
    expect(await read({ before: records[0].version })).toMatchObject({
      records: "",
      version: "none",
    });
    await expect(read({ before: (await history(["1"])).version })).rejects.toMatchObject({
      code: "VERSION_LOST",
    });
  });

  it("last joins several responses", async () => {
    const { topic } = await history(...[..."12345678"].map((digit) => [digit.repeat(600_000)]));
    const { hasEarlier, records } = await keyed.client.key(topic, "a").read({ last: 7 });
    expect([
      texts(records)
        .map(([digit]) => digit)
        .join(""),
      hasEarlier,
    ]).toEqual(["2345678", true]);
  });
});

it("last is incomplete only if it reaches a trim, and excludes after", async () => {
  const { log, topic, version } = await history(["1"], ["2"], ["3"]);
  await keyed.client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]);
  expect(await log.read({ last: 1 })).toMatchObject({ mayBeIncomplete: false });
  expect(await log.read({ last: 3 })).toMatchObject({ mayBeIncomplete: true, hasEarlier: false });
  await expect(log.read({ last: 1, after: version })).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
  });
});

it("HTTP and the command line take last and before", async () => {
  const { records, topic, version } = await history(["1", "2", "3"]);
  const get = (query) => call(keyed.broker, `${topic}/keys/a?${query}`);
  expect((await get("last=2")).body).toMatchObject({
    records: [{ value: "2" }, { value: "3" }],
    version,
    hasEarlier: true,
  });
  expect((await get(`before=${records[1].version}`)).body).toMatchObject({
    records: [{ value: "1" }],
    hasEarlier: false,
  });
  for (const query of ["last=0", "last=1&limit=1", "before=x", `before=${version}&live=sse`]) {
    expect((await get(query)).status, query).toBe(400);
  }
  const line = `keys read ${topic} a --last 1 --before ${version} -b ${keyed.broker.url}`;
  expect(await millrace(line.split(" "))).toMatchObject({
    stdout: "2\n",
    stderr: expect.stringContaining(`--before ${records[1].version}`),
  });
});

it("the version that 0.7.0 gave a replay is valid until the key's next event", async () => {
  const { log, topic, version } = await history(["1"]);
  const [key, value] = [Buffer.from("a"), Buffer.from("1")];
  const headers = [replayTargetHeader(topic, "mailer"), replaySealHeader(key, value)];
  await keyed.client.producer().send({ topic, key, value, headers: unfiltered(headers) });
  const cluster = Client.clusterOf(keyed.client);
  const { topicId } = await cluster.metadata.topic(topic);
  const reads = [
    {
      id: 0,
      topicId,
      partition: 0,
      keyIndex: -1,
      fetchOffset: 1,
      lastEpoch: -1,
      awaitedOffset: -1,
    },
  ];
  const { records } = await cluster.request("any", "fetchKeys", {
    sessionId: 0,
    sequence: -1,
    maxWaitMs: 0,
    maxBytes: 1,
    isolationLevel: 1,
    keys: [key],
    reads,
    forgotten: [],
  });
  const [{ header }] = batchHeaders(records);
  const replay = new RecordWalker(header, records.subarray(RECORD_BATCH_HEADER_BYTES));
  replay.next();
  const stored = versionOfRecord(replay, version.split(".")[2]);

  await log.append({ value: "2" }, { expect: stored });
  expect(texts((await log.read({ after: stored })).records)).toEqual(["2"]);
  await expect(log.append({ value: "3" }, { expect: stored })).rejects.toMatchObject({
    code: "VERSION_CONFLICT",
  });
});

it("an invalid record names its key, and the version of a read that skips it allows an append", async () => {
  const { topic, version } = await history(["1", "x", "y"]);
  const log = keyed.client.key(keyed.client.topic(topic, { key: text(), value: json() }), "a");
  await expect(log.read()).rejects.toMatchObject({
    code: "INVALID_RECORD",
    details: { key: "a", offset: 1 },
  });
  const skipped = [];
  const onInvalid = (record) => skipped.push(record);
  expect(await log.read({ onInvalid })).toMatchObject({ records: [{ value: 1 }], version });
  expect(await log.latest({ onInvalid })).toMatchObject({ record: { value: 1 }, version });
  expect(texts(skipped)).toEqual(["x", "y", "y", "x"]);
});

it("a typed record shows no field that its validator has removed", async () => {
  const { topic } = await history(['{"plan":"pro","note":"secret"}']);
  const users = keyed.client.topic(topic, { key: text(), value: z.object({ plan: z.string() }) });
  const { record, version } = await keyed.client.key(users, "a").latest();
  expect(JSON.parse(JSON.stringify(record))).toMatchObject({
    key: "a",
    value: { plan: "pro" },
    version,
  });
  expect(JSON.stringify(record) + inspect(record, { depth: 9 })).not.toContain("secret");
  expect(Object.keys(record)).toContain("untyped");
});

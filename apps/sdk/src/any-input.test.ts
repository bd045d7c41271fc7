// Whatever plain JavaScript passes, each call works or ends in an error of ours, and the client goes on.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { isMillraceError, json, Millrace, text } from "./index.js";

const directory = mkdtempSync(join(tmpdir(), "millrace-any-input-"));
let server: RunningServer;
// biome-ignore lint/suspicious/noExplicitAny: what plain JavaScript calls.
let client: any;

beforeAll(async () => {
  server = await startServer({ port: 0, dataDirectory: directory, logger: silentLogger });
  client = new Millrace({ bootstrap: server.url, logger: silentLogger });
  await client.admin().createTopic("good");
});

afterAll(async () => {
  await client.close();
  await server.stop();
  rmSync(directory, { recursive: true });
});

const anything = fc.anything({ withBigInt: true, withDate: true, withMap: true });

/** Objects with these options, each of which may be anything. */
const optionsOf = (...names: string[]) =>
  fc.oneof(anything, fc.dictionary(fc.constantFrom(...names), anything));

function ours(error: unknown): void {
  if (!isMillraceError(error)) {
    throw error;
  }
}

describe("habits of kafkajs", () => {
  it.each([
    [
      () => new Millrace({ brokers: ["a:9092"] } as never),
      'brokers: unknown option; write bootstrap: "',
    ],
    [() => new Millrace(undefined as never), 'bootstrap: expected an address such as "ws://'],
    [() => new Millrace({ bootstrap: "a", logger: Math } as never), "logger: expected a logger"],
    [() => client.producer({ linger: 5 }), "linger: unknown option; did you mean lingerMs?"],
    [() => client.producer("good"), 'options: expected an object, got "good"'],
    [() => client.consumer({ topics: "a", fromBeginning: true }), 'write from: "earliest"'],
    [() => client.admin({ timeout: 5 }), "timeout: unknown option; did you mean timeoutMs?"],
    [() => client.topic("a", json()), "unknown option; there are key, value"],
    [() => client.topic("a", { value: String }), "value: expected a serde such as json()"],
  ])("end in words that say what to write: %s", (call, message) => {
    expect(call).toThrow(message);
  });
});

describe("options of any kind", () => {
  it("make a client, a producer, a consumer, an admin or a typed topic, or an error of ours", async () => {
    // A client that is made of a random string has the default logger.
    const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    const names = ["bootstrap", "clientId", "logger", "requestTimeoutMs", "lingerMs", "acks"];
    const more = ["partitioner", "topics", "partitions", "from", "timeoutMs", "key", "value"];
    const made = fc.constantFrom("client", "producer", "consumer", "admin", "topic");
    await fc.assert(
      fc.property(made, optionsOf(...names, ...more), anything, async (what, options, other) => {
        try {
          const child =
            what === "client"
              ? new Millrace(options as never)
              : client[what](...(what === "topic" ? [other, options] : [options]));
          await child.close?.(other);
        } catch (error) {
          ours(error);
        }
      }),
      { numRuns: 500 },
    );
    await client.producer().send({ topic: "good", value: "still here" });
  });
});

describe("a typed topic", () => {
  it.each([
    [
      { key: 42, value: {} },
      "INVALID_RECORD: good: the key does not fit: expected a string, got a number",
    ],
    [{ value: {} }, "INVALID_RECORD: good: the key does not fit: expected a string, got null"],
    [null, "INVALID_ARGUMENT: record: expected an object, got null"],
  ])("refuses %j", async (record, message) => {
    const topic = client.topic("good", { key: text(), value: json() });
    await expect(topic.send(record)).rejects.toThrow(message);
  });

  it("goes on, whatever its serde throws or returns", async () => {
    let next: () => unknown = () => "good";
    const topic = client.topic("good", {
      value: { serialize: () => next(), deserialize: () => undefined },
    });
    await fc.assert(
      fc.property(anything, fc.boolean(), async (result, isThrown) => {
        next = () => {
          if (isThrown) {
            throw result;
          }
          return result;
        };
        await topic.send({ value: 1 }).catch(ours);
        await topic.send([{ value: 1 }, { value: 2 }]).catch(ours);
      }),
      { numRuns: 100 },
    );
    next = () => "good";
    await expect(topic.send({ value: 1 })).resolves.toMatchObject({ topic: "good" });
  });
});

// A test broker with topics that have `key.index`, for the tests of this folder.

import { createTestBroker } from "@millrace/testing";
import type { Millrace } from "millrace";
import { afterAll, beforeAll } from "vitest";

type TestBroker = Awaited<ReturnType<typeof createTestBroker>>;

export interface KeyedTopics {
  readonly broker: TestBroker;
  readonly client: Millrace;
  create(config?: Record<string, string>, partitions?: number): Promise<string>;
}

export const INDEXED = { "key.index": "true", "retention.ms": "-1" };

export function useKeyedTopics(options?: Parameters<typeof createTestBroker>[0]): KeyedTopics {
  let broker: TestBroker;
  let client: Millrace;
  let count = 0;
  beforeAll(async () => {
    broker = await createTestBroker(options);
    client = broker.client();
  });
  afterAll(() => broker.close());
  return {
    get broker() {
      return broker;
    },
    get client() {
      return client;
    },
    async create(config = {}, partitions = 3) {
      const topic = `keyed-${count++}`;
      await client.admin().createTopic(topic, { partitions, config: { ...INDEXED, ...config } });
      return topic;
    },
  };
}

export const texts = (records: Iterable<{ text(): string | null }>): (string | null)[] =>
  Array.from(records, (record) => record.text());

/** Resolves to the next records of a loop, which stays open. */
export async function take<T>(loop: AsyncIterator<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  while (taken.length < count) {
    taken.push((await loop.next()).value);
  }
  return taken;
}

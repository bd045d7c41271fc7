// Says what happens in a broker for development: topics that appear, and their records, a few lines
// each second. An ordinary consumer reads them; the broker looks at no value.

import type { Admin } from "@millrace/client-admin";
import { Consumer, type ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { counted } from "@millrace/runtime";
import { escapeControls, truncate } from "../../terminal/text.js";

const LOOK_INTERVAL_MS = 1_000;
const LINES_PER_SECOND = 5;
/** More would be noise, and a connection's work. */
const TOPICS_MAX = 50;

export interface RecordLinesOptions {
  readonly client: ClusterClient;
  readonly admin: Admin;
  readonly signal: AbortSignal;
  readonly print: (line: string) => void;
}

export class RecordLines {
  readonly #options: RecordLinesOptions;
  readonly #topics = new Set<string>();
  #printed = 0;
  #skipped = 0;

  constructor(options: RecordLinesOptions) {
    this.#options = options;
  }

  /** Resolves when `signal` aborts. */
  async run(): Promise<void> {
    const { client, signal } = this.#options;
    let isFirst = true;
    while (!signal.aborted) {
      await this.#look(isFirst);
      isFirst = false;
      this.#nextSecond();
      await client.runtime.clock.sleep(LOOK_INTERVAL_MS, signal).catch(() => undefined);
    }
  }

  async #look(isFirst: boolean): Promise<void> {
    const { admin, print, signal } = this.#options;
    const topics = await admin.listTopics({ signal }).catch(() => []);
    for (const { name, partitions } of topics) {
      if (!this.#topics.has(name) && this.#topics.size < TOPICS_MAX) {
        this.#topics.add(name);
        if (!isFirst) {
          print(`${name} created, ${counted(partitions, "partition")}`);
        }
        void this.#follow(name, isFirst ? "latest" : "earliest");
      }
    }
  }

  async #follow(topic: string, from: "earliest" | "latest"): Promise<void> {
    const { client, signal } = this.#options;
    const consumer = new Consumer({
      client,
      topics: topic,
      from,
      onCorrupt: "skip",
      onExpired: "deliver",
    });
    try {
      for await (const record of consumer.records({ signal })) {
        this.#tell(record);
      }
    } catch {
      // The topic was deleted; when it comes again, it is new.
      this.#topics.delete(topic);
    } finally {
      await consumer.close();
    }
  }

  #tell(record: ConsumerRecord): void {
    if (this.#printed >= LINES_PER_SECOND) {
      this.#skipped += 1;
      return;
    }
    this.#printed += 1;
    this.#options.print(lineOf(record));
  }

  #nextSecond(): void {
    if (this.#skipped > 0) {
      this.#options.print(`and ${counted(this.#skipped, "more record")}`);
    }
    this.#printed = 0;
    this.#skipped = 0;
  }
}

/** `orders/1 @0  42: paid` */
function lineOf(record: ConsumerRecord): string {
  const { offset, partition, topic } = record;
  const key = record.keyText();
  const value = record.text() ?? "(deleted)";
  const text = `${key === null ? "" : `${key}: `}${value}`.replace(/\s+/g, " ");
  return `${topic}/${partition} @${offset}  ${truncate(escapeControls(text), 100)}`;
}

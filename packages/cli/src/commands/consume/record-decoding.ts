// Shows registered keys and values as JSON.

import type { ConsumerRecord } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { RecordDecoder, type RecordPart, SchemaRegistry } from "@millrace/client-schemas";
import type { CommandContext } from "../../context.js";
import type { PrintableRecord } from "../../terminal/record-template.js";
import { escapeControls } from "../../terminal/text.js";

const LOOKUP_TIMEOUT_MS = 10_000;

/** A record that cannot be decoded is printed as it is, with one note for each schema id. */
export class RecordDecoding {
  readonly #context: CommandContext;
  readonly #decoder: RecordDecoder;
  readonly #noted = new Set<number | string>();

  constructor(context: CommandContext, client: ClusterClient) {
    this.#context = context;
    const options = { signal: context.signal, timeoutMs: LOOKUP_TIMEOUT_MS };
    this.#decoder = new RecordDecoder(new SchemaRegistry(client), client.runtime.clock, options);
  }

  async decode(records: readonly ConsumerRecord[]): Promise<readonly PrintableRecord[]> {
    await this.#decoder.prepare(records);
    return records.map((record) => {
      const decoded = { key: this.#json(record, "key"), value: this.#json(record, "value") };
      if (decoded.key === undefined && decoded.value === undefined) {
        return record;
      }
      const { topic, partition, offset, timestamp, key, value, headers } = record;
      return { topic, partition, offset, timestamp, key, value, headers, decoded };
    });
  }

  #json(record: ConsumerRecord, part: RecordPart): string | undefined {
    const result = this.#decoder.decode(record, part);
    if (result === undefined || "json" in result) {
      return result?.json;
    }
    if (!this.#noted.has(result.id)) {
      this.#noted.add(result.id);
      const { terminal } = this.#context;
      const place = `${record.topic}-${record.partition}@${record.offset}`;
      const text = `${place}: the ${part} is printed undecoded (schema ${result.id}): ${result.problem}`;
      terminal.note(terminal.noteColors.yellow(escapeControls(text)));
    }
    return undefined;
  }
}

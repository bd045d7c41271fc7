// Enforces a topic's schemas: each key or value must carry an id of the topic's subject. The data
// behind the id is not decoded.

import { textBytes } from "@millrace/client-core";
import type { VisitedRecord } from "@millrace/protocol";
import { ProtocolError } from "@millrace/protocol";
import type { LogConfig } from "@millrace/storage";
import { demandFeature } from "../../util/missing-feature.js";
import { sameBytes } from "../../util/same-bytes.js";
import { idHeaders, idOf, type SchemaId } from "./schema-ids.js";

type Part = keyof typeof idHeaders;

export interface SubjectLookup {
  /** @throws MillraceError a retriable error while the registry does not respond */
  has(subject: string, id: SchemaId): Promise<boolean>;
}

/** Each id can cost a request to the registry. */
const IDS_MAX = 1_000;

const headerNames = { key: textBytes(idHeaders.key), value: textBytes(idHeaders.value) };

export const checksSchemas = ({ checksKeySchema, checksValueSchema }: LogConfig): boolean =>
  checksKeySchema === true || checksValueSchema === true;

/** The check of one batch: `visit` each record, then `confirm`. */
export class SchemaCheck {
  readonly #topic: string;
  /** The ids of each checked part, with the index of the first record that has the id. */
  readonly #ids = new Map<Part, Map<SchemaId, number>>();

  constructor(topic: string, { checksKeySchema, checksValueSchema }: LogConfig) {
    this.#topic = topic;
    if (checksKeySchema === true) {
      this.#ids.set("key", new Map());
    }
    if (checksValueSchema === true) {
      this.#ids.set("value", new Map());
    }
  }

  /** @throws ProtocolError `INVALID_RECORD` */
  readonly visit = (record: VisitedRecord): void => {
    const { index } = record;
    const places = { key: record.key, value: record.value };
    // As in the readers, the last header wins.
    for (const header of record.headers) {
      for (const part of this.#ids.keys()) {
        if (sameBytes(header.key, headerNames[part])) {
          places[part] = header.value ?? record[part];
        }
      }
    }
    for (const [part, ids] of this.#ids) {
      if (record[part] === null) {
        continue;
      }
      const id = idOf(places[part]);
      if (id === undefined) {
        throw this.#refusal(part, index, "has no schema id");
      }
      if (!ids.has(id) && ids.set(id, index).size > IDS_MAX) {
        throw this.#refusal(part, index, `comes after ${IDS_MAX} other schema ids in its batch`);
      }
    }
  };

  /** @throws MillraceError `INVALID_RECORD`, or a retriable error */
  async confirm(subjects: SubjectLookup | undefined): Promise<void> {
    const registry = demandFeature(subjects, "schemas");
    for (const [part, ids] of this.#ids) {
      for (const [id, index] of ids) {
        if (!(await registry.has(`${this.#topic}-${part}`, id))) {
          throw this.#refusal(part, index, `has the schema id ${id}`);
        }
      }
    }
  }

  #refusal(part: Part, index: number, problem: string): ProtocolError {
    const rule = `confluent.${part}.schema.validation demands a schema of the subject ${this.#topic}-${part}`;
    return new ProtocolError(
      "INVALID_RECORD",
      `the ${part} of record ${index} in the batch ${problem}, and ${rule}: send it with a registered schema (SDK: register: true; HTTP: encoding=schema)`,
    );
  }
}

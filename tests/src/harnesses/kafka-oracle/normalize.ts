// Turns a decoded response into JSON that is equal for equal behaviour. Values that each broker
// picks for itself get stand-ins: ids, ports, the current time. Lists become objects by their
// entries' names, because Kafka sends most of them in the order of a hash table. Fields with the
// value 0 or false are left out, which keeps the recording small.

import { NO_UUID } from "@millrace/kafka-protocol";
import { batchHeaders, RECORD_BATCH_HEADER_BYTES, RecordWalker } from "@millrace/protocol";

export type Json = string | number | boolean | null | Json[] | { [key: string]: Json };

/** The scenarios' own timestamps lie before this one. */
const RECENT_MS = Date.UTC(2025, 0);
const uuidShape = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** The first of these fields that differs between all entries of a list names them. */
const nameFields = [
  ...["apiKey", "name", "topic", "topicName", "resourceName", "groupId", "transactionalId"],
  ...["key", "user", "memberId", "partitionIndex", "partition", "partitionId", "index", "topicId"],
];
/** Their wording is each broker's own. */
const proseFields = new Set(["errorMessage", "batchIndexErrorMessage", "documentation"]);

export class Normalizer {
  readonly #prefix: string;
  readonly #aliases = new Map<string, string>();

  /** `prefix` starts every name that the scenario chose, and is removed. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** Shows a topic id as its topic's name from now on. */
  nameTopic(topicId: string, name: string): void {
    this.#aliases.set(topicId, `<id of ${name.replace(this.#prefix, "")}>`);
  }

  normalize(value: unknown, field = ""): Json {
    if (value instanceof Uint8Array) {
      return Buffer.from(value).toString("latin1").replaceAll(this.#prefix, "");
    }
    if (Array.isArray(value)) {
      return field === "records"
        ? value.flatMap((chunk: Uint8Array) => this.#batches(chunk))
        : byName(value.map((entry) => this.normalize(entry)));
    }
    if (typeof value === "object" && value !== null) {
      const fields = Object.entries(value)
        .filter(([name]) => !proseFields.has(name))
        .map(([name, entry]) => [name, this.normalize(entry, name)] as const)
        .filter(([name, entry]) => nameFields.includes(name) || (entry !== 0 && entry !== false));
      return Object.fromEntries(fields);
    }
    if (typeof value === "number") {
      return this.#number(value, field);
    }
    return typeof value === "string" ? this.#text(value, field) : ((value ?? null) as Json);
  }

  #number(value: number, field: string): Json {
    if (field === "producerId" && value >= 0) {
      return this.#alias("producer", value);
    }
    if (/leaderEpoch$/i.test(field) && value > 0) {
      // A restart raises Kafka's epochs by two, and Millrace's by one.
      return "<later>";
    }
    if (field === "port" && value > 0) {
      return "<port>";
    }
    return /time/i.test(field) && value > RECENT_MS ? "<now>" : value;
  }

  #text(value: string, field: string): Json {
    if (value === "") {
      return value;
    }
    if (field === "memberId" || field === "leader") {
      return this.#alias("member", value);
    }
    if (field === "clusterId") {
      return "<cluster>";
    }
    if (uuidShape.test(value)) {
      return value === NO_UUID ? "" : (this.#aliases.get(value) ?? "<id>");
    }
    return value.replaceAll(this.#prefix, "");
  }

  /** Numbers the values of one kind in the order in which they first appear. */
  #alias(kind: string, value: string | number): string {
    const key = `${kind} ${value}`;
    const count = [...this.#aliases.keys()].filter((known) => known.startsWith(`${kind} `)).length;
    const alias = this.#aliases.get(key) ?? `<${kind} ${count + 1}>`;
    this.#aliases.set(key, alias);
    return alias;
  }

  /** Returns one line for each batch. The scenarios compress none. */
  #batches(chunk: Uint8Array): string[] {
    return Array.from(batchHeaders(chunk), ({ header, position }) => {
      const end = position + header.sizeBytes;
      const payload = chunk.subarray(position + RECORD_BATCH_HEADER_BYTES, end);
      const text = (start: number, length: number): string =>
        length < 0
          ? "null"
          : Buffer.from(payload.subarray(start, start + length)).toString(
              header.isControl ? "hex" : "latin1",
            );
      const records: string[] = [];
      for (const record = new RecordWalker(header, payload); record.next();) {
        const key = text(record.keyStart, record.keyLength);
        // A marker's value ends with the coordinator's epoch, which each broker counts its own way.
        const value = text(record.valueStart, header.isControl ? 2 : record.valueLength);
        const time = this.#number(record.timestamp, "timestamp");
        records.push(`${record.offset}:${key}=${value}@${time}`);
      }
      const producer = this.#number(header.producerId, "producerId");
      return [
        `${header.baseOffset}-${header.lastOffset}`,
        `epoch ${this.#number(header.leaderEpoch, "leaderEpoch")}`,
        ...(producer === -1 ? [] : [`${producer}/${header.producerEpoch}/${header.baseSequence}`]),
        ...(header.isTransactional ? ["transactional"] : []),
        ...(header.isControl ? ["control"] : []),
        ...records,
      ].join(" ");
    });
  }
}

function byName(entries: Json[]): Json {
  const objects = entries.filter(
    (entry): entry is Record<string, Json> =>
      typeof entry === "object" && entry !== null && !Array.isArray(entry),
  );
  const field = nameFields.find((name) => {
    const names = objects.map((entry) => entry[name] ?? "").filter((each) => each !== "");
    return new Set(names).size === entries.length;
  });
  if (field === undefined || entries.length === 0) {
    return entries;
  }
  const named = objects.map(({ [field]: name, ...rest }) => [`${name as string}`, rest] as const);
  return Object.fromEntries(named.sort(([one], [other]) => (one < other ? -1 : 1)));
}

// Encodes and validates JSON with registered schemas. A schema's author decides how long that takes,
// so the work has a time limit, and slow work is followed by a pause.

import type { DecodedRecord } from "@millrace/client-core";
import type { PartEncoder, SchemaVersion } from "@millrace/client-schemas";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { createTextDecoder, Mutex, yieldToEventLoop } from "@millrace/runtime";
import { loadJsonValidation } from "@millrace/schema-registry";
import type { Needs } from "../../broker-services.js";
import type { Caller } from "../../requests/caller.js";
import { setNewest } from "../../util/set-newest.js";
import type { EncoderChoice, JsonEncoder, JsonEncoding } from "./json-encoding.js";
import type { RegistryEndpoint } from "./native-endpoint.js";

type Services = Needs<"runtime">;

/** Half of the time after which a silent broker is fenced. */
const LIMIT_MS = 1_000;
/** After work that took this long, the next work waits for the same time. */
const SLOW_MS = 20;
const KEPT_MAX = 100;
const BYTE_ORDER_MARK = /^\uFEFF/;

const decoder = createTextDecoder({ fatal: true });
const loadCodecs = () => import("@millrace/client-schemas");

const nameOf = ({ subject, version }: SchemaVersion): string => `version ${version} of ${subject}`;

interface KeptEncoder extends JsonEncoder {
  /** The versions that the schema references, directly or not. */
  readonly references: readonly SchemaVersion[];
}

export class JsonEncoders implements JsonEncoding {
  readonly #broker: Services;
  readonly #endpoint: RegistryEndpoint;
  readonly #kept = new Map<string, KeptEncoder>();
  readonly #mutex = new Mutex();

  constructor(broker: Services, endpoint: RegistryEndpoint) {
    this.#endpoint = endpoint;
    this.#broker = broker;
  }

  async load(choice: EncoderChoice, caller: Caller): Promise<JsonEncoder | undefined> {
    const version = await this.#version(choice.subject, choice.version, caller);
    if (version === undefined) {
      return undefined;
    }
    const key = JSON.stringify([
      nameOf(version),
      version.id,
      version.guid,
      choice.part,
      choice.message,
    ]);
    const kept = this.#kept.get(key);
    // Another caller may have built the encoder, so this one's rights on the references are checked.
    for (const reference of kept?.references ?? []) {
      await this.#version(reference.subject, reference.version, caller);
    }
    const value =
      kept ??
      (await this.#build(version, choice, caller).catch((error: unknown) => {
        const reason = `${nameOf(version)} cannot encode JSON: ${reasonOf(error)}`;
        throw isMillraceError(error) ? error : new MillraceError("INVALID_REQUEST", reason);
      }));
    setNewest(this.#kept, { key, value, max: KEPT_MAX });
    return value;
  }

  run<Result>(work: () => Result): Promise<Result> {
    const { clock, compute } = this.#broker.runtime;
    let startedMs = 0;
    const running = this.#mutex.run(() => {
      startedMs = clock.monotonicMs();
      const outcome = compute.runLimited ? compute.runLimited(LIMIT_MS, work) : { result: work() };
      if (outcome === undefined) {
        const reason = `the schema takes more than ${LIMIT_MS} ms for this JSON: simplify its patterns, or encode the record in the client`;
        throw new MillraceError("INVALID_RECORD", reason);
      }
      return outcome.result;
    });
    const pause = (): Promise<void> => {
      const tookMs = clock.monotonicMs() - startedMs;
      return tookMs < SLOW_MS ? yieldToEventLoop(clock) : clock.sleep(tookMs);
    };
    void this.#mutex.run(pause);
    return running;
  }

  /** Reads a version as the caller's own request to the registry would. */
  async #version(
    subject: string,
    version: number | "latest",
    caller: Caller,
  ): Promise<SchemaVersion | undefined> {
    const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}`;
    const request = { method: "GET", path, body: null };
    const { body, status } = await this.#endpoint(request, caller);
    const content = JSON.parse(body);
    if (status === 404) {
      return undefined;
    }
    if (status >= 400) {
      const code = status >= 500 ? "COORDINATOR_NOT_AVAILABLE" : "INVALID_REQUEST";
      throw new MillraceError(code, content.message);
    }
    return { schemaType: "AVRO", ...content };
  }

  async #build(
    version: SchemaVersion,
    { message, part }: EncoderChoice,
    caller: Caller,
  ): Promise<KeptEncoder> {
    const { DataError, loadPartEncoder, referencesInOrder } = await loadCodecs();
    const references: SchemaVersion[] = [];
    const get = async (subject: string, number: number | "latest" = "latest") => {
      const reference = await this.#version(subject, number, caller);
      if (reference === undefined) {
        throw new Error(`its reference ${subject} was deleted`);
      }
      references.push(reference);
      return reference;
    };
    const codec = await loadPartEncoder({ get }, version, { part, message });
    const { schema, schemaType } = codec.source;
    const compile = schemaType === "JSON" ? await loadJsonValidation() : undefined;
    const validate =
      compile && (await this.run(() => compile(schema, referencesInOrder(codec.source))));
    const fromJson = (bytes: Uint8Array): Uint8Array => {
      try {
        const json = decoder.decode(bytes).replace(BYTE_ORDER_MARK, "");
        const problem = validate?.(json);
        if (problem !== undefined) {
          throw new DataError(problem);
        }
        return codec.fromJson(json);
      } catch (error) {
        const problem = error instanceof DataError ? error.describe() : reasonOf(error);
        const reason = `the ${part} does not match ${nameOf(version)}: ${problem}`;
        throw new MillraceError("INVALID_RECORD", reason);
      }
    };
    return {
      references,
      encode: (record) => stamped(record, { part, fromJson, stamp: codec.stamp }),
    };
  }
}

interface Stamping extends Pick<EncoderChoice, "part">, Pick<PartEncoder, "stamp"> {
  fromJson(bytes: Uint8Array): Uint8Array;
}

function stamped(record: DecodedRecord, { fromJson, part, stamp }: Stamping): DecodedRecord {
  const bytes = record[part];
  const encoded = { ...record, [part]: bytes === null ? null : fromJson(bytes) };
  stamp.apply(encoded);
  return encoded;
}

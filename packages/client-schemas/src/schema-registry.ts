// The registry's REST API, carried over the client's connections, so that it needs no second login.

import {
  abortSignal,
  type ClusterClient,
  type Duration,
  duration,
  integerFrom,
  oneOf,
  optional,
  readArgument,
  readOptions,
  rule,
  textOf,
  trueOrFalse,
  warnerOf,
  withDefault,
} from "@millrace/client-core";
import { type ErrorName, isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ClientRuntime } from "@millrace/runtime";
import {
  type CompatibilityLevel,
  type CompatibilityResult,
  compatibilityLevels,
  type Schema,
  type SchemaVersion,
} from "./schema.js";

/** Options of every call to the registry. */
export interface RegistryCallOptions {
  /** The time for the call and its retries. Default 30,000. */
  readonly timeoutMs?: Duration | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

const callOptions = {
  timeoutMs: withDefault(duration(integerFrom(1, 0x7fffffff)), 30_000),
  signal: optional(abortSignal),
};
const deleteOptions = {
  ...callOptions,
  version: optional(integerFrom(1, 0x7fffffff)),
  permanent: optional(trueOrFalse),
};
const schemaRule = rule<Schema>(
  'a schema such as { schemaType: "AVRO", schema: text }',
  (value) => typeof Object(value).schema === "string",
);

const codesByStatus: Readonly<Record<number, ErrorName>> = {
  403: "CLUSTER_AUTHORIZATION_FAILED",
  404: "RESOURCE_NOT_FOUND",
  409: "POLICY_VIOLATION",
};

export const isNotFound = (error: unknown): boolean =>
  isMillraceError(error) && error.code === "RESOURCE_NOT_FOUND";

/** Turns a 404 into undefined. */
function unlessNotFound(error: unknown): undefined {
  if (!isNotFound(error)) {
    throw error;
  }
  return undefined;
}

const segment = (subject: string): string =>
  encodeURIComponent(readArgument(subject, "subject", textOf("a subject's name")));

const configPath = (subject: string | null): string =>
  subject === null ? "/config" : `/config/${segment(subject)}`;

function bodyOf(given: Schema): Schema {
  const { schemaType, schema, references } = readArgument(given, "schema", schemaRule);
  return { schemaType, schema, references };
}

/** The REST API leaves out the type of an Avro schema. */
const withType = <T extends Schema>(stored: T): T => ({
  ...stored,
  schemaType: stored.schemaType ?? "AVRO",
});

interface RegistryInternals {
  readonly runtime: ClientRuntime;
  readonly get: <T>(path: string, options: RegistryCallOptions) => Promise<T>;
  readonly post: <T>(path: string, options: RegistryCallOptions, body: object) => Promise<T>;
}

/** Gives this package's other modules the requests that applications do not need. */
export let internalsOf: (registry: SchemaRegistry) => RegistryInternals;

/**
 * Reads and changes the schema registry. Calls throw a `MillraceError` with the REST API's code in
 * `details.errorCode`: `RESOURCE_NOT_FOUND`, `POLICY_VIOLATION` for an incompatible schema,
 * `INVALID_REQUEST` for an invalid one.
 */
export class SchemaRegistry {
  readonly #client: ClusterClient;

  static {
    internalsOf = (registry) => ({
      runtime: registry.#client.runtime,
      get: (path, options) => registry.#call("GET", path, options),
      post: (path, options, body) => registry.#call("POST", path, options, body),
    });
  }

  /** Applications use `client.schemas`. */
  constructor(client: ClusterClient) {
    this.#client = client;
  }

  /** Lists the subjects. */
  async subjects(options: RegistryCallOptions = {}): Promise<readonly string[]> {
    return this.#call("GET", "/subjects", options);
  }

  /** Lists a subject's version numbers, oldest first. */
  async versions(subject: string, options: RegistryCallOptions = {}): Promise<readonly number[]> {
    return this.#call("GET", `/subjects/${segment(subject)}/versions`, options);
  }

  /** Returns one version of a subject. */
  async get(
    subject: string,
    version: number | "latest" = "latest",
    options: RegistryCallOptions = {},
  ): Promise<SchemaVersion> {
    const path = `/subjects/${segment(subject)}/versions/${encodeURIComponent(version)}`;
    return withType(await this.#call<SchemaVersion>("GET", path, options));
  }

  /** Returns the schema with this id or GUID. */
  async getById(id: number | string, options: RegistryCallOptions = {}): Promise<Schema> {
    const path = `/schemas/${typeof id === "number" ? "ids" : "guids"}/${encodeURIComponent(id)}`;
    return withType(await this.#call<Schema>("GET", path, options));
  }

  /** Returns the subject's version that has this schema, or undefined. */
  async find(
    subject: string,
    schema: Schema,
    options: RegistryCallOptions = {},
  ): Promise<SchemaVersion | undefined> {
    const path = `/subjects/${segment(subject)}`;
    return this.#call<SchemaVersion>("POST", path, options, bodyOf(schema)).then(
      withType,
      unlessNotFound,
    );
  }

  /** Adds a version to a subject, or returns the version that already has this schema. */
  async register(
    subject: string,
    schema: Schema,
    options: RegistryCallOptions = {},
  ): Promise<SchemaVersion> {
    const path = `/subjects/${segment(subject)}/versions?verbose=true`;
    const stored = await this.#call<SchemaVersion>("POST", path, options, bodyOf(schema));
    return withType({ ...stored, subject });
  }

  /** Checks a schema against the subject's compatibility level, and registers nothing. */
  async check(
    subject: string,
    schema: Schema,
    options: RegistryCallOptions = {},
  ): Promise<CompatibilityResult> {
    const path = `/compatibility/subjects/${segment(subject)}/versions?verbose=true`;
    const result = await this.#call<{ is_compatible: boolean; messages?: string[] }>(
      "POST",
      path,
      options,
      bodyOf(schema),
    );
    return { isCompatible: result.is_compatible, messages: result.messages ?? [] };
  }

  /** Returns the level that applies to a subject; for null, the default level. */
  async compatibility(
    subject: string | null,
    options: RegistryCallOptions = {},
  ): Promise<CompatibilityLevel> {
    const path = `${configPath(subject)}?defaultToGlobal=true`;
    const config = await this.#call<{ compatibilityLevel: CompatibilityLevel }>(
      "GET",
      path,
      options,
    );
    return config.compatibilityLevel;
  }

  /** Sets a subject's level; for the subject null, the default level. The level null removes it. */
  async setCompatibility(
    subject: string | null,
    level: CompatibilityLevel | null,
    options: RegistryCallOptions = {},
  ): Promise<void> {
    if (level === null) {
      await this.#call("DELETE", configPath(subject), options).catch(unlessNotFound);
    } else {
      const compatibility = readArgument(level, "level", oneOf(...compatibilityLevels));
      await this.#call("PUT", configPath(subject), options, { compatibility });
    }
  }

  /**
   * Deletes a subject, or one `version`, and returns the deleted version numbers. Records stay
   * readable. A second deletion with `permanent` also removes the schemas.
   */
  async delete(
    subject: string,
    options: RegistryCallOptions & {
      readonly version?: number | undefined;
      readonly permanent?: boolean | undefined;
    } = {},
  ): Promise<readonly number[]> {
    // An ignored misspelling of `version` would delete the whole subject.
    const { version, permanent, ...rest } = readOptions(options, deleteOptions, {}, (message) => {
      throw new MillraceError("INVALID_CONFIG_VALUE", message);
    });
    const which = version === undefined ? "" : `/versions/${version}`;
    const path = `/subjects/${segment(subject)}${which}?permanent=${permanent === true}`;
    return [await this.#call<number | number[]>("DELETE", path, rest)].flat();
  }

  #call<T>(method: string, path: string, options: RegistryCallOptions, body?: object): Promise<T> {
    const client = this.#client;
    const given = readOptions(options, callOptions, {}, warnerOf(client.runtime.logger));
    const request = { method, path, body: body === undefined ? null : JSON.stringify(body) };
    const attempt = async (_: number, remainingMs: number): Promise<T> => {
      const { body: response } = await client.request("any", "schemaRegistry", request, {
        timeoutMs: Math.min(client.requestTimeoutMs, remainingMs),
        signal: given.signal,
      });
      const content = JSON.parse(response.body);
      const { status } = response;
      if (status >= 400) {
        const fallback = status >= 500 ? "COORDINATOR_NOT_AVAILABLE" : "INVALID_REQUEST";
        throw new MillraceError(codesByStatus[status] ?? fallback, content.message, {
          details: { status, errorCode: content.error_code },
        });
      }
      return content;
    };
    return client.retry(attempt, {
      ...given,
      isIdleTimeout: options.timeoutMs === undefined,
      operation: "a schema registry call",
    });
  }
}

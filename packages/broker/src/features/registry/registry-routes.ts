// Confluent's REST API. Each route is an operation of the request pipeline.

import { type AclOperation, MillraceError } from "@millrace/protocol";
import { createTextDecoder, type HttpResponse } from "@millrace/runtime";
import {
  isChange,
  type OperationName,
  RegistryError,
  subjectName,
} from "@millrace/schema-registry";
import { errorResponse, json, text } from "../../http/responses.js";
import {
  type OperationAdapter,
  type OperationRoute,
  operationRoute,
  type Route,
  type RouteRequest,
} from "../../http/route.js";
import { type Authorization, onCluster } from "../../requests/authorization.js";
import type { Caller } from "../../requests/caller.js";
import type { JsonEncoding } from "./json-encoding.js";
import type { RegistryHost, SchemaRequest } from "./registry-host.js";
import { validateJson } from "./validate-json.js";

/** A schema of 1 MiB grows when JSON escapes it. */
const BODY_BYTES_MAX = 3 * 1024 * 1024;
/** In the order of preference. */
const jsonTypes = [
  "application/vnd.schemaregistry.v1+json",
  "application/vnd.schemaregistry+json",
  "application/json",
] as const;
const headers = { "content-type": jsonTypes[0] };
const decoder = createTextDecoder({ fatal: true });

/** The parts of an HTTP request that the native API `schemaRegistry` also has. */
type RestRequest = Pick<RouteRequest, "params" | "query"> & {
  readonly http: Pick<RouteRequest["http"], "headers">;
};

export interface RegistryAdapter extends OperationAdapter<SchemaRequest, string, unknown> {
  readonly decode: (route: RestRequest, body: Uint8Array) => SchemaRequest;
}

type Rule = Authorization<SchemaRequest>;

const onSubject = (operation: AclOperation): Rule => ({
  subject: operation,
  whole: ({ subject }) => [{ type: "subject", name: subject }],
});

/** The registry checks each subject that the response would show. */
const filtered: Rule = {};

/** Import mode lets a writer choose ids, which all subjects share. */
const changingModes = onCluster("alterConfigs");

const table: readonly (readonly [Route["method"], string, OperationName, Rule])[] = [
  ["GET", "/schemas", "listSchemas", filtered],
  ["GET", "/schemas/types", "listTypes", filtered],
  ["GET", "/schemas/guids/:guid", "getSchema", filtered],
  ["GET", "/schemas/ids/:id", "getSchema", filtered],
  ["GET", "/schemas/ids/:id/schema", "getSchemaText", filtered],
  ["GET", "/schemas/ids/:id/subjects", "listSchemaSubjects", filtered],
  ["GET", "/schemas/ids/:id/versions", "listSchemaVersions", filtered],
  ["GET", "/contexts", "listContexts", filtered],
  ["GET", "/subjects", "listSubjects", filtered],
  ["POST", "/subjects/:subject", "lookUp", onSubject("read")],
  ["DELETE", "/subjects/:subject", "deleteSubject", onSubject("delete")],
  ["GET", "/subjects/:subject/versions", "listVersions", onSubject("describe")],
  ["POST", "/subjects/:subject/versions", "register", onSubject("write")],
  ["GET", "/subjects/:subject/versions/:version", "getVersion", onSubject("read")],
  ["DELETE", "/subjects/:subject/versions/:version", "deleteVersion", onSubject("delete")],
  ["GET", "/subjects/:subject/versions/:version/schema", "getVersionText", onSubject("read")],
  ["GET", "/subjects/:subject/versions/:version/referencedby", "listReferrers", onSubject("read")],
  ["POST", "/compatibility/subjects/:subject/versions", "checkCompatibility", onSubject("read")],
  [
    "POST",
    "/compatibility/subjects/:subject/versions/:version",
    "checkCompatibility",
    onSubject("read"),
  ],
  ["GET", "/config", "getConfig", onCluster("describeConfigs")],
  ["PUT", "/config", "setConfig", onCluster("alterConfigs")],
  ["DELETE", "/config", "deleteConfig", onCluster("alterConfigs")],
  ["GET", "/config/:subject", "getConfig", onSubject("describeConfigs")],
  ["PUT", "/config/:subject", "setConfig", onSubject("alterConfigs")],
  ["DELETE", "/config/:subject", "deleteConfig", onSubject("alterConfigs")],
  ["GET", "/mode", "getMode", onCluster("describeConfigs")],
  ["PUT", "/mode", "setMode", changingModes],
  ["DELETE", "/mode", "deleteMode", changingModes],
  ["GET", "/mode/:subject", "getMode", onSubject("describeConfigs")],
  ["PUT", "/mode/:subject", "setMode", changingModes],
  ["DELETE", "/mode/:subject", "deleteMode", changingModes],
];

/**
 * Confluent's JavaScript serializer does not count map entry types in a record's path, unlike
 * the others. Its older versions are known only by their HTTP library.
 */
const isJavaScriptClient = ({ http: { headers: sent } }: RestRequest): boolean =>
  /^(javascript|axios)\//.test(sent["confluent-client-version"] ?? sent["user-agent"] ?? "");

function decode(operation: OperationName, route: RestRequest, bytes: Uint8Array): SchemaRequest {
  const { subject, ...params } = route.params;
  // A query must not stand in for a part of the path.
  const query = [...route.query].filter(([name]) => !["guid", "id", "version"].includes(name));
  // With this header, Confluent's newer clients ask for the guid and the version beside the id.
  if (operation === "register" && "confluent-accept-unknown-properties" in route.http.headers) {
    query.push(["verbose", "true"]);
  }
  if (isJavaScriptClient(route)) {
    query.push(["skipsMapEntries", "true"]);
  }
  let body: string;
  try {
    body = decoder.decode(bytes);
  } catch {
    throw new MillraceError("INVALID_REQUEST", "the request body is not valid UTF-8");
  }
  return {
    operation,
    subject: subject === undefined ? "" : subjectName(subject),
    parameters: new Map([...query, ...Object.entries(params)]),
    body,
  };
}

/** Names the subject, and the version or the new setting. A schema's text is left out. */
function changesOf({ body, operation, parameters, subject }: SchemaRequest): string[] {
  const version = parameters.get("version")?.slice(0, 20);
  const [, key, value] = /"(compatibility|mode)"\s*:\s*"(\w{1,20})"/.exec(body) ?? [];
  const words = [
    subject === "" ? "schema registry" : `subject:${subject}`,
    version !== undefined && `version ${version}`,
    parameters.get("permanent")?.toLowerCase() === "true" && "permanent",
    operation.startsWith("set") && key !== undefined && `${key}=${value}`,
  ];
  return [words.filter(Boolean).join(" ")];
}

export const encodeError = (error: MillraceError): HttpResponse =>
  error instanceof RegistryError
    ? json(error.status, { error_code: error.registryCode, message: error.reason })
    : errorResponse(error);

function adapterOf(
  [method, path, name, authorize]: (typeof table)[number],
  handle: (request: SchemaRequest, caller: Caller) => Promise<string>,
): RegistryAdapter {
  return {
    method,
    path,
    name: `schemas.${name}`,
    ...((method === "POST" || method === "PUT") && { maxBodyBytes: BODY_BYTES_MAX }),
    operation: {
      authorize,
      audit: isChange(name) ? changesOf : "none",
      quota: "time",
      handle: (_, request, { caller }) => handle(request, caller),
    },
    decode: (route, body) => decode(name, route, body),
    encode: (body) => text(200, body, headers),
    encodeError,
  };
}

const VALIDATE_PATH = "/subjects/:subject/versions/:version/validate";

export const registryAdapters = (host: RegistryHost, encoding: JsonEncoding): RegistryAdapter[] => [
  ...table.map((row) => adapterOf(row, (request, caller) => host.execute(request, caller))),
  adapterOf(["POST", VALIDATE_PATH, "getVersion", onSubject("read")], (request, caller) =>
    validateJson(encoding, request, caller),
  ),
];

/** Labels a response with the JSON type that the request prefers, as Confluent's registry does. */
function negotiating(route: OperationRoute): OperationRoute {
  return {
    ...route,
    async run(broker, caller, request, body) {
      const response = await route.run(broker, caller, request, body);
      const accepted = request.http.headers["accept"]?.toLowerCase() ?? "";
      const type = jsonTypes.find((each) => accepted.includes(each));
      return type === undefined
        ? response
        : { ...response, headers: { ...response.headers, "content-type": type } };
    },
  };
}

export const registryRoutes = (adapters: readonly RegistryAdapter[]): Route[] =>
  adapters.map(operationRoute).map(negotiating);

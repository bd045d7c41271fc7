// The OpenAPI description of the routes under /v1. A test holds every response against it.

import { LINK_KEYS_MAX, LINK_LIFETIME_MS_DEFAULT, LINK_LIFETIME_MS_MAX } from "@millrace/protocol";
import { keyEncodings } from "./key-urls.js";
import { encodings } from "./lines/encode-line.js";
import { PARTITIONS_MAX } from "./reading/cursor.js";
import { LIMIT_DEFAULT, LIMIT_MAX, liveModes } from "./reading/read-request.js";

export const LINK_SECONDS_DEFAULT: number = LINK_LIFETIME_MS_DEFAULT / 1_000;
export const LINK_SECONDS_MAX: number = LINK_LIFETIME_MS_MAX / 1_000;

type Json = Readonly<Record<string, unknown>>;

const ref = (name: string): Json => ({ $ref: `#/components/schemas/${name}` });
const string = { type: "string" } as const;
const count = { type: "integer", minimum: 0 } as const;
const text = { type: ["string", "null"] } as const;
const base64 = { type: "string", contentEncoding: "base64" } as const;
const list = (items: Json): Json => ({ type: "array", items });

const object = (properties: Json, required: readonly string[]): Json => ({
  type: "object",
  properties,
  required,
  additionalProperties: false,
});

const query = (name: string, schema: Json, description: string): Json => ({
  name,
  in: "query",
  schema,
  description,
});

const keyEncoding = query(
  "keyEncoding",
  { enum: keyEncodings },
  "The form of keys in the URL. The keys . and .. and the empty key need base64url.",
);

const response = (description: string, schema: string): Json => ({
  description,
  content: { "application/json": { schema: ref(schema) } },
});

const failures = (descriptions: Readonly<Record<number, string>>): Json =>
  Object.fromEntries(
    Object.entries({
      400: "The request is malformed. The message names the parameter or the line.",
      401: "The credentials are missing, wrong or expired.",
      403: "The caller lacks the permission, or the web page's origin is not allowed.",
      404: "The topic or the partition does not exist.",
      421: "The broker does not know the name in the Host header.",
      429: "A quota is exceeded. Nothing was stored. Repeat after Retry-After.",
      503: "A leader or enough replicas are missing. Nothing was stored. Repeat after Retry-After.",
      ...descriptions,
    }).map(([status, description]) => [status, response(description, "Error")]),
  );

const mayBeOutdated = {
  type: "boolean",
  description:
    "A switch-over has moved the topic to another cluster. A stream has the event outdated instead.",
};

const keySchemas = (record: Json): Json => ({
  KeyRecord: object({ ...record, version: string }, [
    "partition",
    "offset",
    "timestamp",
    "version",
    "headers",
  ]),
  KeyPage: object(
    {
      records: list(ref("KeyRecord")),
      version: {
        ...string,
        description: "The version of the last record; without one, that of the key.",
      },
      hasMore: {
        type: "boolean",
        description: "Continue with the version as the parameter after.",
      },
      hasEarlier: {
        type: "boolean",
        description: "With last or before: continue with the first record's version as before.",
      },
      mayBeOutdated,
      mayBeIncomplete: {
        type: "boolean",
        description: "Retention, a trim, compaction or a repair can have removed records.",
      },
    },
    ["records", "version", "hasMore", "mayBeIncomplete"],
  ),
  Appended: object(
    {
      version: { ...string, description: "The key's version after this append." },
      duplicate: { type: "boolean", description: "An earlier attempt has stored the records." },
      warning: string,
    },
    ["version"],
  ),
});

function schemas(): Json {
  const problem = { code: string, message: string, retriable: { type: "boolean" } };
  const outcome = object(
    {
      partition: count,
      offset: count,
      duplicate: {
        type: "boolean",
        description: "The topic had the record's id. Partition and offset are the first record's.",
      },
      differs: {
        type: "boolean",
        description: "The duplicate's key or value differs from the first record's, and is lost.",
      },
      error: object(
        {
          ...problem,
          definite: { type: "boolean", description: "The record is surely not stored." },
        },
        [...Object.keys(problem), "definite"],
      ),
    },
    ["partition"],
  );
  const header = object({ key: string, value: text, valueBase64: base64 }, ["key"]);
  const record = {
    partition: count,
    offset: count,
    timestamp: { type: "integer", description: "Milliseconds since 1970." },
    key: text,
    keyBase64: base64,
    value: { description: "Text, or any JSON with encoding=json. Null is a tombstone." },
    valueBase64: base64,
    headers: list(header),
  };
  return {
    Record: object(record, ["partition", "offset", "timestamp", "headers"]),
    Page: object(
      {
        records: list(ref("Record")),
        cursor: { ...string, description: "The offset parameter of the next request." },
        mayBeOutdated,
        upToDate: {
          type: "boolean",
          description:
            "The page reaches the end of the topic, and its leaders have confirmed that end.",
        },
      },
      ["records", "cursor", "upToDate"],
    ),
    ...keySchemas(record),
    Sent: object(
      {
        records: list(outcome),
        warning: { ...string, description: "A problem that did not prevent the write." },
      },
      ["records"],
    ),
    Link: object(
      {
        path: { ...string, description: "The path that reads the topic, or the first key." },
        link: {
          ...string,
          description: "With keys: the link alone, for the other keys and for the SDK.",
        },
        expiresAtMs: count,
      },
      ["path", "expiresAtMs"],
    ),
    Error: object(
      {
        ...problem,
        error: { ...string, description: "The same as message." },
        error_code: { type: "integer" },
        cursor: {
          ...string,
          description: "With 410: the valid cursor that skips the fewest records.",
        },
        records: list(outcome),
      },
      Object.keys(problem),
    ),
  };
}

const contentParameters = [
  query("headers", string, "HTTP headers to store as record headers, separated by commas."),
  query(
    "encoding",
    { enum: ["text", "json", "schema"] },
    "With json, a line's string value keeps its quotes. With schema, the topic's latest schema validates and encodes the JSON.",
  ),
  query("message", string, "The Protobuf message for encoding=schema. Default: the first."),
];

const readParameters = [
  query("live", { enum: liveModes }, "Waits up to 25 seconds for records, or streams them."),
  query(
    "encoding",
    { enum: encodings },
    "The form of values. Bytes that do not fit it come as valueBase64.",
  ),
];

const send = (): Json => ({
  operationId: "send",
  summary: "Sends one record, or many as NDJSON, with acks=all.",
  parameters: [
    query("key", string, "The key of each record that has none."),
    query(
      "partition",
      { ...count, maximum: 0x7fffffff },
      "The partition of each record that names none.",
    ),
    ...contentParameters,
    query(
      "recordId",
      string,
      "The id of a single record. The topic stores it once within its window, whatever the body is.",
    ),
    {
      name: "Idempotency-Key",
      in: "header",
      schema: string,
      description:
        "The name of this request. The topic stores a repeat with the same content once within its window, and always stores other content. The record's id is the key, and that of a line of NDJSON is KEY#LINE.",
    },
  ],
  requestBody: {
    description: "The value, byte for byte. In NDJSON each line is a record with at least a value.",
    content: {
      "application/json": { schema: {} },
      "application/octet-stream": { schema: { type: "string", format: "binary" } },
      "application/x-ndjson": { schema: string },
    },
  },
  responses: {
    200: response("Every record is stored on all in-sync replicas.", "Sent"),
    ...failures({
      413: "The body exceeds the topic's max.message.bytes. Nothing was stored.",
      504: "Some records may be stored. The field records has the outcome of each.",
    }),
  },
});

const read = (): Json => ({
  operationId: "read",
  summary: "Reads committed records as a page, a long poll or server-sent events.",
  parameters: [
    query(
      "offset",
      { ...string, default: "-1" },
      "earliest or -1, latest or now, last:N, a time, a cursor, or an offset of one partition.",
    ),
    query(
      "partition",
      string,
      `At most ${PARTITIONS_MAX} partitions, separated by commas. Default: all.`,
    ),
    ...readParameters,
    query(
      "limit",
      { type: "integer", minimum: 1, maximum: LIMIT_MAX, default: LIMIT_DEFAULT },
      "The most records of a page.",
    ),
    {
      name: "Last-Event-ID",
      in: "header",
      schema: string,
      description: "A cursor that replaces offset.",
    },
  ],
  security: [{}, { basic: [] }, { bearer: [] }, { link: [] }],
  responses: {
    200: {
      description: "A page. With live=sse, each event's data is a Record and its id is a cursor.",
      content: {
        "application/json": { schema: ref("Page") },
        "text/event-stream": {},
      },
    },
    ...failures({
      410: "The records at the cursor were removed or lost, or the topic was created again.",
      500: "The stored batch at the cursor is damaged.",
    }),
  },
});

const requestHeader = (name: string, description: string): Json => ({
  name,
  in: "header",
  schema: string,
  description,
});

const etag = { ETag: { schema: string, description: "The field version, in quotes." } };
const keyRefusal =
  "The caller lacks the permission, the web page's origin is not allowed, or the topic has no key.index.";

const readKey = (): Json => ({
  operationId: "readKey",
  summary: "Reads the committed records of one key as a page, a long poll or server-sent events.",
  parameters: [
    query("after", { ...string, default: "none" }, "The version behind which the read begins."),
    query("latest", { type: "boolean" }, "Begins with the key's last record."),
    query(
      "last",
      { type: "integer", minimum: 1, maximum: LIMIT_MAX },
      "Begins with this many of the newest records, or with those that fit into 1 MiB.",
    ),
    query("before", string, "Gives the newest records in front of this version's record."),
    query(
      "limit",
      { type: "integer", minimum: 1, maximum: LIMIT_MAX },
      "The most records of a page. Without it, a history that exceeds one page is an error.",
    ),
    ...readParameters,
    requestHeader("Last-Event-ID", "A version that replaces after and latest."),
    requestHeader(
      "If-None-Match",
      "The ETags of earlier responses, or * for any key with records.",
    ),
  ],
  security: read()["security"],
  responses: {
    200: {
      description:
        "A page. With live=sse, each message's data is a KeyRecord and its id is its version. The event incomplete stands for mayBeIncomplete.",
      headers: etag,
      content: { "application/json": { schema: ref("KeyPage") }, "text/event-stream": {} },
    },
    304: {
      description: "The key still has the version in If-None-Match.",
      headers: etag,
    },
    ...failures({
      403: keyRefusal,
      410: "The key's history has lost the version, or the topic was created again.",
      500: "A stored batch is damaged.",
    }),
  },
});

const appendKey = (): Json => ({
  operationId: "appendKey",
  summary: "Appends one record, or many as NDJSON, if the key has the expected version.",
  parameters: [
    ...contentParameters,
    requestHeader(
      "If-Match",
      'The expected ETag or a list of them, * for a key with records, "none" for a new key, or "any" for no check.',
    ),
    requestHeader("If-None-Match", 'The value * stands for If-Match: "none".'),
    requestHeader(
      "Idempotency-Key",
      "The name of this append. A repeat with the same content gets the first version.",
    ),
  ],
  requestBody: send()["requestBody"],
  responses: {
    200: {
      ...response("All records are stored on all in-sync replicas.", "Appended"),
      headers: etag,
    },
    ...failures({
      403: keyRefusal,
      412: "The key has another version. Nothing was stored.",
      413: "The records exceed the topic's max.message.bytes. Nothing was stored.",
      428: "The request has no If-Match. Nothing was stored.",
      504: "All records may be stored, or none. Repeat with the same Idempotency-Key.",
    }),
  },
});

const createLink = (): Json => ({
  operationId: "createLink",
  summary:
    "Signs a link that reads this topic, or some of its keys, until it expires or its token is revoked.",
  parameters: [
    query(
      "seconds",
      { type: "integer", minimum: 1, maximum: LINK_SECONDS_MAX, default: LINK_SECONDS_DEFAULT },
      "The link's lifetime.",
    ),
    query(
      "key",
      { ...list(string), maxItems: LINK_KEYS_MAX },
      "The only keys that the link may read. Default: the whole topic.",
    ),
    keyEncoding,
  ],
  security: [{ bearer: [] }],
  responses: { 200: response("The link.", "Link"), ...failures({}) },
});

export function openApi(): Json {
  const parameters = [
    {
      name: "topic",
      in: "path",
      required: true,
      schema: { ...string, pattern: "^[a-zA-Z0-9._-]{1,249}$" },
    },
  ];
  const key = {
    name: "key",
    in: "path",
    description:
      "Some proxies merge the slashes of a path. They leave base64url and the form /keys/?key=KEY unchanged.",
    required: true,
    schema: { ...string, minLength: 1 },
  };
  return {
    openapi: "3.1.0",
    info: { title: "Millrace HTTP API", version: "1" },
    security: [{}, { basic: [] }, { bearer: [] }],
    paths: {
      "/v1/topics/{topic}": { parameters, post: send(), get: read() },
      "/v1/topics/{topic}/keys/{key}": {
        parameters: [...parameters, key, keyEncoding],
        post: appendKey(),
        get: readKey(),
      },
      "/v1/topics/{topic}/links": { parameters, post: createLink() },
    },
    components: {
      schemas: schemas(),
      securitySchemes: {
        basic: { type: "http", scheme: "basic" },
        bearer: { type: "http", scheme: "bearer" },
        link: { type: "apiKey", in: "query", name: "link" },
      },
    },
  };
}

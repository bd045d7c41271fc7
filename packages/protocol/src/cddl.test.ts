// Holds schemas, `millrace.cddl` and the message vectors together. `REWRITE=1` writes the generated parts again:
// then look at the difference before you commit it.

import { readFileSync, writeFileSync } from "node:fs";
import ts from "typescript";
import { describe, expect, it } from "vitest";
import { type ApiName, apis } from "./apis.js";
import { checkedItem, decodeCbor, encodeCbor } from "./cbor/codec.js";
import { errorCode, type WireErrorName } from "./errors.js";
import {
  decodeRequestFrame,
  decodeResponseFrame,
  encodeErrorResponse,
  encodeRequest,
  encodeResponse,
  errorMessageOf,
} from "./frame.js";
import * as balance from "./messages/cluster/balance.js";
import * as cluster from "./messages/cluster/cluster.js";
import * as configs from "./messages/cluster/configs.js";
import * as fitness from "./messages/cluster/fitness.js";
import * as holds from "./messages/cluster/holds.js";
import * as replicas from "./messages/cluster/replicas.js";
import * as stats from "./messages/cluster/stats.js";
import * as roles from "./messages/cluster/topic-roles.js";
import * as topics from "./messages/cluster/topics.js";
import * as fields from "./messages/fields.js";
import * as groupRecords from "./messages/groups/group-records.js";
import * as groups from "./messages/groups/groups.js";
import * as work from "./messages/groups/work.js";
import * as hello from "./messages/hello.js";
import * as keys from "./messages/keys.js";
import * as nodes from "./messages/nodes.js";
import * as jobs from "./messages/queues/jobs.js";
import * as letters from "./messages/queues/letters.js";
import * as previousSettings from "./messages/queues/previous-settings.js";
import * as queueControl from "./messages/queues/queue-control.js";
import * as definitions from "./messages/queues/queue-definitions.js";
import * as queueSettings from "./messages/queues/queue-settings.js";
import * as queues from "./messages/queues/queues.js";
import * as schedules from "./messages/queues/schedules.js";
import * as scheduling from "./messages/queues/scheduling.js";
import * as uniqueJobs from "./messages/queues/unique-jobs.js";
import * as fetchMessages from "./messages/records/fetch.js";
import * as history from "./messages/records/history.js";
import * as produce from "./messages/records/produce.js";
import * as recordIds from "./messages/records/record-ids.js";
import * as transactionRecords from "./messages/records/transaction-records.js";
import * as transactions from "./messages/records/transactions.js";
import * as backups from "./messages/recovery/backups.js";
import * as cuts from "./messages/recovery/cuts.js";
import * as mirrorCuts from "./messages/recovery/mirror-cuts.js";
import * as mirrors from "./messages/recovery/mirrors.js";
import * as schemaRegistry from "./messages/schema-registry.js";
import * as acls from "./messages/security/acls.js";
import * as quotas from "./messages/security/quotas.js";
import * as tokens from "./messages/security/tokens.js";
import * as users from "./messages/security/users.js";
import type { Schema } from "./schema.js";
import { cddlMismatch } from "./test-support/cddl-match.js";
import { parseCddl } from "./test-support/cddl-parser.js";
import { CddlPrinter, kebab, type MessageModule } from "./test-support/cddl-printer.js";
import { diagnostic } from "./test-support/diagnostic.js";
import { errorVectors } from "./test-support/doc-tables.js";
import { fromHex, readVectors, toHex } from "./test-support/fixtures.js";
import { withBytes, withoutBytes } from "./test-support/json-bytes.js";

const isRewriting = process.env["REWRITE"] === "1";
const cddlFile = new URL("../millrace.cddl", import.meta.url);

/** TSDoc of the fields of a module's exported shapes: "exportName/field/field" -> lines. */
function fieldComments(path: URL): ReadonlyMap<string, readonly string[]> {
  const text = readFileSync(path, "utf8");
  const source = ts.createSourceFile(path.pathname, text, ts.ScriptTarget.ES2023, true);
  const comments = new Map<string, readonly string[]>();
  const note = (node: ts.Node, key: string): void => {
    for (const doc of ts.getJSDocCommentsAndTags(node)) {
      if (typeof doc.comment === "string") {
        comments.set(key, doc.comment.split("\n"));
      }
    }
  };
  const visit = (node: ts.Node, key: string): void => {
    if (ts.isPropertyAssignment(node) || ts.isShorthandPropertyAssignment(node)) {
      const inner = `${key}/${node.name.getText(source)}`;
      note(node, inner);
      ts.forEachChild(node, (child) => visit(child, inner));
    } else {
      ts.forEachChild(node, (child) => visit(child, key));
    }
  };
  for (const statement of source.statements) {
    if (ts.isVariableStatement(statement)) {
      for (const declaration of statement.declarationList.declarations) {
        const name = declaration.name.getText(source);
        note(statement, name);
        visit(declaration, name);
      }
    }
  }
  return comments;
}

function modules(): MessageModule[] {
  const files = {
    fields,
    hello,
    "cluster/topic-roles": roles,
    "cluster/topics": topics,
    "records/produce": produce,
    "records/fetch": fetchMessages,
    keys,
    "groups/groups": groups,
    "queues/queues": queues,
    "queues/queue-control": queueControl,
    "queues/queue-settings": queueSettings,
    "queues/previous-settings": previousSettings,
    "queues/jobs": jobs,
    "queues/letters": letters,
    "queues/scheduling": scheduling,
    "queues/schedules": schedules,
    "queues/unique-jobs": uniqueJobs,
    "cluster/configs": configs,
    "cluster/cluster": cluster,
    "cluster/replicas": replicas,
    "cluster/balance": balance,
    "cluster/stats": stats,
    "schema-registry": schemaRegistry,
    "records/history": history,
    "records/record-ids": recordIds,
    "recovery/mirrors": mirrors,
    "recovery/backups": backups,
    "recovery/cuts": cuts,
    "recovery/mirror-cuts": mirrorCuts,
    "security/users": users,
    "security/tokens": tokens,
    "security/acls": acls,
    "security/quotas": quotas,
    "cluster/fitness": fitness,
    "cluster/holds": holds,
    "groups/work": work,
    "queues/queue-definitions": definitions,
    nodes,
    "records/transactions": transactions,
    "groups/group-records": groupRecords,
    "records/transaction-records": transactionRecords,
  };
  return Object.entries(files).map(([name, exports]) => ({
    exports,
    comments: fieldComments(new URL(`./messages/${name}.ts`, import.meta.url)),
  }));
}

const generate = (): string => new CddlPrinter(modules()).print(apis as never);

if (isRewriting) {
  writeFileSync(cddlFile, generate());
  writeFileSync(new URL("../vectors/errors.json", import.meta.url), errorVectors());
}
const cddl = readFileSync(cddlFile, "utf8");
const rules = parseCddl(cddl);

interface Vector {
  readonly name: string;
  readonly kind: "request" | "response" | "error";
  readonly hex: string;
  readonly diagnostic: string;
  readonly value: {
    readonly correlationId: number;
    /** Of an error. */
    readonly error?: WireErrorName;
    readonly message?: string;
    readonly body?: unknown;
    /** Hex. */
    readonly records?: string;
  };
  /** Bytes that another encoder may write: decoded only. */
  readonly decodeOnly?: boolean;
}

type VectorFile = Readonly<Record<ApiName | "error", readonly Vector[]>>;

const readMessages = (): VectorFile => readVectors<VectorFile>("messages.json", withBytes);

const names = Object.keys(apis) as ApiName[];

function encode(api: ApiName, { kind, value }: Vector): Uint8Array {
  const records = value.records === undefined ? undefined : [fromHex(value.records)];
  const { correlationId, body } = value;
  if (kind === "error") {
    const error = value.error as WireErrorName;
    return join(encodeErrorResponse(correlationId, error, value.message ?? null));
  }
  return join(
    kind === "request"
      ? encodeRequest(api, correlationId, body as never, records)
      : encodeResponse(api, correlationId, body as never, records),
  );
}

const join = (chunks: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks));

function decode(api: ApiName, { kind, hex }: Vector): Vector["value"] {
  const message = fromHex(hex);
  if (kind === "error") {
    const { correlationId, errorCode: error, body } = decodeResponseFrame(message);
    return {
      correlationId,
      error: String(error) as WireErrorName,
      message: errorMessageOf(body) ?? "",
    };
  }
  const frame = kind === "request" ? decodeRequestFrame(message) : decodeResponseFrame(message);
  const body = frame.body.as(apis[api][kind], "body");
  const records = frame.records.length === 0 ? {} : { records: toHex(frame.records) };
  return { correlationId: frame.correlationId, body, ...records };
}

if (isRewriting) {
  const written = Object.entries(readMessages()).map(([api, list]) => [
    api,
    list.map((vector) => {
      const hex = vector.decodeOnly === true ? vector.hex : toHex(encode(api as ApiName, vector));
      return { ...vector, hex, diagnostic: diagnostic(decodeCbor(fromHex(hex))) };
    }),
  ]);
  const file = new URL("../vectors/messages.json", import.meta.url);
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(written), withoutBytes, 2)}\n`);
}

const vectors = readMessages();

describe("millrace.cddl", () => {
  it("is what the schemas print (after a change: npm run cddl -w @millrace/protocol)", () => {
    expect(cddl).toBe(generate());
  });

  it("has every rule it names, and rules for every request and response", () => {
    for (const name of names) {
      for (const kind of ["request", "response", "request-frame", "response-frame"]) {
        expect(rules.has(`${kebab(name)}-${kind}`)).toBe(true);
      }
    }
    const standard = ["any", "tstr", "bstr", "bool", "null"];
    for (const [, name] of JSON.stringify([...rules.values()]).matchAll(
      /"name","name":"([^"]+)"/g,
    )) {
      expect([...rules.keys(), ...standard]).toContain(name);
    }
  });

  it("describes records of the metadata log and of internal topics by their envelope", () => {
    const record = (value: unknown) => cddlMismatch(rules, "internal-record", value);
    expect(record(decodeCbor(encodeCbor([2, 0, { topic: "orders" }])))).toBeUndefined();
    expect(record([2, 0, {}, "from a later version"])).toBeUndefined();
    expect(record([2, { topic: "orders" }])).toMatch(/version/);
    expect(record([-1, 0, {}])).toMatch(/type/);
  });

  it("has the bounds of fields, and the values of absent ones", () => {
    expect(cddl).toMatch(/^ {2}groupId: .*; at most 249 characters$/m);
    expect(cddl).toMatch(/^ {2}\? validateOnly: bool, ; absent: false$/m);
  });

  it("explains fields in the words of the code", () => {
    expect(cddl).toMatch(/; At least one whole batch comes, however large\.\n {2}maxBytes: count/);
  });
});

it("docs/internals/protocol.md names every API", () => {
  const page = readFileSync(
    new URL("../../../docs/internals/protocol.md", import.meta.url),
    "utf8",
  );
  const isNamed = (name: ApiName) =>
    page.includes(`\`${name}\``) || page.includes(`### ${name} (${apis[name].key})\n`);
  expect(names.filter((name) => !isNamed(name))).toEqual([]);
});

it("vectors/errors.json has every error with what to do", () => {
  const file = new URL("../vectors/errors.json", import.meta.url);
  expect(readFileSync(file, "utf8")).toBe(errorVectors());
});

const messages = names.flatMap((api) =>
  (vectors[api] ?? []).map((vector) => ({
    api,
    title: `${api} ${vector.kind}: ${vector.name}`,
    vector,
  })),
);

describe("message vectors", () => {
  it.each(names)("%s has a request and a response", (api) => {
    const kinds = (vectors[api] ?? []).map(({ kind }) => kind);
    expect(kinds).toContain("request");
    expect(kinds).toContain("response");
  });

  it.each(messages)("$title: bytes, notation, value and CDDL agree", ({ api, vector }) => {
    const item = decodeCbor(fromHex(vector.hex));
    expect(diagnostic(item)).toBe(vector.diagnostic);
    expect(cddlMismatch(rules, `${kebab(api)}-${vector.kind}-frame`, item)).toBeUndefined();
    expect(cddlMismatch(rules, "message", item)).toBeUndefined();
    expect(decode(api, vector)).toEqual(vector.value);
    if (vector.decodeOnly !== true) {
      expect(toHex(encode(api, vector))).toBe(vector.hex);
    }
  });

  it.each(vectors.error)("error response: $name", (vector) => {
    const item = decodeCbor(fromHex(vector.hex));
    expect(diagnostic(item)).toBe(vector.diagnostic);
    expect(cddlMismatch(rules, "error-response-frame", item)).toBeUndefined();
    expect(toHex(encode("hello", vector))).toBe(vector.hex);
    const { error, message } = vector.value;
    expect(decode("hello", vector)).toMatchObject({
      error: String(errorCode(error as WireErrorName)),
      message: message ?? "",
    });
  });
});

describe("the CDDL refuses what the schemas refuse", () => {
  it.each(messages.filter(({ vector }) => vector.kind === "request"))(
    "$title: each required field missing, or of another type",
    ({ api, vector }) => {
      const schema = apis[api].request as Schema<unknown>;
      const { body } = vector.value;
      const wire = decodeCbor(encodeCbor(body, schema)) as Record<string, unknown>;
      const rule = `${kebab(api)}-request`;
      const verdicts = (changed: unknown): readonly [boolean, boolean] => {
        let isRead = true;
        try {
          checkedItem(encodeCbor(changed)).as(schema, "body");
        } catch {
          isRead = false;
        }
        return [isRead, cddlMismatch(rules, rule, changed) === undefined];
      };
      for (const key of Object.keys(wire)) {
        const { [key]: _, ...rest } = wire;
        const [isRead, isMatched] = verdicts(rest);
        // A nullable field may be left out; the CDDL asks senders to write it.
        expect(isRead || !isMatched).toBe(true);
        expect(verdicts({ ...wire, [key]: { odd: 1 } })[1]).toBe(
          verdicts({ ...wire, [key]: { odd: 1 } })[0],
        );
        expect(verdicts({ ...wire, [key]: 2 ** 40 })[1]).toBe(
          verdicts({ ...wire, [key]: 2 ** 40 })[0],
        );
      }
    },
  );
});

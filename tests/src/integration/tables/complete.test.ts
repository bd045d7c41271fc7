// Finds the rows and columns that the tables lack.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createTestBroker } from "@millrace/testing";
import { globSync } from "tinyglobby";
import ts from "typescript";
import { expect, it } from "vitest";
import { originOf } from "../http/api.js";
import { ownRoot } from "../releases/checkout.js";
import { entriesOf, isPublicMember, programOf } from "../releases/type-surface.js";
import { table as callbacks } from "./callbacks/index.js";
import { table as costs } from "./costs/index.js";
import { inNoTable } from "./in-no-table.js";
import { neutralHeaders, table as reads } from "./reads/index.js";
import type { Table } from "./table.js";

const CONTROL_HEADERS = "packages/protocol/src/headers/control-headers.ts";
/** Internal topics, and JavaScript's own name. */
const NO_HEADER = /^__(millrace|cluster_metadata|consumer_offsets$|audit$|proto__$)/;

/** Returns the SDK's functions and the methods of its classes, each with whether it runs users' code. */
function findSdkCalls(): Map<string, boolean> {
  const entry = entriesOf(ownRoot).get("millrace");
  const program = programOf([entry]);
  const checker = program.getTypeChecker();
  const signaturesOf = (symbol: ts.Symbol) =>
    checker.getNonNullableType(checker.getTypeOfSymbol(symbol)).getCallSignatures();
  const isCall = (symbol: ts.Symbol) => signaturesOf(symbol).length > 0;
  const isLoop = (type: ts.Type) =>
    type.getProperties().some(({ name }) => name.startsWith("__@asyncIterator")) &&
    type.getProperty("next") !== undefined;
  const runsUsersCode = (symbol: ts.Symbol) =>
    signaturesOf(symbol).some((it) => it.parameters.some(isCall) || isLoop(it.getReturnType()));
  const calls = checker
    .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(entry)))
    .flatMap((exported): [string, boolean][] => {
      const { name } = exported;
      const symbol =
        exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      if (!(symbol.flags & ts.SymbolFlags.Class)) {
        return isCall(symbol) ? [[name, runsUsersCode(symbol)]] : [];
      }
      return checker
        .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
        .filter(
          (member) => isPublicMember(member) && isCall(member) && !member.name.startsWith("__@"),
        )
        .map((member) => [`${name}.${member.name}`, runsUsersCode(member)]);
    });
  return new Map(calls);
}

const sdkCalls = findSdkCalls();

async function httpRoutes(): Promise<string[]> {
  await using broker = await createTestBroker();
  const { paths } = await (await fetch(`${originOf(broker)}/v1/openapi.json`)).json();
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods)
      .filter((method) => method !== "parameters")
      .map((method) => `${method.toUpperCase()} ${path}`),
  );
}

function headersIn(path: string): string[] {
  const code = readFileSync(join(ownRoot, path), "utf8").replace(/^\s*(\/\/|\/?\*).*/gm, "");
  return Array.from(code.matchAll(/["'`](__[a-z][\w.]*)/g), ([, name]) => name).filter(
    (name) => !NO_HEADER.test(name),
  );
}

it("each call of the SDK and each HTTP route has a row, or is listed in in-no-table.ts", async () => {
  const files = globSync("*/index.ts", {
    cwd: join(ownRoot, "tests/src/integration/tables"),
    // A row of costs does not stand for the rules of the other tables.
    ignore: ["costs/**"],
    absolute: true,
  });
  const tables: Table[] = await Promise.all(files.map(async (file) => (await import(file)).table));
  const covered = tables.flatMap(({ rows }) => Object.values(rows).flatMap(({ covers }) => covers));
  const listed = Object.values(inNoTable).flat();
  const names = [...sdkCalls.keys(), ...(await httpRoutes())];
  const formsOf = (name: string) => [
    name,
    name.replace(/\.\w+$/, ".*"),
    name.replace(/^\w+\./, "*."),
  ];
  const known = new Set([...covered, ...listed]);
  expect(names.filter((name) => !formsOf(name).some((form) => known.has(form)))).toEqual([]);
  expect(names.flatMap(formsOf)).toEqual(expect.arrayContaining(listed));
});

it("each call that takes a function or returns a loop has a row of callbacks", () => {
  const covered = Object.values(callbacks.rows).flatMap(({ covers }) => covers);
  const calls = [...sdkCalls].filter(([, runsUsersCode]) => runsUsersCode).map(([name]) => name);
  expect(calls).toEqual(expect.arrayContaining(["Consumer.run", "KeyLog.watch"]));
  expect(calls.filter((name) => !covered.includes(name))).toEqual([]);
});

it("each method of a queue has a row of costs", () => {
  const covered = new Set(Object.values(costs.rows).flatMap(({ covers }) => covers));
  expect(covered).toEqual(
    new Set([...sdkCalls.keys()].filter((name) => name.startsWith("Queue."))),
  );
});

it("each control header is a column of the reads, or among its neutral headers", () => {
  const columns = reads.columns.filter((name) => name.startsWith("__"));
  expect([...columns, ...neutralHeaders].sort()).toEqual(headersIn(CONTROL_HEADERS).sort());
});

it("only one module names control headers", () => {
  const ignore = ["**/*.test.ts", "**/test-support/**"];
  const sources = globSync("{apps,packages}/*/src/**/*.{ts,tsx}", { cwd: ownRoot, ignore });
  expect(sources.filter((path) => headersIn(path).length > 0)).toEqual([CONTROL_HEADERS]);
});

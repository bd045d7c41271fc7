// Holds the tables of docs/reference/configuration.md against the code. `npx vitest run packages/cli/src/commands/config/ -u`
// writes them again.

import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { topicDefaultKeys } from "@millrace/broker";
import { scopeOf } from "@millrace/controller";
import { serverOptions } from "@millrace/server";
import { flagScopes } from "@millrace/server/internal";
import { describe, expect, it } from "vitest";
import { configText } from "../../terminal/config-text.js";
import { brokerKeys, clusterOnlyKeys, type DescribedKey, topicKeys } from "./config-keys.js";

const page = fileURLToPath(
  new URL("../../../../../docs/reference/configuration.md", import.meta.url),
);

const NO_EFFECT = "No effect: ";

const code = (text: string): string => `\`${text}\``;

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(titles), line(titles.map(() => "---")), ...rows.map(line)].join("\n");
}

/** `604800000 (7 days)`, with the part to be typed as code. */
function defaultOf(key: DescribedKey): string {
  const text = key.default;
  if (text === "") {
    return "empty";
  }
  const readable = configText(text, key);
  return readable.startsWith(text) ? `${code(text)}${readable.slice(text.length)}` : readable;
}

const rowOf = (key: DescribedKey): string[] => [code(key.key), defaultOf(key), key.documentation];

const keyTable = (keys: readonly DescribedKey[]): string =>
  table(["key", "default", "meaning"], keys.map(rowOf));

function scopedTables(keys: readonly DescribedKey[]): string {
  const byScope = Map.groupBy(keys, ({ key }) => scopeOf(key));
  return Array.from(
    byScope,
    ([scope, group]) => `With the scope ${code(scope)}:\n\n${keyTable(group)}`,
  ).join("\n\n");
}

/** Kafka's tools may set the keys without an effect. They share a row for each reason. */
function topicTables(keys: readonly DescribedKey[]): string {
  const idle = keys.filter(({ documentation }) => documentation.startsWith(NO_EFFECT));
  const byReason = Map.groupBy(idle, ({ documentation }) => documentation.slice(NO_EFFECT.length));
  const rows = Array.from(byReason, ([reason, group]) => [
    group.map((key) => `${code(key.key)}: ${defaultOf(key)}`).join("; "),
    reason,
  ]);
  return [
    keyTable(keys.filter((key) => !idle.includes(key))),
    "A topic also accepts these keys of Kafka, which have no effect:",
    table(["key and default", "reason"], rows),
  ].join("\n\n");
}

const tables: Readonly<Record<string, string>> = {
  server: table(
    ["flag", "environment", "file", "scope", "meaning"],
    serverOptions.map((option) => [
      code(option.flag),
      code(option.environment),
      code(option.name),
      option.name === "config" ? "by key" : flagScopes[option.name],
      option.description +
        (option.default === undefined ? "" : ` (default: ${code(option.default)})`),
    ]),
  ),
  broker: scopedTables(brokerKeys.filter(({ key }) => !Object.hasOwn(topicDefaultKeys, key))),
  running: scopedTables(clusterOnlyKeys),
  topics: topicTables(topicKeys),
  defaults: table(
    ["broker key", "topic key"],
    Object.entries(topicDefaultKeys).map((names) => names.map(code)),
  ),
};

describe("docs/reference/configuration.md", () => {
  it("has the keys, defaults and meanings of the code", async () => {
    const text = readFileSync(page, "utf8");
    const names = [...text.matchAll(/^<!-- (\w+) -->$(?=[\s\S]*?^<!-- end -->$)/gm)];
    expect(names.map(([, name]) => name).filter((name) => name !== "end")).toEqual(
      Object.keys(tables),
    );
    const current = text.replace(
      /^<!-- (\w+) -->$[\s\S]*?^<!-- end -->$/gm,
      (_, name: string) => `<!-- ${name} -->\n\n${tables[name]}\n\n<!-- end -->`,
    );
    await expect(current).toMatchFileSnapshot(page);
  });
});

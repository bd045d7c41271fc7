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

const code = (text: string): string => `\`${text}\``;

function table(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(titles), line(titles.map(() => "---")), ...rows.map(line)].join("\n");
}

/** `604800000 (7 days)`, with the part to be typed as code. */
function value(text: string, key: DescribedKey): string {
  const readable = configText(text, key);
  return readable.startsWith(text) ? `${code(text)}${readable.slice(text.length)}` : readable;
}

const keyTable = (keys: readonly DescribedKey[]): string =>
  table(
    ["key", "default", "meaning", "example"],
    keys.map((key) => [
      code(key.key),
      value(key.default, key),
      key.documentation,
      value(key.example, key),
    ]),
  );

const scopedTable = (keys: readonly DescribedKey[]): string =>
  table(
    ["key", "scope", "default", "meaning", "example"],
    keys.map((key) => [
      code(key.key),
      scopeOf(key.key),
      value(key.default, key),
      key.documentation,
      value(key.example, key),
    ]),
  );

const tables: Readonly<Record<string, string>> = {
  server: table(
    ["flag", "environment", "file", "scope", "default", "meaning"],
    serverOptions.map((option) => [
      code(option.flag),
      code(option.environment),
      code(option.name),
      option.name === "config" ? "by key" : flagScopes[option.name],
      option.default === undefined ? "" : code(option.default),
      option.description,
    ]),
  ),
  broker: scopedTable(brokerKeys.filter(({ key }) => !Object.hasOwn(topicDefaultKeys, key))),
  running: scopedTable(clusterOnlyKeys),
  topics: keyTable(topicKeys),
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

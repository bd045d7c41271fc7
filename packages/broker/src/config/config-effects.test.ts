// An accepted setting has an effect, or its documentation says that it has none.

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { parseLogConfig, type TopicConfigKey, topicConfigKeys } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { brokerConfigKeys, parseBrokerConfig } from "./broker-config.js";

const root = fileURLToPath(new URL("../../../../", import.meta.url));
const folders = ["broker", "controller", "groups", "storage", "transactions"]
  .map((name) => `packages/${name}/src`)
  .concat("apps/broker/src");
/** These files define, parse or display settings: a mention there is no effect. */
const passive =
  /\.test\.ts$|test(ing|data|-support)\/|(log|broker|groups)-config\.ts$|topic-(config|default)-|required-version|deprecated|config-entries|describe-configs/;

const sources = folders
  .flatMap((folder) =>
    readdirSync(root + folder, { recursive: true, encoding: "utf8" }).map(
      (name) => `${folder}/${name}`,
    ),
  )
  .filter((path) => path.endsWith(".ts") && !passive.test(path))
  .map((path) => readFileSync(root + path, "utf8").replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, ""))
  .join("\n");

/** The fields of a parsed configuration that differ between the two. */
const changedFields = (before: object, after: object): string[] =>
  Object.entries(after)
    .filter(([field, value]) => value !== (before as Record<string, unknown>)[field])
    .map(([field]) => field);

const isRead = (key: string, fields: string[]): boolean =>
  sources.includes(`"${key}"`) ||
  fields.some((field) => new RegExp(`\\b${field}\\b`).test(sources));

describe("every configuration key has a reader, or is declared to have no effect", () => {
  it.each(Object.entries<TopicConfigKey>(topicConfigKeys))("topic key %s", (key, definition) => {
    const base = key.startsWith("local.") ? { "remote.storage.enable": "true" } : {};
    const fields = changedFields(
      parseLogConfig(base),
      parseLogConfig({ ...base, [key]: definition.example }),
    );
    expect(isRead(key, fields)).toBe(definition.hasNoEffect !== true);
    expect(definition.documentation.startsWith("No effect")).toBe(definition.hasNoEffect === true);
  });

  it.each(Object.entries(brokerConfigKeys))("broker key %s", (key, { example }) => {
    const [before, after] = [parseBrokerConfig({}), parseBrokerConfig({ [key]: example })];
    const fields = [
      ...changedFields(before.groups, after.groups),
      ...changedFields(before.transactions, after.transactions),
    ];
    expect(isRead(key, fields)).toBe(true);
  });
});

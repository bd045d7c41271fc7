import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { plainConfig } from "@millrace/client-core";
import { afterAll, describe, expect, it } from "vitest";
import { readServerSettings } from "./command-line.js";
import { readSettingFile } from "./setting-files.js";
import { parseTopicsFile } from "./topics-file.js";

const directory = mkdtempSync(join(tmpdir(), "millrace-settings-"));
afterAll(() => rmSync(directory, { recursive: true }));

function saved(content: string | Uint8Array): string {
  const path = join(directory, "file");
  writeFileSync(path, content);
  return path;
}
const settingsIn = (content: string | Uint8Array) =>
  readServerSettings({ configFile: saved(content) }, {});
const utf16 = (text: string) => Buffer.from(text, "utf16le");

describe.each<[string, (text: string) => string | Uint8Array]>([
  ["a byte-order mark and CRLF", (text) => `\ufeff${text.replaceAll("\n", "\r\n")}\r\n\r\n`],
  ["UTF-16LE", (text) => utf16(`\ufeff${text}`)],
  ["UTF-16BE", (text) => utf16(`\ufeff${text}`).swap16()],
  ["comments and trailing commas", (text) => `// Production\r${text.replace("\n}", ",\n}")}`],
])("a file with %s", (_, save) => {
  it("is read as configuration", async () => {
    expect(await settingsIn(save('{\n"rack": "Köln"\n}'))).toEqual({ rack: "Köln" });
  });

  it("is read as topics", async () => {
    const text = await readSettingFile("topics", saved(save('[{\n"name": "a"\n}]')));
    expect(parseTopicsFile(text)).toMatchObject([{ name: "a" }]);
  });
});

it("takes the last value of a repeated name, with a warning", async () => {
  const warnings: string[] = [];
  const warn = (warning: string) => warnings.push(warning);
  const configFile = saved('{"config": {"num.partitions": 1,\n"num.partitions": 3}}');
  expect(await readServerSettings({ configFile }, {}, warn)).toEqual({
    config: { "num.partitions": "3" },
  });
  expect(parseTopicsFile('[{"name": "a", "name": "b"}]', warn)).toMatchObject([{ name: "b" }]);
  expect(warnings).toEqual([
    `${configFile}: line 2: "num.partitions" occurs twice, and the last value wins`,
    'topics file: line 1: "name" occurs twice, and the last value wins',
  ]);
});

describe("a configuration file with a mistake", () => {
  it.each([
    [Buffer.from('{\n"rack": "Köln"}', "latin1"), "line 2 is not UTF-8"],
    ['{"port": 1\n"host": "a"}', "line 2, column 1"],
    ["{\u201cport\u201d: 1}", "straight double quotes"],
    ["", "empty"],
    ['{"data-dir": "a"}', "dataDirectory?"],
    ['{"num.partitions": 3}', 'inside "config"'],
    ["# Kafka\nnum.partitions=3\n", "properties file"],
  ])("%j gets the cause", async (content, cause) => {
    await expect(settingsIn(content)).rejects.toMatchObject({
      code: "INVALID_CONFIG_VALUE",
      message: expect.stringContaining(cause),
    });
  });
});

it("variables lose the white space around them", async () => {
  const environment = { MILLRACE_CLUSTER_SECRET: "\ufeffsecret \r\n", MILLRACE_PORT: "1\r" };
  expect(await readServerSettings({}, environment)).toEqual({ clusterSecret: "secret", port: 1 });
});

describe("durations", () => {
  it("become numbers in the unit of their key", () => {
    const given = { "a.ms": "1h30m", "b.ms": "-1", "c.minutes": "2d", "d.bytes": "1MiB" };
    expect(plainConfig(given)).toEqual({
      ...given,
      "a.ms": "5400000",
      "c.minutes": "2880",
      "d.bytes": "1048576",
    });
    expect(parseTopicsFile('[{"name": "a", "config": {"retention.ms": "7d"}}]')).toMatchObject([
      { config: { "retention.ms": "604800000" } },
    ]);
  });

  it.each([{ "a.ms": "1M" }, { "a.minutes": "90s" }])("%j is refused", (config) => {
    expect(() => plainConfig(config)).toThrow(/a\.m/);
  });
});

it("a count above the limit gets the limit", () => {
  expect(() => parseTopicsFile('[{"name": "a", "partitions": 2000000}]')).toThrow("1 to 1000000");
});

// Facts that the docs repeat from the code.

import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { NEWEST_KNOWN } from "../packages/controller/src/image/metadata-version.js";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), "utf8");

it("the broker's README lists its folders in the order of their imports", () => {
  const { order } = JSON.parse(read("scripts/dependency-rules.json")).folders["@millrace/broker"];
  const rows = read("packages/broker/README.md").matchAll(/^\| `([a-z-]+)\/` \|/gm);
  expect(Array.from(rows, ([, folder]) => folder)).toEqual(order);
});

it("the page on formats has a row for each metadata.version", () => {
  const [, table = ""] = read("docs/formats.md").split("| `metadata.version` | adds |");
  const rows = table.slice(0, table.indexOf("\n\n")).matchAll(/^\| (\d+) \|/gm);
  const versions = Array.from({ length: NEWEST_KNOWN }, (_, index) => `${index + 1}`);
  expect(Array.from(rows, ([, version]) => version)).toEqual(versions);
});

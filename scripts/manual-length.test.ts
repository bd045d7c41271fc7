import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

const WORDS_MAX = 40_000;

function wordsIn(folder: string): number {
  const url = new URL(`../docs/${folder}/`, import.meta.url);
  const pages = readdirSync(url, { recursive: true }).filter((name) => name.endsWith(".md"));
  const text = pages.map((name) => readFileSync(new URL(name, url), "utf8")).join("\n");
  return text.trim().split(/\s+/).length;
}

it("the guides and the operators' pages stay short", () => {
  const advice = "Cut a subject, or move a special case to docs/reference. Do not pack sentences";
  expect(wordsIn("guides") + wordsIn("operate"), advice).toBeLessThanOrEqual(WORDS_MAX);
});

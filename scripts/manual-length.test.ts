// The manual stays short, and describes only today's product.

import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

const GUIDE_WORDS_MAX = 35_200;
const REFERENCE_WORDS_MAX = 17_600;

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), "utf8");

const pagesIn = (folder: string): string[] =>
  readdirSync(new URL(`../${folder}/`, import.meta.url))
    .filter((name) => name.endsWith(".md"))
    .map((name) => `${folder}/${name}`);

const wordsIn = (pages: string[]): number => pages.map(read).join("\n").trim().split(/\s+/).length;

const guides = [...pagesIn("docs/guides"), ...pagesIn("docs/operate")];
const reference = pagesIn("docs/reference");

it("the guides and the operators' pages stay short", () => {
  const advice = "Cut a subject, or say it in one place. Do not pack sentences";
  expect(wordsIn(guides), advice).toBeLessThanOrEqual(GUIDE_WORDS_MAX);
});

it("the reference that is not generated stays short", () => {
  const isGenerated = (page: string) =>
    /\/(sdk.*|cli|configuration|errors|metrics)\.md$/.test(page);
  const advice = "Before you add a special case, ask which change would make it impossible";
  const words = wordsIn(reference.filter((page) => !isGenerated(page)));
  expect(words, advice).toBeLessThanOrEqual(REFERENCE_WORDS_MAX);
});

it("only the changelog and the page on compatibility name a release", () => {
  const headings = read("CHANGELOG.md").matchAll(/^## (\d+\.\d+\.\d+)$/gm);
  const releases = new Set(Array.from(headings, ([, version]) => version));
  const namedIn = (page: string) =>
    (read(page).match(/\d+(?:\.\d+)+/g) ?? [])
      .filter((version) => releases.has(version))
      .map((version) => `${page}: ${version}`);

  const compatibility = "docs/reference/compatibility.md";
  expect(namedIn(compatibility)).not.toEqual([]);
  const pages = ["README.md", ...pagesIn("docs"), ...guides, ...reference];
  expect(pages.filter((page) => page !== compatibility).flatMap(namedIn)).toEqual([]);
});

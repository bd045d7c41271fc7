// The manual describes only today's product.

import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), "utf8");

const pagesIn = (folder: string): string[] =>
  readdirSync(new URL(`../${folder}/`, import.meta.url))
    .filter((name) => name.endsWith(".md"))
    .map((name) => `${folder}/${name}`);

const guides = [...pagesIn("docs/guides"), ...pagesIn("docs/operate")];
const reference = pagesIn("docs/reference");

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

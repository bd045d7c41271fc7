import { expect, it } from "vitest";
import { readPage } from "./job-pages.js";

async function pagesOf(length, matches) {
  const all = Array.from({ length }, (_, index) => index);
  const source = async (after, limit) => all.slice((after ?? -1) + 1).slice(0, limit);
  const pages = [await readPage(source, undefined, matches)];
  while (pages.at(-1).next !== undefined) {
    pages.push(await readPage(source, pages.at(-1).next, matches));
  }
  expect(pages.flatMap(({ jobs }) => jobs)).toEqual(all.filter(matches));
  return pages.map(({ jobs }) => jobs.length);
}

it("shows each job once, and offers no empty last page", async () => {
  expect(await pagesOf(0, () => true)).toEqual([0]);
  expect(await pagesOf(50, () => true)).toEqual([25, 25]);
  expect(await pagesOf(3_000, (job) => job % 100 === 0)).toEqual([25, 5]);
});

it("continues a long search on the next page", async () => {
  expect(await pagesOf(25_000, (job) => job === 10_000 || job === 24_999)).toEqual([0, 1, 1]);
});

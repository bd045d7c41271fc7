import { expect, it } from "vitest";
import { readMatches } from "./job-pages.js";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Its lists have 256 bytes of each value, and it cannot complete the job "lost". */
function sourceOf(values: readonly string[], ids: Record<number, string> = {}) {
  const jobs = values.map((text, offset) => ({
    state: "waiting",
    jobId: ids[offset] ?? "job",
    offset,
    key: null,
    value: bytes(text.slice(0, 256)),
    valueBytes: text.length,
  }));
  return {
    list: async (after, { limit }) => jobs.slice((after?.offset ?? -1) + 1).slice(0, limit),
    decode: async () => [],
    complete: async (job) =>
      job.jobId === "lost" ? job : { ...job, value: bytes(values[job.offset]) },
  };
}

const search = { text: "needle", most: 26, signal: new AbortController().signal };
const offsetsOf = (jobs) => jobs.map(({ offset }) => offset);

it("goes on to the end of a long list, and from a given job", async () => {
  const source = sourceOf(
    Array.from({ length: 25_000 }, (_, at) => (at % 12_499 === 1 ? "Needle" : "")),
  );
  const { jobs, searched } = await readMatches(source, search);
  expect([offsetsOf(jobs), searched]).toEqual([[1, 12_500, 24_999], 25_000]);
  const later = await readMatches(source, { ...search, after: jobs[0], most: 1 });
  expect(offsetsOf(later.jobs)).toEqual([12_500]);
});

it("searches whole values, and names the jobs that it could not read whole", async () => {
  const long = "x".repeat(300);
  const source = sourceOf([long, `${long}needle`, `${long}needle`], { 2: "lost" });
  const { jobs, unsure } = await readMatches(source, search);
  expect([offsetsOf(jobs), offsetsOf(unsure)]).toEqual([[1], [2]]);
});

it("searches the JSON of values with a schema, and names those that it could not decode", async () => {
  const parts = [{ json: '{"kind":"NEEDLE"}' }, { json: "{}" }, { problem: "no access" }];
  const source = { ...sourceOf(["a", "b", "c"]), decode: async ({ offset }) => [parts[offset]] };
  const { jobs, unsure } = await readMatches(source, search);
  expect([offsetsOf(jobs), offsetsOf(unsure)]).toEqual([[0], [2]]);
});

it.each(['say "hi"', "C:\\temp"])("finds %s inside a JSON string", async (text) => {
  const source = sourceOf([JSON.stringify({ text }), "{}"]);
  expect(offsetsOf((await readMatches(source, { ...search, text })).jobs)).toEqual([0]);
});

it("takes only the jobs with exactly the key", async () => {
  const jobs = ["acme-eu", "acme", "acme "].map((key, offset) => ({
    state: "waiting",
    jobId: "acme",
    offset,
    key: bytes(key),
    value: null,
    valueBytes: 0,
  }));
  const source = { ...sourceOf([]), list: async () => jobs };
  expect(
    offsetsOf((await readMatches(source, { ...search, text: "", key: bytes("acme") })).jobs),
  ).toEqual([1]);
});

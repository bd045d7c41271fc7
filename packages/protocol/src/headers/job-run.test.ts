import { expect, it } from "vitest";
import { readVectors } from "../test-support/fixtures.js";
import { jobRunText, parseJobRun } from "./job-run.js";

it("writes and reads the vector, also with a further field", () => {
  const { header, run } = readVectors("job-run.json");
  expect(jobRunText(run)).toBe(header);
  expect([parseJobRun(header, 7), parseJobRun(`${header} later`, 7)]).toEqual([run, run]);
});

it.each([undefined, "", "1 2", "-1 2 3", "9999999999 2 3"])("knows only the end for %j", (text) => {
  expect(parseJobRun(text, 7)).toEqual({ attempts: null, startedAt: null, finishedAt: 7 });
});

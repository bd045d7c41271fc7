// The comparison with Apache Kafka's recorded responses. `npm run verify -- kafka` asks Kafka itself.

import { readFileSync } from "node:fs";
import { beforeAll, expect, it } from "vitest";
import { compare } from "./compare.js";
import { documentationFile, withDifferences } from "./documentation.js";
import { transcribeMillrace } from "./millrace.js";
import { type Entry, readRecording, recordingFile } from "./transcript.js";

const kafka = readRecording(readFileSync(recordingFile, "utf8"));
let millrace: Entry[];

beforeAll(async () => {
  millrace = await transcribeMillrace();
}, 240_000);

it("responds as Apache Kafka does, in every advertised version", () => {
  expect(compare(kafka, millrace).problems).toEqual([]);
});

it("reports an advertised version that no scenario compares", () => {
  const isKept = ({ api, version }: Entry) => api !== "heartbeat" || version !== 2;
  expect(compare(kafka, millrace.filter(isKept)).problems).toContainEqual(
    expect.stringContaining("heartbeat 2 is advertised"),
  );
});

it("has the allowed differences in docs/reference/kafka.md", () => {
  const page = readFileSync(documentationFile, "utf8");
  expect(page).toBe(withDifferences(page));
});

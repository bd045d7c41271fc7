// A key's records as one page, or as server-sent events whose ids are their versions.

import { MillraceError } from "@millrace/protocol";
import type { HttpResponse } from "@millrace/runtime";
import { text } from "../../../http/responses.js";
import { inChunks } from "../reading/chunks.js";
import { LIMIT_MAX } from "../reading/read-request.js";
import { WAIT_MS } from "../reading/shared-reads.js";
import { KEEP_ALIVE_INTERVAL_MS, outdatedEvents } from "../responses/event-streams.js";
import { FAILOVER_MS, LONG_POLL_MS } from "../responses/pages.js";
import { matches } from "../sending/preconditions.js";
import type { KeyReader, KeyStep, ReaderParts } from "./key-reader.js";
import type { KeyRead } from "./key-requests.js";

const NOT_MODIFIED = 304;
/** A larger page is encoded while its client reads it. */
const WHOLE_PAGE_BYTES = 32 * 1024;
const INCOMPLETE_EVENT = 'event: incomplete\ndata: {"mayBeIncomplete":true}\n\n';

/** @throws MillraceError also a retriable one, if a failure lasts */
export async function keyPage(parts: ReaderParts, reader: KeyReader): Promise<HttpResponse> {
  const { clock } = parts.broker.runtime;
  const { request } = reader;
  const waits = request.live !== undefined;
  const deadlineMs = clock.monotonicMs() + (waits ? LONG_POLL_MS - WAIT_MS : FAILOVER_MS);
  let mayBeIncomplete = false;
  for (;;) {
    const step = await reader.step();
    mayBeIncomplete ||= step.mayBeIncomplete;
    const isOver = clock.monotonicMs() >= deadlineMs || !reader.isOpen;
    if (step.problem === undefined && (isOver || !waits || step.lines.length > 0)) {
      return pageOf(parts, { ...step, mayBeIncomplete }, request);
    }
    if (step.problem !== undefined && isOver) {
      throw step.problem;
    }
  }
}

function pageOf(
  parts: ReaderParts,
  step: KeyStep,
  { knownVersions, last, limit, live }: KeyRead,
): HttpResponse {
  if (step.hasMore && (limit ?? last) === undefined && live === undefined) {
    throw new MillraceError(
      "HISTORY_TOO_LARGE",
      `the key has more than ${LIMIT_MAX} records or 1 MiB: pass limit, and continue with after=VERSION while hasMore is true`,
    );
  }
  const headers = { "content-type": "application/json", etag: `"${step.version}"` };
  // A history that has lost its oldest records keeps its version, and the client's copy lacks nothing.
  const isWhole = !step.hasMore && step.mayBeOutdated !== true;
  if (isWhole && matches(knownVersions, step.version)) {
    return text(NOT_MODIFIED, "", headers);
  }
  return step.sizeBytes > WHOLE_PAGE_BYTES
    ? { ...text(200, "", headers), stream: whileHeld(parts, step, pagePieces(step)) }
    : text(200, [...pagePieces(step)].join(""), headers);
}

function* pagePieces(step: KeyStep): Generator<string> {
  const { hasEarlier, hasMore, lines, mayBeIncomplete, mayBeOutdated, version } = step;
  yield '{"records":[';
  for (const [index, { json }] of lines.entries()) {
    yield index === 0 ? "\n" : ",\n";
    yield* json;
  }
  const summary = JSON.stringify({ version, hasMore, hasEarlier, mayBeIncomplete, mayBeOutdated });
  yield `${lines.length === 0 ? "" : "\n"}],${summary.slice(1)}\n`;
}

/** @param opening holds the first step, which must not stay in memory after it is written */
export async function* keyEvents(
  parts: ReaderParts,
  reader: KeyReader,
  opening: KeyStep[],
  isWanted: () => boolean,
): AsyncGenerator<string> {
  const { clock } = parts.broker.runtime;
  let writtenAtMs = clock.monotonicMs();
  // A reader of the latest record of an empty key must resume at the key's start.
  let needsId = reader.request.isLatest;
  const outdated = outdatedEvents();
  while (reader.isOpen && isWanted()) {
    const step = opening.pop() ?? (await reader.step());
    yield* outdated(step);
    if (needsId && step.problem === undefined && step.lines.length === 0) {
      yield `id: ${step.version}\n\n`;
    }
    needsId &&= step.problem !== undefined;
    if (step.lines.length > 0 || step.mayBeIncomplete) {
      yield* whileHeld(parts, step, eventPieces(step));
      writtenAtMs = clock.monotonicMs();
    } else if (clock.monotonicMs() - writtenAtMs >= KEEP_ALIVE_INTERVAL_MS) {
      yield `: ${step.problem?.code ?? "waiting"}\n\n`;
      writtenAtMs = clock.monotonicMs();
    }
  }
}

function* eventPieces({ lines, mayBeIncomplete }: KeyStep): Generator<string> {
  if (mayBeIncomplete) {
    yield INCOMPLETE_EVENT;
  }
  for (const { json, version } of lines) {
    yield `id: ${version}\ndata: `;
    yield* json;
    yield "\n\n";
  }
}

async function* whileHeld(
  { shared }: ReaderParts,
  { sizeBytes }: KeyStep,
  pieces: Iterable<string>,
): AsyncGenerator<string> {
  const release = shared.hold(sizeBytes);
  try {
    yield* inChunks(pieces);
  } finally {
    release();
  }
}

// Reads one page of a key's history, for the SDK and for a broker's HTTP readers. A leader of release
// 0.7.0 counts replays as events and cannot read backwards, so this file makes up for both.

import type { RequestOf, ResponseOf } from "@millrace/protocol";
import { NO_VERSION, parseVersion } from "@millrace/protocol/internal";
import type { Compute } from "@millrace/runtime";
import type { Answer } from "../request.js";
import { type KeyEvent, keyEventsIn } from "./key-events.js";

export const NO_LIMIT = 0x7fffffff;

export type KeyQuery = Omit<RequestOf<"readKey">, "key" | "topicId">;

export interface KeyPage extends ResponseOf<"readKey"> {
  readonly events: KeyEvent[];
  readonly sizeBytes: number;
  /** The log can have lost records that the query asks for. */
  readonly mayBeIncomplete: boolean;
}

export interface PageSource {
  readonly topic: string;
  readonly compute: Compute;
  ask(query: KeyQuery): Promise<Answer<"readKey">>;
}

export async function readKeyPage(source: PageSource, query: KeyQuery): Promise<KeyPage> {
  let page = await askFor(source, query);
  if (query.last !== undefined && page.hasEarlier === undefined) {
    page = await scanForLast(source, query.last, query.before);
  } else if (query.isLatest && query.last === undefined) {
    const { mayBeOutdated = false } = page;
    const endsWithReplay = page.events.length === 0 && page.sizeBytes > 0;
    page = endsWithReplay ? await scanForLast(source, 1, undefined) : page;
    const mayBeIncomplete = mayBeOutdated || (page.events.length === 0 && page.mayBeDeleted);
    page = { ...page, hasEarlier: undefined, mayBeIncomplete };
  }
  // Behind a replay, an older leader takes an append only with the replay's version.
  const last = page.hasMore ? undefined : page.events.pop();
  if (last !== undefined) {
    page.events.push({ ...last, version: page.version });
  }
  return page;
}

async function askFor(source: PageSource, query: KeyQuery): Promise<KeyPage> {
  const { body, records } = await source.ask(query);
  const { mayBeCompacted, mayBeDeleted, origin, partition } = body;
  return Object.assign(body, {
    events: keyEventsIn(records, { topic: source.topic, partition, origin }, source.compute),
    sizeBytes: records.length,
    mayBeIncomplete: mayBeDeleted || mayBeCompacted,
  });
}

/** Reads the history from its start, and keeps the events of its last two pages. */
async function scanForLast(
  source: PageSource,
  count: number,
  before: string | undefined,
): Promise<KeyPage> {
  let end = Number.POSITIVE_INFINITY;
  if (before !== undefined) {
    // The leader refuses a version that it has lost.
    await source.ask({ after: before, limit: 1, isLatest: false });
    end = parseVersion(before)?.offset ?? 0;
  }
  const pageAfter = (after: string): Promise<KeyPage> =>
    askFor(source, { after, limit: NO_LIMIT, isLatest: false });
  let page = await pageAfter(NO_VERSION);
  const { mayBeDeleted, mayBeIncomplete } = page;
  let kept: KeyPage[] = [];
  let total = 0;
  for (;;) {
    const events = page.events.filter(({ record }) => record.offset < end);
    total += events.length;
    kept = events.length === 0 ? kept : [...kept.slice(-1), { ...page, events }];
    if (!page.hasMore || page.nextOffset >= end) {
      break;
    }
    page = await pageAfter(page.version);
  }
  const events = kept.flatMap((each) => each.events).slice(-count);
  return {
    ...page,
    events,
    version: before === undefined ? page.version : (events.at(-1)?.version ?? NO_VERSION),
    hasMore: before !== undefined,
    hasEarlier: total > events.length,
    sizeBytes: kept.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    mayBeDeleted,
    mayBeIncomplete: mayBeIncomplete || page.mayBeIncomplete,
  };
}

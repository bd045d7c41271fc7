// The open letters of one topic. The broker counts, searches and lists them.

import type { FailedRecord } from "millrace";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { cluster } from "../../data/cluster.js";
import { count } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { countCauses, type LetterFilter, listLetters } from "../../data/records.js";
import { link, route, setQuery } from "../../data/router.js";
import { loadSchemas } from "../../schemas/decoded-records.js";
import { Button, Empty, Pending } from "../../ui/bits.js";
import { Table } from "../../ui/table.js";
import { type Choice, LetterActions } from "./letter-actions.js";
import { columnsOf, nameOf } from "./letter-columns.js";
import { Causes, Filters, totalOf } from "./letter-filters.js";

const FIRST_LETTERS = 500;

/** The broker reads each letter that it counts or lists, so more letters are renewed less often. */
const intervalFor = (letterCount: number): number => 3_000 + letterCount / 4;

export function LetterList({ topic }: { readonly topic: string }): JSX.Element {
  const [group = "", text = "", cause = ""] = ["group", "q", "cause"].map(
    (name) => route.value.query.get(name) ?? "",
  );
  const size = useRef(0);
  const { data, error } = usePolling(
    (signal) => countCauses({ client: cluster(), topic, signal }, { text: text || undefined }),
    intervalFor(size.current),
    text,
  );
  size.current = totalOf(data?.causes ?? []);
  const causes = data?.causes.filter((row) => group === "" || row.group === group) ?? [];
  const ofCause = causes.filter(({ kind }) => kind === cause);
  // A cause's filter ends with its last letter.
  const isCauseOver = data !== undefined && cause !== "" && ofCause.length === 0;
  useEffect(() => (isCauseOver ? setQuery({ cause: "" }) : undefined), [isCauseOver]);
  const filter = { group: group || undefined, text: text || undefined, kind: cause || undefined };
  const total = totalOf(cause === "" ? causes : ofCause);
  const isFiltered = group !== "" || text !== "";
  return (
    <>
      {(isFiltered || size.current > 0 || !data) && (
        <Filters causes={data?.causes ?? []} group={group} text={text} />
      )}
      <Causes causes={causes} chosen={filter.kind} />
      {data === undefined && <Pending error={error} />}
      {data?.isForeign ? (
        <Empty title="These records are not dead letters">
          <p>
            No record in <a href={link(["topics", topic])}>{topic}</a> says where it failed.
          </p>
        </Empty>
      ) : (
        <Letters key={JSON.stringify(filter)} topic={topic} filter={filter} total={total} />
      )}
      {data?.isForeign === false && causes.length === 0 && (
        <Empty title={isFiltered ? "No open letter matches" : "Nothing is waiting here"}>
          {!isFiltered && (
            <p>
              The topic <a href={link(["topics", topic])}>{topic}</a> has no open dead letter.
            </p>
          )}
        </Empty>
      )}
    </>
  );
}

/** All letters or none are chosen, except the toggled ones. */
interface Selection {
  readonly isAll: boolean;
  readonly toggled: ReadonlySet<string>;
}

function Letters(props: {
  readonly topic: string;
  readonly filter: LetterFilter;
  readonly total: number;
}): JSX.Element {
  const { filter, topic, total } = props;
  const [limit, setLimit] = useState(FIRST_LETTERS);
  const read = async (signal: AbortSignal, most: number): Promise<readonly FailedRecord[]> =>
    (await listLetters({ client: cluster(), topic, signal }, { filter, limit: most })).letters;
  const load = async (signal: AbortSignal): Promise<readonly FailedRecord[]> => {
    const found = await read(signal, limit);
    await loadSchemas(found.map(({ record }) => record));
    return found;
  };
  const { data, error } = usePolling(load, intervalFor(limit), [limit, total === 0]);
  // The rows stay while more are loaded.
  const shown = useRef(data);
  shown.current = data ?? (error === undefined ? shown.current : undefined);
  const letters = total === 0 ? [] : (shown.current ?? []);
  const [{ isAll, toggled }, select] = useState<Selection>({ isAll: true, toggled: new Set() });
  const isChosen = (letter: FailedRecord): boolean => isAll !== toggled.has(nameOf(letter));
  const toggle = (letter: FailedRecord): void => {
    const next = new Set(toggled);
    if (!next.delete(nameOf(letter))) {
      next.add(nameOf(letter));
    }
    select({ isAll, toggled: next });
  };
  const toggledCount = letters.filter((letter) => toggled.has(nameOf(letter))).length;
  const chosenCount = isAll ? total - toggledCount : toggledCount;
  const choose = async (signal: AbortSignal): Promise<Choice> =>
    isAll && toggled.size === 0
      ? { topic, filter }
      : {
          topic,
          letters: (isAll ? await read(signal, Number.POSITIVE_INFINITY) : letters).filter(
            isChosen,
          ),
        };
  return (
    <>
      <div class="actions">
        <LetterActions subject={count(chosenCount)} disabled={chosenCount <= 0} choose={choose} />
        {total > 0 && (
          <Button
            look="link"
            onClick={() => select({ isAll: chosenCount < total, toggled: new Set() })}
          >
            Select {chosenCount < total ? "all" : "none"}
          </Button>
        )}
      </div>
      {total > 0 && shown.current === undefined && <Pending error={error} />}
      {letters.length > 0 && (
        <Table
          class="letters"
          label="Records that could not be processed"
          columns={columnsOf(isChosen, toggle)}
          rows={letters}
          keyOf={nameOf}
        />
      )}
      {letters.length >= limit && letters.length < total && (
        <p class="foot">
          {count(letters.length)} of {count(total)} shown
          <Button look="link" onClick={() => setLimit(4 * limit)}>
            Show more
          </Button>
        </p>
      )}
    </>
  );
}

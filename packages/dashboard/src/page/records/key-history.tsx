// The history of one key, page by page from the topic's index. It opens at the newest records, and follows them.

import {
  type ConsumerRecord,
  isMillraceError,
  type KeyHistory,
  type KeyReadOptions,
  type Versioned,
} from "millrace";
import { keyOn } from "millrace/internal";
import type { JSX } from "preact";
import { cluster } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { go, link, route, setQuery } from "../data/router.js";
import { loadSchemas } from "../schemas/decoded-records.js";
import { Button, CopyButton, Empty, Pending, Problem } from "../ui/bits.js";
import { Table } from "../ui/table.js";
import { hex } from "./cbor-text.js";
import { formsOfKey } from "./key-forms.js";
import { keyIn } from "./key-link.js";
import { placeOf, RecordPanel } from "./record-panel.js";
import { columns } from "./records.js";
import { LateInput } from "./toolbar.js";
import { PAGE } from "./use-records.js";

const POLL_MS = 2_000;
/** The version in front of a key's first record. */
const OLDEST = "none";
const timeoutMs = 10_000;

interface Page extends KeyHistory<ConsumerRecord> {
  /** The key's last record, if it is on a later page. */
  readonly newest: Versioned<ConsumerRecord> | undefined;
  /** Other stored keys that read the same, for example with an earlier schema. */
  readonly otherForms: readonly (string | Uint8Array)[];
}

/** Resolves to the forms of the key that have records, or else to the key itself. */
async function storedForms(
  topic: string,
  key: string | Uint8Array,
): Promise<(string | Uint8Array)[]> {
  const forms = typeof key === "string" ? await formsOfKey(topic, key) : [];
  const latest = await Promise.all(
    (forms.length > 1 ? forms : []).map((form) =>
      keyOn(cluster(), topic, form).latest({ timeoutMs }),
    ),
  );
  const stored = forms.filter((_, index) => latest[index]?.record !== undefined);
  return stored.length > 0 ? stored : [key];
}

async function readPage(
  topic: string,
  key: string | Uint8Array,
  { after, before }: Pick<KeyReadOptions, "after" | "before">,
): Promise<Page> {
  const [form = key, ...otherForms] = await storedForms(topic, key);
  const log = keyOn(cluster(), topic, form);
  const range = after === undefined ? { before, last: PAGE } : { after, limit: PAGE };
  const page = await log.read({ ...range, timeoutMs });
  await loadSchemas(page.records);
  return {
    ...page,
    otherForms,
    newest: page.hasMore ? (await log.latest({ timeoutMs })).record : undefined,
  };
}

export function KeyHistoryView({ topic }: { readonly topic: string }): JSX.Element {
  const { query } = route.value;
  const key = keyIn(query);
  return (
    <>
      <search class="toolbar">
        <LateInput
          class="search"
          label="Key, exactly"
          placeholder={query.get("hex") ?? "Key"}
          value={query.get("key") ?? ""}
          onChange={(text) => setQuery({ key: text, hex: "", after: "", before: "", at: "" })}
        />
      </search>
      {key === undefined ? (
        <Empty title="Name a key">
          <p>
            Its newest records appear here. Type a binary key as <code>0x00ff</code>, and a key with
            a schema as JSON.
          </p>
        </Empty>
      ) : (
        <History topic={topic} recordKey={key} />
      )}
    </>
  );
}

function History({
  topic,
  recordKey,
}: {
  readonly topic: string;
  readonly recordKey: string | Uint8Array;
}): JSX.Element {
  const { query } = route.value;
  const after = query.get("after") ?? undefined;
  const before = query.get("before") ?? undefined;
  const { data, error } = usePolling(
    () => readPage(topic, recordKey, { after, before }),
    POLL_MS,
    JSON.stringify([topic, recordKey, after, before]),
  );
  if (isMillraceError(error) && error.code === "POLICY_VIOLATION") {
    return (
      <Empty title="This topic has no index of its keys">
        <Problem error={error} />
        <p>
          <a href={link(["topics", topic], { key: query.get("key") ?? "" })}>
            Search its records instead
          </a>
        </p>
      </Empty>
    );
  }
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const at = query.get("at") ?? "";
  const open = data.records.find((record) => placeOf(record) === at);
  return (
    <>
      {data.otherForms.map((form, index) => (
        <p key={index}>
          <a
            href={link(["topics", topic, "key"], {
              hex: `0x${hex(typeof form === "string" ? new TextEncoder().encode(form) : form)}`,
            })}
          >
            A key with other bytes reads the same, and has a history of its own.
          </a>
        </p>
      ))}
      {data.mayBeIncomplete ? (
        <p class="quiet">
          Retention, a trim, compaction or a repair can have removed records of this key.
        </p>
      ) : null}
      {data.mayBeOutdated ? (
        <p role="alert">
          This topic's mirror in another cluster took over, and may have newer records.
        </p>
      ) : null}
      <div class={`records ${open === undefined ? "" : "with-panel"}`}>
        {data.records.length > 0 ? (
          <Table<ConsumerRecord>
            class="record-table"
            label="History of the key"
            columns={columns}
            rows={data.records}
            keyOf={placeOf}
            selected={at}
            onOpen={(record) => setQuery({ at: placeOf(record) })}
          />
        ) : (
          <Empty
            title={`This key has no ${(after ?? before ?? OLDEST) === OLDEST ? "" : "further "}records`}
          >
            {typeof recordKey === "string" && (
              <p>
                <a href={link(["topics", topic], { key: recordKey })}>
                  Search all records for a key that reads like this
                </a>
              </p>
            )}
          </Empty>
        )}
        {open && (
          <RecordPanel record={open} onClose={() => setQuery({ at: "" })} onSendAgain={undefined} />
        )}
      </div>
      <Foot page={data} />
    </>
  );
}

function Foot({ page }: { readonly page: Page }): JSX.Element {
  const { path, query } = route.value;
  const turnTo = (place: { after?: string; before?: string }): void =>
    go(link(path, { ...Object.fromEntries(query), after: "", before: "", at: "", ...place }));
  const [first] = page.records;
  const hasEarlier = page.hasEarlier ?? query.get("after") !== OLDEST;
  const { version } = page.newest ?? page;
  return (
    <footer class="foot">
      <p role="status">
        {plural(page.records.length, "record")} shown, oldest first. The key has the version{" "}
        <code>{version}</code>
      </p>
      <CopyButton label="Copy the key's version" text={() => version}>
        Version
      </CopyButton>
      <span class="fill" />
      {hasEarlier ? (
        <Button look="link" onClick={() => turnTo({ after: OLDEST })}>
          Oldest records
        </Button>
      ) : null}
      {hasEarlier && first ? (
        <Button look="link" onClick={() => turnTo({ before: first.version })}>
          Earlier records
        </Button>
      ) : null}
      {page.hasMore ? (
        <>
          <Button look="link" onClick={() => turnTo({ after: page.version })}>
            Later records
          </Button>
          <Button look="link" onClick={() => turnTo({})}>
            Newest records
          </Button>
        </>
      ) : null}
    </footer>
  );
}

// A record's key or value: decoded if it is registered, with its schema and its stored bytes.

import { subjectOf } from "@millrace/client-schemas";
import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { usePolling } from "../data/polling.js";
import { link } from "../data/router.js";
import { ValueView } from "../records/value-view.js";
import { Button } from "../ui/bits.js";
import { decodedPart, shownBytes } from "./decoded-records.js";
import { callOptions, registry } from "./registry.js";

/** Shows the subject and the version; the id if the topic's subject lacks the schema. */
function SchemaName({
  id,
  subject,
}: {
  readonly id: number | string;
  readonly subject: string;
}): JSX.Element {
  const { data } = usePolling(
    async () => registry().find(subject, await registry().getById(id, callOptions), callOptions),
    0,
    `${subject} ${id}`,
  );
  return data === undefined ? (
    <span>{id}</span>
  ) : (
    <a href={link(["schemas", subject], { version: data.version })} title={`Schema ${id}`}>
      {subject}, version {data.version}
    </a>
  );
}

export function PartView({
  record,
  part,
}: {
  readonly record: ConsumerRecord;
  readonly part: "key" | "value";
}): JSX.Element {
  const [isRaw, setRaw] = useState(false);
  const decoded = useMemo(() => decodedPart(record, part), [record, part]);
  const bytes = useMemo(
    () => (isRaw ? record[part] : shownBytes(record, part)),
    [record, part, isRaw],
  );
  return (
    <>
      <ValueView label={part === "key" ? "Key" : "Value"} bytes={bytes} />
      {decoded === undefined ? null : "json" in decoded ? (
        <p class="schema-note">
          {decoded.schemaType} schema{" "}
          <SchemaName id={decoded.id} subject={subjectOf(record, part)} />.{" "}
          <Button look="link" onClick={() => setRaw(!isRaw)}>
            {isRaw ? `Decode the ${part}` : `Show the stored ${part}`}
          </Button>
        </p>
      ) : (
        <p class="schema-note">
          Schema {decoded.id} cannot decode the {part}: {decoded.problem}
        </p>
      )}
    </>
  );
}

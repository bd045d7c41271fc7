// A record's key or value: decoded if it is registered, with its schema and its stored bytes.

import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { ValueView } from "../records/value-view.js";
import { Button } from "../ui/bits.js";
import { decodedPart, shownBytes } from "./decoded-records.js";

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
          {decoded.schemaType} schema {decoded.id}.{" "}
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

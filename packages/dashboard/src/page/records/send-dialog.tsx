// Sends one record: a new one, or an old one again, changed or not.

import type { PartEncoder } from "@millrace/client-schemas";
import { type ConsumerRecord, isMillraceError } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { count } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { sharedProducer } from "../data/records.js";
import { link } from "../data/router.js";
import { shownName } from "../data/shared.js";
import { typedInteger } from "../data/typed-number.js";
import { Choices, notify, Problem, Snippet } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";
import { NumberField } from "../ui/fields.js";
import { curlCommands } from "../views/snippets.js";
import {
  contentOf,
  encodingOf,
  encodingsOf,
  loadEncoders,
  NO_KEY,
  NO_TEXT,
  type Typed,
  typedOf,
} from "./send-content.js";
import { headerText } from "./send-headers.js";

export function SendDialog({
  topic,
  record,
  onClose,
  onSent,
}: {
  readonly topic: string;
  readonly record: ConsumerRecord | undefined;
  readonly onClose: () => void;
  readonly onSent?: (() => void) | undefined;
}): JSX.Element {
  const [key, setKey] = useState<Typed>(record === undefined ? NO_KEY : typedOf(record, "key"));
  const [value, setValue] = useState<Typed>(
    record === undefined ? NO_TEXT : typedOf(record, "value"),
  );
  const [headers, setHeaders] = useState(headerText(record));
  const [partition, setPartition] = useState("");
  const { data: encoders, error } = usePolling(() => loadEncoders(topic), 0, topic);
  const send = async (signal: AbortSignal): Promise<void> => {
    const content = await contentOf({ key, value, headers }, record, encoders ?? {});
    const sent = await sharedProducer()
      .send(
        { topic, ...content, ...(partition === "" ? {} : { partition: typedInteger(partition) }) },
        { signal },
      )
      .catch((cause: unknown) => {
        const outcome =
          isMillraceError(cause) && cause.details["definite"] === true
            ? "is not stored"
            : "had left already, and may be stored";
        throw signal.aborted
          ? new Error(`the window was closed, and the record ${outcome}.`, { cause })
          : cause;
      });
    onClose();
    onSent?.();
    notify(
      `Stored in partition ${sent.partition} at offset ${count(sent.offset)}.`,
      link(["topics", topic, sent.partition, sent.offset]),
    );
  };
  return (
    <Dialog wide title={`Send a record to ${topic}`} onClose={onClose}>
      <Problem error={error} />
      <Form
        action="Send"
        waitText="The broker has not stored the record yet. Closing this window stops the attempt."
        disabled={encoders === undefined}
        onSubmit={send}
      >
        <BytesField label="Key" rows={1} typed={key} encoder={encoders?.key} onChange={setKey} />
        <BytesField
          label="Value"
          rows={5}
          typed={value}
          encoder={encoders?.value}
          onChange={setValue}
        />
        <Field label="Headers" hint="name: value, one on each line">
          <textarea
            rows={2}
            spellcheck={false}
            value={headers}
            onInput={(event) => setHeaders(event.currentTarget.value)}
          />
        </Field>
        <NumberField
          rule={{ least: 0 }}
          label="Partition"
          hint="Without one the key decides."
          class="short"
          placeholder="by key"
          value={partition}
          onChange={setPartition}
        />
      </Form>
      <h3>Send and follow with curl</h3>
      <Snippet label="the commands" code={curlCommands(topic)} />
    </Dialog>
  );
}

/** Enter sends, as in any field of one line. Shift and Enter still give a line break. */
function submitOnEnter(
  event: KeyboardEvent & { readonly currentTarget: HTMLTextAreaElement },
): void {
  if (event.key === "Enter" && !event.shiftKey && !event.isComposing) {
    event.preventDefault();
    event.currentTarget.form?.querySelector<HTMLElement>("[type=submit]")?.click();
  }
}

function BytesField({
  label,
  rows,
  typed,
  encoder,
  onChange,
}: {
  readonly label: string;
  readonly rows: number;
  readonly typed: Typed;
  readonly encoder: PartEncoder | undefined;
  readonly onChange: (typed: Typed) => void;
}): JSX.Element {
  const { text } = typed;
  const encoding = encodingOf(typed, encoder);
  const isKey = label === "Key";
  // An erased key is no key. The button "text" then chooses the empty one.
  const type = (next: string): void =>
    onChange(
      isKey && next === ""
        ? NO_KEY
        : { ...typed, text: next, encoding: encoding === "null" ? undefined : typed.encoding },
    );
  return (
    <div class="field">
      <span class="row">
        <label for={`send-${label}`}>{label}</label>
        <Choices
          label={`The ${label.toLowerCase()} is`}
          choices={encodingsOf(encoder)}
          chosen={encoding}
          onChoose={(each) => onChange({ ...typed, encoding: each })}
        />
      </span>
      <textarea
        id={`send-${label}`}
        rows={rows}
        spellcheck={false}
        placeholder={encoding === "null" ? (isKey ? "no key" : "a tombstone") : ""}
        value={encoding === "null" ? "" : text}
        onInput={(event) => type(event.currentTarget.value)}
        onKeyDown={isKey ? submitOnEnter : undefined}
      />
      {isKey && encoding !== "null" && (text === "" || shownName(text) !== text) && (
        <small>The key is {shownName(text) || "empty"}.</small>
      )}
      {encoding === "schema" && encoder !== undefined ? (
        <small>
          JSON, sent with version {encoder.version.version} of {encoder.version.subject}.
        </small>
      ) : null}
      {encoding === "schema" && encoder?.source.schemaType === "PROTOBUF" && (
        <input
          aria-label={`The ${label.toLowerCase()}'s Protobuf message`}
          placeholder="Protobuf message. Default: the original's, or the schema's first"
          spellcheck={false}
          value={typed.message ?? ""}
          onInput={(event) => onChange({ ...typed, message: event.currentTarget.value })}
        />
      )}
    </div>
  );
}

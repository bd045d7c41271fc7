// Sends one record: a new one, or an old one again, changed or not.

import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { count } from "../data/format.js";
import { sharedProducer } from "../data/records.js";
import { link } from "../data/router.js";
import { Choices, notify, Snippet } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";
import { curlCommands } from "../views/snippets.js";
import { hex } from "./cbor-text.js";
import { textOf } from "./decoding.js";

const encodings = ["text", "hex", "null"] as const;
type Encoding = (typeof encodings)[number];

/** The user's input, and its encoding as bytes. */
interface Typed {
  readonly text: string;
  readonly encoding: Encoding;
}

const typed = (bytes: Uint8Array | null | undefined): Typed => {
  if (bytes === null || bytes === undefined) {
    return { text: "", encoding: bytes === null ? "null" : "text" };
  }
  const text = textOf(bytes);
  return text === undefined ? { text: hex(bytes), encoding: "hex" } : { text, encoding: "text" };
};

function bytesOf({ encoding, text }: Typed, name: string): string | Uint8Array | null {
  if (encoding === "null") {
    return null;
  }
  const digits = text.replace(/\s+/g, "");
  if (encoding === "text") {
    return text;
  }
  if (!/^([\da-f]{2})*$/i.test(digits)) {
    throw new Error(`${name}: expected pairs of hexadecimal digits, such as 00ff1a`);
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** `name: value` on each line. */
function headersOf(text: string): { key: string; value: string }[] {
  return text
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => {
      const colon = line.indexOf(":");
      if (colon < 1) {
        throw new Error(`Headers: expected "name: value", not "${line}"`);
      }
      return { key: line.slice(0, colon).trim(), value: line.slice(colon + 1).trim() };
    });
}

const headerText = (record: ConsumerRecord | undefined): string =>
  (record?.headers ?? [])
    .map(({ key, value }) => `${key}: ${value === null ? "" : (textOf(value) ?? hex(value))}`)
    .join("\n");

export function SendDialog({
  topic,
  record,
  onClose,
}: {
  readonly topic: string;
  readonly record: ConsumerRecord | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const [key, setKey] = useState<Typed>(typed(record === undefined ? null : record.key));
  const [value, setValue] = useState<Typed>(typed(record?.value));
  const [headers, setHeaders] = useState(headerText(record));
  const [partition, setPartition] = useState("");
  const send = async (): Promise<void> => {
    const sent = await sharedProducer().send({
      topic,
      key: bytesOf(key, "Key"),
      value: bytesOf(value, "Value"),
      // Unchanged headers keep their bytes.
      headers:
        record !== undefined && headers === headerText(record)
          ? record.headers
          : headersOf(headers),
      ...(partition === "" ? {} : { partition: Number(partition) }),
    });
    onClose();
    notify(
      `Stored in partition ${sent.partition} at offset ${count(sent.offset)}.`,
      link(["topics", topic, sent.partition, sent.offset]),
    );
  };
  return (
    <Dialog wide title={`Send a record to ${topic}`} onClose={onClose}>
      <Form action="Send" onSubmit={send}>
        <BytesField label="Key" rows={1} typed={key} onChange={setKey} />
        <BytesField label="Value" rows={5} typed={value} onChange={setValue} />
        <Field label="Headers" hint="name: value, one on each line">
          <textarea
            rows={2}
            spellcheck={false}
            value={headers}
            onInput={(event) => setHeaders(event.currentTarget.value)}
          />
        </Field>
        <Field label="Partition" hint="Without one the key decides.">
          <input
            class="short"
            inputMode="numeric"
            pattern="\d*"
            placeholder="by key"
            value={partition}
            onInput={(event) => setPartition(event.currentTarget.value)}
          />
        </Field>
      </Form>
      <h3>Send and follow with curl</h3>
      <Snippet label="the commands" code={curlCommands(topic)} />
    </Dialog>
  );
}

function BytesField({
  label,
  rows,
  typed: { encoding, text },
  onChange,
}: {
  readonly label: string;
  readonly rows: number;
  readonly typed: Typed;
  readonly onChange: (typed: Typed) => void;
}): JSX.Element {
  return (
    <div class="field">
      <span class="row">
        <label for={`send-${label}`}>{label}</label>
        <Choices
          label={`The ${label.toLowerCase()} is`}
          choices={encodings}
          chosen={encoding}
          onChoose={(each) => onChange({ text, encoding: each })}
        />
      </span>
      <textarea
        id={`send-${label}`}
        rows={rows}
        spellcheck={false}
        disabled={encoding === "null"}
        placeholder={encoding === "null" ? (label === "Key" ? "no key" : "a tombstone") : ""}
        value={encoding === "null" ? "" : text}
        onInput={(event) => onChange({ text: event.currentTarget.value, encoding })}
      />
    </div>
  );
}

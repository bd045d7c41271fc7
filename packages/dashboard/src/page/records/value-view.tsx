// Bytes as people read them. All of it is text in the page, whatever its content.

import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { bytes as sizeText } from "../data/format.js";
import { Button, Choices, CopyButton } from "../ui/bits.js";
import { type Format, formatOf, readable, SHOWN_BYTES } from "./decoding.js";
import "./value-view.css";

const formats: readonly Format[] = ["JSON", "Text", "CBOR", "Hex"];

export function ValueView({
  bytes,
  label,
}: {
  readonly bytes: Uint8Array | null;
  readonly label: string;
}): JSX.Element {
  const detected = useMemo(() => formatOf(bytes), [bytes]);
  const [chosen, setChosen] = useState<{ detected: Format; format: Format }>();
  const [isWhole, setWhole] = useState(false);
  const format = chosen?.detected === detected ? chosen.format : detected;
  const isCut = !isWhole && bytes !== null && bytes.length > SHOWN_BYTES;
  const tokens = useMemo(
    () =>
      bytes === null
        ? []
        : // A part of JSON is no JSON.
          readable(
            isCut ? bytes.subarray(0, SHOWN_BYTES) : bytes,
            isCut && format === "JSON" ? "Text" : format,
          ),
    [bytes, format, isCut],
  );
  return (
    <section class="value">
      <header>
        <h3>{label}</h3>
        <small>{bytes === null ? "" : sizeText(bytes.length)}</small>
        {bytes === null ? null : (
          <Choices
            label={`Show the ${label.toLowerCase()} as`}
            choices={formats.filter(
              (each) => each === "Hex" || each === "Text" || each === detected,
            )}
            chosen={format}
            onChoose={(each) => setChosen({ detected, format: each })}
          />
        )}
        {bytes === null ? null : (
          <CopyButton
            label={`Copy the ${label.toLowerCase()}`}
            text={() =>
              readable(bytes, format)
                .map(({ text }) => text)
                .join("")
            }
          />
        )}
      </header>
      {bytes === null ? (
        <p class="nothing">
          {label === "Value"
            ? "null: a tombstone, which deletes its key in compacted topics"
            : "none"}
        </p>
      ) : (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it.
        <pre tabIndex={0} class={format === "Hex" ? "hex" : ""}>
          {tokens.map(({ kind, text }, index) =>
            kind === "space" || kind === "mark" ? (
              text
            ) : (
              <i key={index} class={kind}>
                {text}
              </i>
            ),
          )}
        </pre>
      )}
      {isCut ? (
        <p class="more">
          The first {sizeText(SHOWN_BYTES)} of {sizeText(bytes.length)}.{" "}
          <Button look="link" onClick={() => setWhole(true)}>
            Show all
          </Button>
        </p>
      ) : null}
    </section>
  );
}

// One record in full, and what can be done with it.

import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { brokerUrl } from "../data/cluster.js";
import { count, fullTime } from "../data/format.js";
import { link } from "../data/router.js";
import { encodeRecordLine } from "../data/shared.js";
import { printableRecord } from "../schemas/decoded-records.js";
import { PartView } from "../schemas/part-view.js";
import { Button, CopyButton } from "../ui/bits.js";
import { BytesPreview } from "./bytes-preview.js";
import { asCommand } from "./copies.js";
import { linkToKey } from "./key-link.js";

export const placeOf = ({ offset, partition }: ConsumerRecord): string => `${partition}:${offset}`;

export const linkTo = ({ offset, partition, topic }: ConsumerRecord): string =>
  link(["topics", topic, partition, offset]);

export function RecordPanel({
  record,
  onClose,
  onSendAgain,
}: {
  readonly record: ConsumerRecord;
  readonly onClose?: () => void;
  readonly onSendAgain: ((record: ConsumerRecord) => void) | undefined;
}): JSX.Element {
  const { headers, offset, partition, timestamp } = record;
  return (
    <aside class="panel" aria-label="Record">
      <header>
        <div>
          <h2>
            <a href={linkTo(record)}>
              Partition {partition}, offset {count(offset)}
            </a>
          </h2>
          <p>{fullTime(timestamp)}</p>
        </div>
        {onClose === undefined ? null : (
          <Button
            icon="close"
            look="bare"
            aria-label="Close the record"
            title="Close (Esc)"
            onClick={onClose}
          />
        )}
      </header>
      <div class="actions">
        {onSendAgain && (
          <Button icon="again" onClick={() => onSendAgain(record)}>
            Send a copy…
          </Button>
        )}
        <CopyButton
          label="Copy the record as JSON"
          text={() => encodeRecordLine(printableRecord(record))}
        >
          JSON
        </CopyButton>
        <CopyButton label="Copy a command that reads it" text={() => asCommand(record, brokerUrl)}>
          Command
        </CopyButton>
        <CopyButton
          label="Copy a link to it"
          text={() => new URL(linkTo(record), location.href).href}
        >
          Link
        </CopyButton>
      </div>
      <div class="body">
        <PartView record={record} part="value" />
        <PartView record={record} part="key" />
        {record.key && (
          <p>
            <a href={linkToKey(record.topic, record.key)}>History of this key</a>
          </p>
        )}
        <section class="value">
          <header>
            <h3>Headers</h3>
            <small>{headers.length === 0 ? "" : headers.length}</small>
          </header>
          {headers.length === 0 ? (
            <p class="nothing">none</p>
          ) : (
            <dl>
              {headers.map((header, index) => (
                <div key={index}>
                  <dt>{header.key}</dt>
                  <dd>
                    <BytesPreview bytes={header.value} length={2_000} absent="null" />
                  </dd>
                </div>
              ))}
            </dl>
          )}
        </section>
      </div>
    </aside>
  );
}

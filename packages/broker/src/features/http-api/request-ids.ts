// The record ids of one POST: from its Idempotency-Key, and from the field `recordId` of its lines.

import { textBytes } from "@millrace/client-core";
import { base64Of } from "@millrace/client-core/internal";
import { brokerWithout } from "@millrace/controller/internal";
import { MillraceError, type RecordHeader } from "@millrace/protocol";
import {
  headersOfCopy,
  joined,
  RECORD_ID_BYTES_MAX,
  RECORD_ID_HEADER,
  withoutRecordId,
} from "@millrace/protocol/internal";
import type { SendRequest, SentRecord } from "./send-request.js";
import type { HttpApiBroker } from "./services.js";

/** Room for `#` and a line's number. */
const SUFFIX_BYTES = 11;
/** A header's name and its two lengths, and one more byte for the record's length. */
const HEADER_BYTES = RECORD_ID_HEADER.length + 4;

export interface Identified {
  readonly headers: readonly RecordHeader[];
  /** The bytes that choose the partition of a record without a key; null without an id. */
  readonly placement: Uint8Array | null;
  /** The most bytes that the id adds to the record. */
  readonly addedBytes: number;
}

export class RequestIds {
  /** The reason why the request's key has no effect. */
  readonly warning: string | undefined;
  readonly #key: Uint8Array | undefined;
  readonly #obstacle: string | undefined;

  constructor({ controller, runtime }: HttpApiBroker, request: SendRequest) {
    const { hasLines, idempotencyKey: key } = request;
    const older = brokerWithout(controller.image, "recordIds");
    this.#obstacle = older && `broker ${older.nodeId} runs an older release: upgrade all brokers`;
    if (key !== undefined && older !== undefined) {
      // Earlier releases ignored the header, so a rolling upgrade must not refuse it.
      this.warning = `the Idempotency-Key has no effect, because ${this.#obstacle}`;
    } else if (key !== undefined) {
      const isLong = key.length + (hasLines ? SUFFIX_BYTES : 0) > RECORD_ID_BYTES_MAX;
      this.#key = isLong ? textBytes(base64Of(runtime.compute.sha256(key))) : key;
    }
  }

  /** @throws MillraceError `POLICY_VIOLATION` */
  identify({ headers, line, recordId }: SentRecord): Identified {
    if (recordId !== undefined && this.#obstacle !== undefined) {
      const message = `line ${line} cannot have a recordId, because ${this.#obstacle}`;
      throw new MillraceError("POLICY_VIOLATION", message);
    }
    // The lines under one key share a partition, so that they keep their order.
    const placement = recordId === undefined ? this.#key : textBytes(recordId);
    if (placement === undefined) {
      return { headers: headersOfCopy(headers), placement: null, addedBytes: 0 };
    }
    const isNumbered = recordId === undefined && line !== undefined;
    const value = isNumbered ? joined([placement, textBytes(`#${line}`)]) : placement;
    return {
      headers: [...withoutRecordId(headers), { key: RECORD_ID_HEADER, value }],
      placement,
      addedBytes: HEADER_BYTES + value.length,
    };
  }
}

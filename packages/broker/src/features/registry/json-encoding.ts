// The encoding of JSON with registered schemas, which the registry offers to other features.

import type { DecodedRecord } from "@millrace/client-core";
import type { Caller } from "../../requests/caller.js";

export interface JsonEncoder {
  /**
   * Replaces the JSON of the record's key or value, and adds the schema's id.
   * @throws MillraceError `INVALID_RECORD`
   */
  encode(record: DecodedRecord): DecodedRecord;
}

export interface EncoderChoice {
  readonly subject: string;
  readonly version: number | "latest";
  readonly part: "key" | "value";
  /** The Protobuf message. Default: the schema's first. */
  readonly message?: string | undefined;
}

export interface JsonEncoding {
  /**
   * Returns undefined if the subject lacks the version.
   * @throws MillraceError if the caller may not read the subject, or the schema is unusable
   */
  load(choice: EncoderChoice, caller: Caller): Promise<JsonEncoder | undefined>;
  /** Runs calls of `encode` within a time limit. @throws MillraceError `INVALID_RECORD` */
  run<Result>(work: () => Result): Promise<Result>;
}

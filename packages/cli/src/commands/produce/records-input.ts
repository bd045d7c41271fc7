// `produce --input-format records`: the lines that `consume --json` and the dashboard write.

import { isUtf8 } from "node:buffer";
import { type DecodedRecord, decodeRecordLine, InputError } from "@millrace/client-core/internal";
import { encodingError, type InputRecord, lineError } from "./input-line.js";
import { encodeHeaders, type LineRecordOptions } from "./line-record.js";
import { splitLines } from "./line-splitter.js";
import { isBlank } from "./lines-input.js";

export interface RecordsOptions extends LineRecordOptions {
  /** The records' own partitions are ignored, and their keys choose new ones. */
  readonly repartition?: boolean | undefined;
}

/** JSON takes six characters for a control character, and a record may have 64 MiB. */
const LINE_BYTES_MAX = 400 * 1024 * 1024;

function decode(line: number, bytes: Buffer): DecodedRecord {
  if (!isUtf8(bytes)) {
    throw encodingError(line);
  }
  try {
    // Files that were joined keep their byte-order marks.
    return decodeRecordLine(bytes.toString().trim());
  } catch (error) {
    throw error instanceof InputError ? lineError(line, error.message) : error;
  }
}

export async function* readRecordLines(
  chunks: AsyncIterable<Buffer>,
  options: RecordsOptions,
): AsyncGenerator<InputRecord> {
  const { repartition, topic } = options;
  const common = encodeHeaders(options.headers ?? []);
  let line = 0;
  for await (const bytes of splitLines(chunks, { maxLineBytes: LINE_BYTES_MAX })) {
    line += 1;
    if (!isBlank(bytes)) {
      const record = decode(line, bytes);
      const partition = options.partition ?? (repartition ? undefined : record.partition);
      const headers = [...common, ...record.headers];
      yield { line, record: { ...record, topic, partition, headers } };
    }
  }
}

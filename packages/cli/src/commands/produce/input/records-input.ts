// `produce --input-format records`: the lines that `consume --json` and the dashboard write.

import {
  type DecodedRecord,
  decodeRecordObject,
  InputError,
  parseRecordLine,
} from "@millrace/client-core";
import { IMPORTED } from "@millrace/client-producer";
import { REPLAY_TARGET_HEADER, replayGroupIn, replayTargetHeader } from "@millrace/protocol";
import { encodingError, type InputRecord, isText, lineError } from "./input-line.js";
import { encodeHeaders, type LineRecordOptions } from "./line-record.js";
import { splitLines } from "./line-splitter.js";
import { isBlank } from "./lines-input.js";

export interface RecordsOptions extends LineRecordOptions {
  /** The records' own partitions are ignored, and their keys choose new ones. */
  readonly repartition?: boolean | undefined;
}

/** JSON takes six characters for a control character, and a record may have 64 MiB. */
const LINE_BYTES_MAX = 400 * 1024 * 1024;

/** A replay for one group names its topic. In a copy under another name it must stay such a replay. */
function readdressed(record: DecodedRecord, from: unknown, to: string): DecodedRecord {
  const group = typeof from === "string" ? replayGroupIn(record.headers, from) : undefined;
  if (group === undefined) {
    return record;
  }
  const others = record.headers.filter(({ key }) => key !== REPLAY_TARGET_HEADER);
  return { ...record, headers: [...others, replayTargetHeader(to, group)] };
}

function decode(line: number, bytes: Buffer, topic: string): DecodedRecord {
  if (!isText(bytes)) {
    throw encodingError(line);
  }
  try {
    // Files that were joined keep their byte-order marks.
    const text = bytes.toString().trim();
    const json = parseRecordLine(text);
    return readdressed(decodeRecordObject(json, text), json["topic"], topic);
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
      const record = decode(line, bytes, topic);
      const partition = options.partition ?? (repartition ? undefined : record.partition);
      const headers = [...common, ...record.headers];
      const imported = { ...record, topic, partition, headers, [IMPORTED]: true };
      yield { line, record: imported };
    }
  }
}

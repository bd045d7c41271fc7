// The result of every input format of `produce`, and the error for a line that cannot be read.

import { isUtf8 } from "node:buffer";
import type { ProducerRecord } from "@millrace/client-producer";
import { CliError } from "../../../cli-error.js";
import { exitCodes } from "../../../exit-codes.js";

/** A record that consists of bytes, so that its size is known. */
export interface ByteRecord extends ProducerRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly { readonly key: string; readonly value: Uint8Array | null }[];
}

export interface InputRecord {
  /** The line of the input on which the record begins, from 1. */
  readonly line: number;
  readonly record: ByteRecord;
}

/** Tells the user something about the input that is no error. */
export type Note = (text: string) => void;

export function lineError(line: number, problem: string, hint?: string): CliError {
  return new CliError(`Line ${line}: ${problem}`, { exitCode: exitCodes.DATA, hint });
}

/** A NUL byte is valid UTF-8, but in a text it shows UTF-16 or UTF-32. */
export const isText = (bytes: Uint8Array): boolean => isUtf8(bytes) && !bytes.includes(0);

export function encodingError(line: number): CliError {
  return lineError(
    line,
    "The text is not UTF-8.",
    "Name its encoding, such as --encoding windows-1252 or --encoding utf-16le.",
  );
}

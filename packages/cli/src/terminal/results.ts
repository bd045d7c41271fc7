// Prints a command's result: a table that fits the terminal, or a list in the requested

import type { OutputOptions } from "../command.js";
import { jsonText } from "./json.js";
import { type Column, renderTable } from "./table.js";
import type { Terminal } from "./terminal.js";

export function printTable<Row>(
  terminal: Terminal,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  { indent = 0 } = {},
): void {
  const { colors, columns: width } = terminal;
  terminal.out(renderTable(rows, columns, { colors, width, indent }));
}

/** Shows a table on standard error, as the subject of a question. */
export function noteTable<Row>(
  terminal: Terminal,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
): void {
  const { columns: width, noteColors: colors } = terminal;
  terminal.note(renderTable(rows, columns, { colors, width }));
}

/** Prints the rows as JSON or as a table. The note `whenEmpty` replaces a table without rows. */
export function printList<Row>(
  terminal: Terminal,
  { json }: OutputOptions,
  rows: readonly Row[],
  columns: readonly Column<Row>[],
  whenEmpty: string,
): void {
  if (json) {
    terminal.out(jsonText(rows));
  } else if (rows.length === 0) {
    terminal.note(whenEmpty);
  } else {
    printTable(terminal, rows, columns);
  }
}

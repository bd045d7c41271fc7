// Every way to pass a function, a sink or a codec to the SDK, against the rules for users' code.
// NestJS and stream operators bring their own copy of the SDK, so handlers/contract.test.ts has them.

import type { Table } from "../table.js";
import { columns } from "./columns.js";
import { functionRows } from "./functions.js";
import { readerRows } from "./readers.js";

export const table: Table = {
  columns: Object.values(columns),
  rows: { ...readerRows, ...functionRows },
};

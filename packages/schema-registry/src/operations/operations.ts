// The registry's operations by name. Nodes send these names to each other, so none may change.

import type { Call, Plan } from "./call.js";
import { checkCompatibility } from "./compatibility.js";
import { deleteSubject, deleteVersion } from "./deletion.js";
import { importRecords } from "./import-records.js";
import { lookUp, register } from "./register.js";
import * as schemas from "./schemas.js";
import { deleteConfig, deleteMode, getConfig, getMode, setConfig, setMode } from "./settings.js";
import * as subjects from "./subjects.js";

/** The operations that write. They run one at a time. */
const changes = {
  register,
  deleteSubject,
  deleteVersion,
  setConfig,
  deleteConfig,
  setMode,
  deleteMode,
  importRecords,
};

const all = { ...changes, ...schemas, ...subjects, lookUp, checkCompatibility, getConfig, getMode };

/** The name of an operation of the registry. */
export type OperationName = keyof typeof all;

export const operations: Readonly<Record<OperationName, (call: Call) => Plan | Promise<Plan>>> =
  all;

/** The names of all operations. */
export const operationNames = Object.keys(all) as readonly OperationName[];

/** Returns whether an operation can write. */
export const isChange = (name: OperationName): boolean => name in changes;

import { FileError } from "@millrace/runtime";
import { expect, it } from "vitest";
import { serverExitCodeOf } from "./exit-codes.js";

it.each([
  ["EIO", 74, "IO_ERROR"],
  ["ENOSPC", 74, "STORAGE_FULL"],
  ["ENOTDIR", 73, "IO_ERROR"],
  ["EACCES", 73, "PERMISSION_DENIED"],
])("ends a start that fails with %s with %i", (errno, exitCode, code) => {
  const error = new FileError(code, "/data", errno, { cause: { code: errno } });
  expect(serverExitCodeOf(error)).toBe(exitCode);
});

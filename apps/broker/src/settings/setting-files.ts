// Reads the files and values that settings name, and reports their faults as configuration errors.

import { MillraceError, reasonOf } from "@millrace/protocol";
import { type DecodeOptions, readTextFile } from "../internal/text.js";

/** @throws MillraceError `INVALID_CONFIG_VALUE` that names the option, the file and the cause */
export async function readSettingFile(
  option: string,
  path: string,
  options?: DecodeOptions,
): Promise<string> {
  try {
    return await readTextFile(path, options);
  } catch (error) {
    const message = `${option}: ${path} cannot be read: ${reasonOf(error)}`;
    throw new MillraceError("INVALID_CONFIG_VALUE", message, { cause: error });
  }
}

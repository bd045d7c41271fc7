// Reads the files and values that settings name, and reports their faults as configuration errors.

import { InputError, plainSetting } from "@millrace/client-core/internal";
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

/**
 * Converts durations such as `7d` and sizes such as `1GiB` to numbers.
 * @param prefix goes before the key in an error message
 * @throws MillraceError `INVALID_CONFIG_VALUE`
 */
export function plainConfig(
  config: Readonly<Record<string, string>>,
  prefix = "",
): Record<string, string> {
  try {
    return Object.fromEntries(
      Object.entries(config).map(([key, value]) => [key, plainSetting(key, value)]),
    );
  } catch (error) {
    throw error instanceof InputError
      ? new MillraceError("INVALID_CONFIG_VALUE", `${prefix}${error.message}`)
      : error;
  }
}

import { expect, it } from "vitest";
import { InputError } from "./input-error.js";
import { plainSetting } from "./plain-setting.js";

it.each([
  ["retention.bytes", "1GiB", "1073741824"],
  ["segment.bytes", "1.5 mib", "1572864"],
  ["message.max.bytes", "512Ki", "524288"],
  ["retention.bytes", "-1", "-1"],
  ["retention.ms", "1m", "60000"],
  ["cleanup.policy", "1GiB", "1GiB"],
])("converts %s=%s to %s", (key, value, expected) => {
  expect(plainSetting(key, value)).toBe(expected);
});

it.each(["1GB", "1g", "10m", "99999TiB"])("refuses the size %s", (value) => {
  expect(() => plainSetting("retention.bytes", value)).toThrow(InputError);
});

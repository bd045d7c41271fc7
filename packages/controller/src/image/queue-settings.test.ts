import { expect, it } from "vitest";
import { groupConfigKeys, limitedTopicOf } from "./group-config.js";
import { queueSettings } from "./queue-settings.js";

it.each(Object.entries(queueSettings))("%s has a key of its own, and a reset", (_, setting) => {
  const { key, off } = setting;
  expect(groupConfigKeys.get(key)).toBe(setting);
  expect(setting.accepts(off)).toBe(true);
  expect(setting.parse(off)).toBeFalsy();
  expect(limitedTopicOf("mails", new Map([[key, off]]))).toBeUndefined();
  expect(setting.command("-mails", off)).toMatch(/^millrace queues .* --new -- -mails/);
});

it("names a group's keys in alphabetical order", () => {
  const keys = [...groupConfigKeys.keys()];
  expect(keys).toEqual(keys.toSorted());
});

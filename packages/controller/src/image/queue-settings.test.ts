import { expect, it } from "vitest";
import { groupConfigKeys, limitedTopicOf } from "./group-config.js";
import { changePausedKeys, keyWord } from "./paused-keys.js";
import { queueSettings } from "./queue-settings.js";

it.each(Object.entries(queueSettings))("%s has a key of its own, and a reset", (_, setting) => {
  const { key, off } = setting;
  expect(groupConfigKeys.get(key)).toBe(setting);
  // The reset of a lock deletes its entry.
  expect(setting.accepts(off)).toBe(setting !== queueSettings.lockMs);
  expect(setting.parse(off)).toBeFalsy();
  expect(limitedTopicOf("mails", new Map([[key, off]]))).toBeUndefined();
  expect(setting.command("-mails", off)).toMatch(/^millrace queues .* --new -- -mails/);
});

it("stores paused keys of any bytes, and refuses other texts", () => {
  const { accepts, parse } = queueSettings.pausedKeys;
  const keys = [Uint8Array.of(0, 255, 44, 37), new TextEncoder().encode("Zoë@a.example")];
  const text = changePausedKeys("gone", {
    pause: [...keys, ...keys].map(keyWord),
    resume: ["gone"],
  });
  expect(text).toBe("%00%FF%2C%25,Zo%C3%AB@a.example");
  expect([accepts(text), parse(text)]).toEqual([true, keys]);
  const tooMany = Array.from({ length: 1_001 }, (_, index) => index).join();
  expect(["a,", "%", "%zz", "%61", "a b", "é", "x".repeat(256), tooMany].filter(accepts)).toEqual(
    [],
  );
});

it("names a group's keys in alphabetical order", () => {
  const keys = [...groupConfigKeys.keys()];
  expect(keys).toEqual(keys.toSorted());
});

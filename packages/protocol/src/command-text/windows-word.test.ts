import { expect, it } from "vitest";
import { windowsWord } from "./windows-word.js";

it.each([
  ["--data-dir", "--data-dir"],
  ["ws://127.0.0.1:9092", "ws://127.0.0.1:9092"],
  [".\\restored", '".\\restored"'],
  ["C:\\Zoë's R&D\\", '"C:\\Zoë\'s R&D\\\\"'],
  ["@all", '"@all"'],
  ["a;b", '"a;b"'],
  ["", '""'],
])("prints %j as %s", (word, printed) => {
  expect(windowsWord(word)).toBe(printed);
});

it.each(['a"b', "a\u201db", "%PATH%", "$(b)", "`b`", "!b!", "a&b", "a\nb"])(
  "keeps %j from the shell",
  (word) => {
    expect(windowsWord(word)).toBe("<type-the-value-here>");
  },
);

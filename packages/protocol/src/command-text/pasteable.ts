// Prints the commands that a user may paste into a shell. Names come from other users, so no name
// may be run by the shell, or be taken for an option by the CLI.

import { createTextEncoder, isWindows } from "@millrace/runtime";
import { windowsWord } from "./windows-word.js";

type Value = number | string;

/**
 * A list stands for several arguments, or for none. It alternates between options and their values,
 * so only its second, fourth and further even entries may come from a user.
 */
export type CommandPart = Value | readonly Value[];

interface Word {
  text: string;
  /** The word begins with an inserted value, so a leading dash does not make it an option. */
  readonly isValue: boolean;
}

/**
 * A template tag that returns a command line whose arguments are exactly the inserted values.
 * Write the positional arguments before the options. Insert an option that is not always there as
 * a list, `["--as", name]` or `[]`.
 *
 * @example
 * pasteable`millrace groups describe ${"a;b"} --json`; // millrace groups describe 'a;b' --json
 */
export function pasteable(template: TemplateStringsArray, ...parts: CommandPart[]): string {
  const words = wordsOf(template, parts);
  const firstOption = words.findIndex(({ isValue, text }) => !isValue && text.startsWith("-"));
  const leading = firstOption < 0 ? words : words.slice(0, firstOption);
  const options = withAttachedValues(words.slice(leading.length));
  const texts = leading.map(({ text }) => text);
  const firstDash = texts.findIndex((text) => text.startsWith("-"));
  const line =
    firstDash < 0
      ? [...texts, ...options]
      : [...texts.slice(0, firstDash), ...options, "--", ...texts.slice(firstDash)];
  return line.map(isWindows ? windowsWord : shellWord).join(" ");
}

function wordsOf(template: readonly string[], parts: readonly CommandPart[]): Word[] {
  const words: Word[] = [];
  let open: Word | undefined;
  const append = (text: string, isValue: boolean): void => {
    if (open === undefined) {
      open = { text: "", isValue };
      words.push(open);
    }
    open.text += text;
  };
  for (const [index, literal] of template.entries()) {
    for (const piece of literal.match(/ |[^ ]+/g) ?? []) {
      if (piece === " ") {
        open = undefined;
      } else {
        append(piece, false);
      }
    }
    const part = parts[index];
    if (typeof part === "object") {
      words.push(...part.map((each, at) => ({ text: String(each), isValue: at % 2 === 1 })));
    } else if (part !== undefined) {
      append(String(part), true);
    }
  }
  return words;
}

/** Writes an option's value that begins with a dash as `--as=-value`. */
function withAttachedValues(words: readonly Word[]): string[] {
  const texts: string[] = [];
  for (const { isValue, text } of words) {
    texts.push(isValue && text.startsWith("-") ? `${texts.pop()}=${text}` : text);
  }
  return texts;
}

/** Zsh expands a leading `=`. */
const PLAIN = /^[\w.:@+/-][\w.:@+/=-]*$/;

/** Quotes, backslashes, and the control and direction characters that a terminal must not receive. */
const UNQUOTABLE = /['\\\p{Cc}\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/u;
/** The characters that need no escape in a format of `printf`. */
const LITERAL = /[\p{L}\p{N}_.:@+/= ]/u;

const encoder = createTextEncoder();

const octal = (character: string): string =>
  Array.from(encoder.encode(character), (byte) => `\\${byte.toString(8).padStart(3, "0")}`).join(
    "",
  );

/**
 * Quotes one argument. The usual escape for a quote has a backslash, and a log that doubles it would
 * let the shell run the rest of the name. Such an argument is therefore printed by `printf` from
 * octal codes, which stay harmless however they are escaped later.
 */
function shellWord(word: string): string {
  if (PLAIN.test(word)) {
    return word;
  }
  if (!UNQUOTABLE.test(word)) {
    return `'${word}'`;
  }
  // No argument can hold a NUL, and a shell would drop it.
  const characters = [...word.replaceAll("\0", "\ufffd")];
  // A command substitution drops the line feeds at its end.
  const ending = characters.splice(characters.findLastIndex((each) => each !== "\n") + 1);
  const format = characters.map((each) => (LITERAL.test(each) ? each : octal(each))).join("");
  return `"$(printf '${format}')"${"$'\\n'".repeat(ending.length)}`;
}

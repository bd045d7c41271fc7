// Regular expressions from clients, in RE2's syntax as in Kafka. A match takes time linear in the
// text, whatever the expression is.

import type { RE2JS } from "re2js";
import { KafkaRefusal } from "./errors.js";

const INVALID_REGULAR_EXPRESSION = 128;
const SOURCE_LENGTH_MAX = 10_000;
/** Instructions of the compiled expression. Counted repetitions multiply them. */
const PROGRAM_SIZE_MAX = 20_000;

/** The library is loaded on first use: few brokers ever see an expression. */
let library: Promise<typeof import("re2js")> | undefined;

/** Returns a test of whether a whole text matches. @throws KafkaRefusal */
export async function compileRegex(source: string): Promise<(text: string) => boolean> {
  const invalid = (reason: string): KafkaRefusal =>
    new KafkaRefusal(INVALID_REGULAR_EXPRESSION, `the regular expression is refused: ${reason}`);
  if (source.length > SOURCE_LENGTH_MAX) {
    throw invalid(`it has more than ${SOURCE_LENGTH_MAX} characters`);
  }
  library ??= import("re2js");
  const { RE2JS: Regex } = await library;
  let regex: RE2JS;
  try {
    regex = Regex.compile(source);
  } catch (error) {
    throw invalid(`${(error as Error).message}; write it in RE2's syntax`);
  }
  if (regex.programSize() > PROGRAM_SIZE_MAX) {
    throw invalid("it is too large; use fewer counted repetitions");
  }
  return (text) => regex.testExact(text);
}

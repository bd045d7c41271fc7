// JSON as users write it by hand: comments and trailing commas are allowed, and errors name the
// line.
//
// The build inlines jsonc-parser here (scripts/inline-dependency.mjs), because its main entry is a
// UMD file whose requires a bundler cannot follow.

import { parse, printParseErrorCode, visit } from "jsonc-parser";
import { TextError } from "./text.js";

const options = { allowTrailingComma: true };

/** Names the mistake that a line with a syntax error shows. */
function adviceFor(line: string): string | undefined {
  if (/[\u201c\u201d\u201e]|^[^"]*'|:\s*'/.test(line)) {
    return 'JSON needs straight double quotes (")';
  }
  if (/^\s*(?:#|[\w.-]+\s*=)/.test(line)) {
    return "JSON has no key=value lines and no # comments, unlike a properties file";
  }
  if (/\u00a0/.test(line)) {
    return "the line has a no-break space";
  }
  return /\\[^"\\/bfnrtu]/.test(line) ? "write a backslash twice, as in C:\\\\data" : undefined;
}

export type Warn = (warning: string) => void;

/**
 * The last value of a name that occurs twice wins, as with `JSON.parse`, and `warn` hears of it.
 * @throws TextError that names the line of a syntax error
 */
export function parseJsonText(given: string, warn: Warn | undefined): unknown {
  const text = given.replace(/^\ufeff/, "");
  if (text.trim() === "") {
    throw new TextError("not JSON: the text is empty");
  }
  const openObjects: Set<string>[] = [];
  visit(
    text,
    {
      onObjectBegin: () => void openObjects.push(new Set()),
      onObjectEnd: () => void openObjects.pop(),
      onObjectProperty: (name, _offset, _length, line) => {
        const names = openObjects.at(-1);
        if (names?.has(name) === true) {
          warn?.(`line ${line + 1}: ${JSON.stringify(name)} occurs twice, and the last value wins`);
        }
        if (name === "__proto__") {
          // The parser would take it for the object's prototype.
          throw new TextError(`line ${line + 1}: "__proto__" is not a valid name`);
        }
        names?.add(name);
      },
      onError: (code, ...[, , line, column]) => {
        const problem = printParseErrorCode(code).replace(/\B[A-Z]/g, " $&");
        const advice = adviceFor(text.split(/\r?\n/)[line] ?? "") ?? problem.toLowerCase();
        throw new TextError(`not JSON: line ${line + 1}, column ${column + 1}: ${advice}`);
      },
    },
    options,
  );
  return parse(text, [], options);
}

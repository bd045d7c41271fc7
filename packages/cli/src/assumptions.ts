// Some values leave out their unit, their zone or their date. The CLI says how it has read them.

import type { Command } from "commander";

/** Returns the note about a valid text; undefined if the text has only one reading. */
type Assumption = (text: string) => string | undefined;

/** Commander's parser of an option or an argument. */
type Parser<Previous, Value> = (text: string, previous?: Previous) => Value;

/** Returns a parser that carries its assumption, for `noteAssumptions`. */
export const assuming = <Value, Previous = unknown>(
  assumption: Assumption,
  parse: Parser<Previous, Value>,
): Parser<Previous, Value> & { readonly assumption: Assumption } =>
  Object.assign((text: string, previous?: Previous) => parse(text, previous), { assumption });

/** Has each option and argument of a command report the assumption that its parser makes. */
export function noteAssumptions(command: Command, note: (line: string) => void): void {
  for (const input of [...command.options, ...command.registeredArguments]) {
    const parse = input.parseArg;
    if (parse !== undefined && "assumption" in parse) {
      const assumption = parse.assumption as Assumption;
      input.parseArg = (text, previous) => {
        const value = parse(text, previous);
        const line = assumption(text);
        if (line !== undefined) {
          note(line);
        }
        return value;
      };
    }
  }
}

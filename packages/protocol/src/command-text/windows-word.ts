// Quotes an argument of a printed command on Windows, where the shell may be cmd.exe, PowerShell or
// Git Bash. Double quotes are the only form that all three read.

/** PowerShell expands a leading `@`, and splits a word such as `-a.b`. */
const PLAIN = /^(-[\w-]*|(--|[\w.:/])[\w.:@+/=-]*)$/;

/**
 * One of the shells acts on these even within double quotes, or a terminal does. PowerShell takes
 * typographic quotes for quotes.
 */
const UNQUOTABLE = /["$`%!\u201c-\u201e\p{Cc}\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/u;
/** PowerShell passes a word without a space to a batch file unquoted, and cmd.exe then reads these. */
const OPERATOR = /[&|<>^]/;

/** Stands for a value that has no safe form. Each of the shells refuses to run a line with it. */
const PLACEHOLDER = "<type-the-value-here>";

export function windowsWord(word: string): string {
  if (PLAIN.test(word)) {
    return word;
  }
  if (UNQUOTABLE.test(word) || (OPERATOR.test(word) && !word.includes(" "))) {
    return PLACEHOLDER;
  }
  // A single backslash would escape the closing quote.
  return `"${word.replace(/(?<!\\)\\+$/, "$&$&")}"`;
}

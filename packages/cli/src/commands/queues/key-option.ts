// The option `--key`, which narrows a command to the jobs of one key.

import { InvalidArgumentError } from "commander";

/** An empty key is most likely an unset variable of the shell. */
export function parseKey(text: string): string {
  if (text === "") {
    throw new InvalidArgumentError("Expected a key that is not empty.");
  }
  return text;
}

export const collectKey = (text: string, previous: readonly string[] = []): string[] => [
  ...previous,
  parseKey(text),
];

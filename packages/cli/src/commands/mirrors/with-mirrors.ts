// The parts that the `mirrors` commands share.

import { Admin, type MirrorDescription, type MirrorWaitOptions } from "@millrace/client-admin";
import { Argument } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import type { ClientOptions, OutputOptions } from "../../options.js";
import { escapeControls } from "../../terminal/text.js";

export type Options = ClientOptions & OutputOptions;

export const nameArgument = (): Argument => new Argument("<name>", "a mirror");

export const withMirrors = <T>(
  context: CommandContext,
  options: Options,
  work: (mirrors: Admin["mirrors"]) => Promise<T>,
): Promise<T> => withClient(context, options, (client) => work(new Admin({ client }).mirrors));

export const problemText = ({ cause, message, subject }: MirrorDescription["problems"][number]) =>
  escapeControls(`${subject === "" ? "" : `${subject}: `}${message} (${cause})`);

export const noteText = (note: string): string => `${escapeControls(note)} (note)`;

export const noteTexts = ({ notes = [] }: MirrorDescription): string[] => notes.map(noteText);

/** Returns the options for a wait that prints each problem and each note once. */
export function waiting(
  { signal, terminal }: CommandContext,
  printed = new Set<string>(),
): MirrorWaitOptions & { readonly onProgress: (mirror: MirrorDescription) => void } {
  const onProgress = (mirror: MirrorDescription): void => {
    const waits = mirror.problems.map((problem) => `Waiting: ${problemText(problem)}`);
    for (const text of [...waits, ...noteTexts(mirror)].filter((each) => !printed.has(each))) {
      printed.add(text);
      terminal.note(text);
    }
  };
  return { signal, onProgress };
}

// The parts that the `mirrors` commands share.

import type { Admin, MirrorDescription, MirrorWaitOptions } from "@millrace/client-admin";
import type { ClientOptions } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";

export const withMirrors = <T>(
  context: CommandContext,
  options: ClientOptions,
  work: (mirrors: Admin["mirrors"]) => Promise<T>,
): Promise<T> => withAdmin(context, options, (admin) => work(admin.mirrors));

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

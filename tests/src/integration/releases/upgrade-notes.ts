// An upgrade note excuses no break. So a note that tells users to do something must say which wrong
// result it corrects, or link to the conflict between two releases that makes it necessary.

/** A sentence or a clause that begins with one of these verbs is an instruction. */
const INSTRUCTION =
  /(?:^|[.;:,|] |\bso )(?:add|call|change|check|give|grant|move|pass|remove|rename|replace|return|set|stop|use|write)\b|\b(?:must|instead)\b/i;
const CORRECTION = /\bThis corrects \w/;
const CONFLICT = /compatibility\.md#([\w-]+)\)/g;

/** Returns the texts between each such heading, given with its `#` signs, and the next one of that level or above. */
function sectionOf(page: string, heading: string): string {
  const [, ...rests] = page.split(`\n${heading}\n`);
  if (rests.length === 0) {
    throw new Error(`cannot check the upgrade notes: the heading "${heading}" is missing`);
  }
  const nextHeading = new RegExp(`^#{1,${heading.indexOf(" ")}} `, "m");
  return rests.map((rest) => rest.split(nextHeading)[0]).join("\n");
}

/** Returns the items of lists, and the rows of tables. */
const notesIn = (section: string): string[] =>
  (section.match(/^(?:- |\| ).*(?:\n {2}.*)*/gm) ?? []).map((note) =>
    note.slice(2).replace(/\s+/g, " "),
  );

/** Returns the anchors of the conflicts in the text of compatibility.md. */
export const conflictsIn = (page: string): string[] =>
  (sectionOf(page, "## Conflicts between releases").match(/(?<=^### ).+/gm) ?? []).map((heading) =>
    heading.toLowerCase().replaceAll(" ", "-"),
  );

/** Returns the notes in the text of upgrading.md that ask for a change, and give neither reason. */
export function unjustifiedNotes(page: string, conflicts: readonly string[]): string[] {
  const isJustified = (note: string): boolean =>
    CORRECTION.test(note) ||
    [...note.matchAll(CONFLICT)].some(([, anchor = ""]) => conflicts.includes(anchor));
  return [
    ...notesIn(sectionOf(page, "### Must do")),
    ...notesIn(sectionOf(page, "### Behaves differently")).filter((note) => INSTRUCTION.test(note)),
  ].filter((note) => !isJustified(note));
}

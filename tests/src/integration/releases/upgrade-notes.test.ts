// Promise 1: no upgrade note asks users for a change without one of the two accepted reasons.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ownRoot } from "./checkout.js";
import { conflictsIn, unjustifiedNotes } from "./upgrade-notes.js";

const read = (path: string) => readFileSync(join(ownRoot, "docs", path), "utf8");

it("each note that asks for a change names a wrong result or a listed conflict", () => {
  const conflicts = conflictsIn(read("reference/compatibility.md"));
  // Add "This corrects ...", or a link to the conflict. If neither is true, change the code.
  expect(unjustifiedNotes(read("operate/upgrading.md"), conflicts)).toEqual([]);
});

it("notices each kind of note without a reason", () => {
  const page = `
### Must do

- **Grant a right.**
- **Grant another.**
  This corrects a leak.
- See [it](compatibility.md#listed).
- See [it](compatibility.md#unlisted).

### Behaves differently

| probes | They are faster. |
| hooks | They are skipped. Set an option. |
`;
  expect(unjustifiedNotes(page, ["listed"])).toEqual([
    "**Grant a right.**",
    "See [it](compatibility.md#unlisted).",
    "hooks | They are skipped. Set an option. |",
  ]);
});

// The programs in a release's manual.

import { readFileSync } from "node:fs";
import { join } from "node:path";

export interface Example {
  /** The page and the heading, such as `queues: Expiry`. */
  readonly section: string;
  readonly code: string;
}

function examplesIn(page: string, path: string): Example[] {
  const examples: Example[] = [];
  let section = page;
  for (const [, heading, code] of readFileSync(path, "utf8").matchAll(
    /^## (.+)$|^```ts\n([\s\S]*?)^```$/gm,
  )) {
    if (code === undefined) {
      section = `${page}: ${heading}`;
    } else {
      examples.push({ section, code });
    }
  }
  return examples;
}

/** Returns the examples of those pages that the checkout's own test of the guides runs. */
export function examplesOf(root: string): Example[] {
  const test = join(root, "apps/sdk/src/guides.test.ts");
  const guides = /const guides = \[([^\]]+)\]/
    .exec(readFileSync(test, "utf8"))?.[1]
    ?.match(/[\w-]+/g);
  if (!guides) {
    throw new Error(`cannot record the examples: ${test} has no list named guides`);
  }
  return [
    ...examplesIn("README", join(root, "apps/sdk/README.md")),
    ...guides.flatMap((guide) => examplesIn(guide, join(root, "docs/guides", `${guide}.md`))),
  ];
}

// Writes the table of allowed differences into docs/reference/kafka.md.

import { allowedDifferences } from "./differences.js";

export const documentationFile = new URL("../../../../docs/reference/kafka.md", import.meta.url);

const section = /(?<=<!-- npm run verify -- kafka --docs -->\n).*?(?=<!-- end -->)/s;

/** Returns the page with the current table between its two markers. */
export function withDifferences(page: string): string {
  if (!section.test(page)) {
    throw new Error("docs/reference/kafka.md lacks the markers around the table of differences");
  }
  const rows = allowedDifferences.map(
    ({ behaviour, reason, topic }) => `| ${topic} | ${behaviour} | ${reason} |\n`,
  );
  return page.replace(
    section,
    () => `\n| what | Millrace | why |\n| --- | --- | --- |\n${rows.join("")}\n`,
  );
}

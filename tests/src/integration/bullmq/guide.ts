import { readFileSync } from "node:fs";

const url = new URL("../../../../docs/guides/coming-from-bullmq.md", import.meta.url);

export const guide: string = readFileSync(url, "utf8");

/** The first cell of each row of the guide's tables. */
export const guideRows: string[] = Array.from(
  guide.matchAll(/^\| (?!---)(.+?) \|.*\n(?!\| ---)/gm),
  ([, first]) => first as string,
);

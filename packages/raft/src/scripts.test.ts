// The scripts in testdata are read as figures: what is done, and what comes of it. `-u` writes again what came of it.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect, it } from "vitest";
import { play } from "./test-support/script.js";

const folder = fileURLToPath(new URL("testdata", import.meta.url));

it.each(readdirSync(folder))("%s", async (name) => {
  const path = join(folder, name);
  await expect(play(readFileSync(path, "utf8"))).toMatchFileSnapshot(path);
});

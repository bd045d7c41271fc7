// Where `millrace dev` keeps its data: in the project's folder, out of its repository.

import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

/**
 * Makes the folder, with a `.gitignore` that leaves out all of it. `isFresh`: what was there is
 * deleted.
 */
export async function prepareData(folder: string, isFresh: boolean): Promise<string> {
  if (isFresh) {
    await rm(folder, { recursive: true, force: true });
  }
  await mkdir(folder, { recursive: true });
  await writeFile(join(folder, ".gitignore"), "*\n");
  return join(folder, "data");
}

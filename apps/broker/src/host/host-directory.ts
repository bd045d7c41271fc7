// The folder `nodes` in the data directory: the host's id, the generated cluster secret, and one
// data directory for each node but the first.

import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { MillraceError } from "@millrace/protocol";

const FOLDER = "nodes";
export const SECRET_FILE = "cluster-secret";

export const nodeDirectory = (dataDirectory: string, index: number): string =>
  index === 0 ? dataDirectory : join(dataDirectory, FOLDER, String(index));

const orIfMissing =
  <T>(value: T) =>
  (error: NodeJS.ErrnoException): T => {
    if (error.code !== "ENOENT" && error.code !== "ENOTDIR") {
      throw error;
    }
    return value;
  };

/** @throws MillraceError `INVALID_CONFIG_VALUE` if a node with data would not start */
export async function refuseFewerNodes(dataDirectory: string, count: number): Promise<void> {
  // The first node reports a data directory that cannot be read.
  const names = await readdir(join(dataDirectory, FOLDER)).catch(() => []);
  const last = Math.max(0, ...names.filter((name) => /^\d+$/.test(name)).map(Number));
  if (last >= count) {
    // A start without `--nodes` does not read the generated secret.
    const secret =
      last === 1 && names.some((name) => name === SECRET_FILE)
        ? ` and \`--cluster-secret-file ${join(dataDirectory, FOLDER, SECRET_FILE)}\``
        : "";
    // The only voter of two brokers does not start until the other one responds.
    const recovery =
      last === 1
        ? `, run \`millrace cluster recover ${dataDirectory} --apply\` if the cluster has only these two nodes`
        : "";
    throw new MillraceError(
      "INVALID_CONFIG_VALUE",
      `${dataDirectory} holds the data of ${last + 1} nodes: start with --nodes ${last + 1}. To run fewer, empty the last node with \`millrace brokers drain\`, stop, delete ${nodeDirectory(dataDirectory, last)}${recovery}, start with one node less${secret}, and run \`millrace brokers remove\``,
    );
  }
}

/** Returns the content of a file, which is random at the first start and then stays. */
export async function generated(dataDirectory: string, name: string): Promise<string> {
  const path = join(dataDirectory, FOLDER, name);
  const known = (await readFile(path, "utf8").catch(orIfMissing(""))).trim();
  if (known !== "") {
    return known;
  }
  const content = randomUUID();
  await mkdir(join(dataDirectory, FOLDER), { recursive: true });
  await writeFile(`${path}.new`, `${content}\n`, { mode: 0o600, flush: true });
  await rename(`${path}.new`, path);
  return content;
}

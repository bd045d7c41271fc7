// The dashboard's files, read once: they are small, and a broker's disk has other work. Each is
// sent in the smallest form that the browser takes.

import { readdir, readFile } from "node:fs/promises";
import { extname, join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { dashboardFolder } from "@millrace/dashboard";
import type { HttpRequest, HttpResponse } from "@millrace/runtime";

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

/** Best first, with the endings that the build gives them. */
const encodings = [
  ["br", ".br"],
  ["gzip", ".gz"],
] as const;

export type AnswerPage = (request: HttpRequest) => HttpResponse | undefined;

/** Undefined when there is no built dashboard: the broker works without. */
export async function loadDashboard(
  folder: URL = dashboardFolder,
): Promise<AnswerPage | undefined> {
  const root = fileURLToPath(folder);
  const files = new Map<string, Uint8Array>();
  try {
    for (const entry of await readdir(root, { recursive: true, withFileTypes: true })) {
      if (entry.isFile()) {
        const path = join(entry.parentPath, entry.name);
        files.set(`/${relative(root, path).split(sep).join("/")}`, await readFile(path));
      }
    }
  } catch {
    return undefined;
  }
  return files.has("/index.html") ? (request) => answer(files, request) : undefined;
}

function answer(
  files: ReadonlyMap<string, Uint8Array>,
  { headers, path }: HttpRequest,
): HttpResponse | undefined {
  const [asked = "/"] = path.split("?");
  const name = asked === "/" ? "/index.html" : asked;
  const plain = files.get(name);
  const type = types[extname(name)];
  if (plain === undefined || type === undefined) {
    return undefined;
  }
  const accepted = (headers["accept-encoding"] ?? "").split(",").map((each) => each.trim());
  const [encoding, ending] = encodings.find(
    ([each, end]) => accepted.includes(each) && files.has(name + end),
  ) ?? [undefined, ""];
  return {
    status: 200,
    headers: {
      "content-type": type,
      // The names of all others change with their content.
      "cache-control": name === "/index.html" ? "no-cache" : "public, max-age=31536000, immutable",
      vary: "accept-encoding",
      ...(encoding === undefined ? {} : { "content-encoding": encoding }),
    },
    body: files.get(name + ending) ?? plain,
  };
}

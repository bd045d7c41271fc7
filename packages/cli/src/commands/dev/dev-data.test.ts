import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { startServer } from "@millrace/server";
import { expect, it, onTestFinished, vi } from "vitest";
import { prepareData } from "./dev-data.js";

type Files = Readonly<Record<string, string>>;

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "millrace-dev-data-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

async function write(folder: string, files: Files): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
}

async function expectUnchanged(folder: string, files: Files): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    expect(await readFile(join(folder, name), "utf8")).toBe(text);
  }
}

it("deletes all data of a stopped broker, and no file of the user", async () => {
  const folder = await newFolder();
  const note = vi.fn();
  const project = { ".gitignore": "dist\n", ".git/HEAD": "ref", "data/app.sqlite": "rows" };
  await write(folder, project);
  const dataDirectory = await prepareData(folder, false, note);
  const server = await startServer({ port: 0, dataDirectory });
  try {
    await expect(prepareData(folder, true, note)).rejects.toThrow("a broker is using");
  } finally {
    await server.stop();
  }
  const photos = { "data/photos/cat.jpg": "cat" };
  await write(folder, photos);

  await prepareData(folder, true, note);
  await expectUnchanged(folder, { ...project, ...photos });
  expect((await readdir(dataDirectory)).sort()).toEqual(["app.sqlite", "photos"]);
  expect(note.mock.calls).toEqual([
    [expect.stringContaining("has deleted")],
    [expect.stringContaining("app.sqlite and 1 more")],
  ]);
});

it("leaves a data directory of Kafka alone", async () => {
  const folder = await newFolder();
  const files = {
    "data/meta.properties": "version=1\nnode.id=1\n",
    "data/orders-0/00000000000000000000.log": "records",
  };
  await write(folder, files);
  await prepareData(folder, true, vi.fn());
  await expectUnchanged(folder, files);
});

it("hides only its own data from git", async () => {
  const folder = await newFolder();
  await write(folder, { "app.js": "" });
  await prepareData(folder, false, vi.fn());
  const names = await readdir(folder, { recursive: true });
  expect(names.sort()).toEqual(["app.js", "data", join("data", ".gitignore")]);
});

it("refuses a folder of the user's that is named like a partition", async () => {
  const folder = await newFolder();
  const photos = { "data/photos-2024/cat.jpg": "cat" };
  await write(folder, photos);
  await expect(prepareData(folder, true, vi.fn())).rejects.toThrow("photos-2024 for a partition");
  await expectUnchanged(folder, photos);
});

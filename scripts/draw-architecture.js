// Draws docs/internals/architecture.svg: the packages by floor, from dependency-rules.json and the packages' own descriptions.
// `npm run tidy` says when the picture is out of date.

import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { workspaceFolders } from "./workspaces.js";

const root = dirname(dirname(fileURLToPath(import.meta.url)));
export const picture = join(root, "docs", "internals", "architecture.svg");

const floorNames = {
  1: "the seam",
  2: "",
  3: "",
  4: "",
  5: "a broker; the SDK",
  6: "",
  7: "",
  8: "a node",
  9: "command line",
  10: "in your tests",
  11: "private, in our tests",
};
const WIDTH = 1120;
const LEFT = 190;
const FLOOR = 82;
const TOP = 66;
const GAP = 10;

function packages(floors) {
  return workspaceFolders(root)
    .map((folder) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8")))
    .map(({ name, millrace }) => ({ name, floor: floors[name], ...millrace }));
}

const text = (kind, x, y, size, content, weight = 400) =>
  `<text class="${kind}" x="${x}" y="${y}" font-size="${size}" font-weight="${weight}">${content}</text>`;

/** Short lines that fit into a box. */
function wrapped(words, width) {
  const lines = [""];
  for (const word of words.split(" ")) {
    const line = `${lines.at(-1)} ${word}`.trim();
    if (line.length * 5.9 > width && lines.at(-1) !== "") {
      lines.push(word);
    } else {
      lines[lines.length - 1] = line;
    }
  }
  return lines;
}

function box({ name, inShort, runsInBrowsers }, x, y, width) {
  return [
    `<rect class="${runsInBrowsers ? "c" : "b"}" x="${x}" y="${y}" width="${width}" height="${FLOOR - GAP}" rx="8"/>`,
    text("t", x + 12, y + 23, 15, name.replace("@millrace/", ""), 600),
    ...wrapped(inShort, width - 20).map((line, index) =>
      text("s", x + 12, y + 41 + 15 * index, 12, line),
    ),
  ];
}

export function drawArchitecture(floors) {
  const all = packages(floors);
  const shown = [...new Set(all.map(({ floor }) => floor))].sort((a, b) => b - a);
  const height = TOP + shown.length * FLOOR + 30;
  const parts = shown.flatMap((floor, index) => {
    const y = TOP + index * FLOOR;
    const row = all.filter((each) => each.floor === floor);
    const width = (WIDTH - 24 - LEFT - GAP * (row.length - 1)) / row.length;
    return [
      text("s", 24, y + 34, 22, floor, 600),
      text("s", 52, y + 34, 12, floorNames[floor]),
      ...row.flatMap((each, column) =>
        box(each, Math.round(LEFT + column * (width + GAP)), y, Math.round(width)),
      ),
    ];
  });
  return `${[
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="system-ui, sans-serif" role="img" aria-label="The packages of Millrace by floor; imports run downwards">`,
    "<style>.bg{fill:#fff}.t{fill:#1c2733}.s{fill:#5b6b7a}.b{fill:#eef3f8;stroke:#8aa1b8}.c{fill:#e8f6ee;stroke:#6fae89}@media (prefers-color-scheme:dark){.bg{fill:#0f151b}.t{fill:#e6edf3}.s{fill:#93a3b3}.b{fill:#1b2733;stroke:#4a6077}.c{fill:#17301f;stroke:#3f7a56}}</style>",
    `<rect class="bg" width="${WIDTH}" height="${height}"/>`,
    text(
      "t",
      24,
      28,
      18,
      "Imports only point downwards; packages of one floor do not import each other",
      600,
    ),
    text("s", 24, 48, 13, "Green packages run in browsers, too."),
    ...parts,
    text("s", 24, height - 12, 12, "The private workspaces tests and bench import anything."),
    "</svg>",
  ].join("\n")}\n`;
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? "").href) {
  const { floors } = JSON.parse(
    readFileSync(join(root, "scripts", "dependency-rules.json"), "utf8"),
  );
  writeFileSync(picture, drawArchitecture(floors));
  console.log("docs/internals/architecture.svg is drawn");
}

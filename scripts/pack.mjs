// npm run pack
//
// Writes the tarballs of this checkout, and prints the commands that install them.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pasteable } from "@millrace/protocol";
import { packInto, root } from "./packing.js";

const count = packInto(root);
/** @param {...string} names */
const quoted = (...names) => pasteable`${join(root, ...names)}`;
// Windows' shells do not expand `*`.
const separate =
  process.platform === "win32"
    ? readdirSync(join(root, "tarballs"))
        .map((name) => quoted("tarballs", name))
        .join(" ")
    : `${quoted("tarballs")}/*.tgz`;

console.log(`Wrote ${count} packages to tarballs/, and two self-contained ones to deploy/.

Everything, into a project, or with --global onto a machine:
  npm install ${quoted("deploy", "millrace.tgz")}
The SDK alone, into a service:
  npm install ${quoted("deploy", "millrace-sdk.tgz")}
The separate packages:
  npm install ${separate}`);

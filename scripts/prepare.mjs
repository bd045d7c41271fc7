// The root's `prepare` script. When npm packs the root, as it does to install a git URL, this script
// builds the packages and copies them into the all-in-one package (see bundle/README.md). npm also
// runs it after every `npm install` and `npm ci` in a clone; there it does nothing.

import { execFileSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { environment, fillBundle, root } from "./packing.js";

const { npm_command: command, npm_config_local_prefix: localPrefix } = process.env;
/** The project in which the user ran npm. For a git URL that is the user's, and `root` is a temporary clone. */
const project = localPrefix ?? "";
const isInClone = existsSync(project) && realpathSync(project) === realpathSync(root);

if (!isInClone || command === "pack") {
  console.error("millrace: building from source, which takes a minute or two");
  execFileSync(process.execPath, [join(root, "scripts", "setup.mjs"), "--packages-only"], {
    env: environment,
    stdio: ["ignore", 2, 2],
  });
  fillBundle(join(root, "bundle"));
}

// The root's `prepare` and `prepack` script. When a package manager packs the root, as it does to
// install a git URL, this script builds the packages and copies them into the all-in-one package (see
// bundle/README.md). It also runs after every `npm install` and `npm ci` in a clone, and does nothing.

import { execFileSync } from "node:child_process";
import { existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { environment } from "./programs.js";

const root = fileURLToPath(new URL("..", import.meta.url));

const {
  npm_config_local_prefix: project = "",
  npm_config_user_agent: manager = "",
  npm_lifecycle_event: event,
} = process.env;

if (manager.startsWith("yarn/1.")) {
  // Yarn 1 would leave bundle/node_modules out of the package.
  console.error(
    'millrace: Yarn 1 cannot install a git URL. Run "npm run pack" in a clone, and add its deploy/millrace.tgz.',
  );
  process.exit(1);
}

// For a git URL, npm runs only `prepare`, and names the user's project. pnpm and Yarn install in
// their clone as a developer would, and then run `prepack`.
const isInClone = existsSync(project) && realpathSync(project) === realpathSync(root);

if (!isInClone || event === "prepack") {
  console.error("millrace: building from source, which takes a minute or two");
  execFileSync(process.execPath, [join(root, "scripts", "setup.mjs"), "--packages-only"], {
    env: environment,
    stdio: ["ignore", 2, 2],
  });
  // npm also runs this script before `npm run pack`, when a fresh clone lacks what packing imports.
  const { fillBundle } = await import("./packing.js");
  fillBundle(join(root, "bundle"));
}

const { existsSync } = require("node:fs");
const { join } = require("node:path");

/** Runs the command of a package in this process. @param {string} name the package's name */
module.exports = function runCommand(name) {
  const main = module.paths
    .map((folder) => join(folder, name, "dist", "main.cjs"))
    .find(existsSync);
  if (main === undefined) {
    console.error(
      `millrace: cannot run ${name}, because it is not built. In a clone, run "npm run setup". ` +
        `Elsewhere, install deploy/millrace.tgz, which "npm run pack" writes in a clone.`,
    );
    process.exit(1);
  }
  require(main);
};

// Does what a Dockerfile says, without Docker: its `COPY`, `RUN`, `CMD` and `HEALTHCHECK` in a folder that stands for the root of
// the container. What it cannot show: that the base image exists and holds the same.

import { mkdirSync } from "node:fs";
import { join } from "node:path";

/** What `docker run` without a user of the image's gives: a user id that no file knows, in the group of root. */
const ANY_USER = { uid: 23_456, gid: 0 };

function instructionsOf(text) {
  return [...text.matchAll(/^([A-Z]+) (.+)$/gm)].map(([, name, rest]) => ({ name, rest }));
}

const only = (instructions, name) => instructions.find((each) => each.name === name)?.rest ?? "";

/** `CMD ["a", "b"]` as one types it. */
function typed(text) {
  const words = JSON.parse(text.slice(text.indexOf("[")));
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}

/** Builds, starts and asks for its health. @param isReady whether the container's program serves */
export async function followDockerfile(text, shell, isReady) {
  const root = join(shell.folder, "container");
  mkdirSync(join(root, "var", "lib"), { recursive: true });
  mkdirSync(join(root, "tmp"));
  const instructions = instructionsOf(text.replace(/\/(var\/lib|tmp)\//g, (path) => root + path));
  // The image has its own global packages. The machine's npm cache is not the image's to clean.
  shell.environment.npm_config_prefix = root;
  shell.environment.PATH = `${root}/bin:${shell.environment.PATH}`;
  for (const { name, rest } of instructions) {
    if (name === "COPY") {
      await shell.run(`cp ${rest}`);
    } else if (name === "RUN") {
      await shell.run(rest.replace(" && npm cache clean --force", ""));
    } else if (name === "ENV") {
      for (const [, key, value] of rest.matchAll(/(\w+)=(\S+)/g)) {
        shell.environment[key] = value;
      }
    }
  }
  // The Compose file of the manual sets this.
  shell.environment.MILLRACE_ALLOW_INSECURE_LISTEN = "true";
  const user = process.getuid?.() === 0 ? ANY_USER : {};
  await shell.start(typed(only(instructions, "CMD")), isReady, user);
  await shell.run(typed(only(instructions, "HEALTHCHECK")), user);
  await shell.run(`${root}/bin/millrace topics list`, user);
}

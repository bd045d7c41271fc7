// Real reverse proxies, with all their files in one directory.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";

export type StopProxy = () => Promise<void>;

async function start(program: string, args: string[], directory: string): Promise<StopProxy> {
  const env = { PATH: process.env["PATH"], HOME: directory };
  const child = spawn(program, args, { env, stdio: ["ignore", "ignore", "pipe"] });
  let output = "";
  child.stderr.on("data", (text: Buffer) => {
    output += text.toString();
  });
  await once(child, "spawn");
  const ended = once(child, "close");
  return async () => {
    if (child.exitCode !== null) {
      throw new Error(`${program} has ended early: ${output}`);
    }
    child.kill("SIGTERM");
    await ended;
  };
}

/** @param servers the content of the block `http` */
export async function startNginx(directory: string, servers: string): Promise<StopProxy> {
  const file = join(directory, "nginx.conf");
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    .map((kind) => `${kind}_temp_path ${kind};`)
    .join("\n");
  const http = `http {\naccess_log off;\n${paths}\n${servers}\n}\n`;
  await writeFile(file, `daemon off;\npid nginx.pid;\nevents {}\n${http}`);
  return await start("nginx", ["-p", directory, "-c", file, "-e", "stderr"], directory);
}

/** It listens on loopback only, has no admin endpoint, and requests no certificates. */
export async function startCaddy(directory: string, sites: string): Promise<StopProxy> {
  const file = join(directory, "Caddyfile");
  const options = ["admin off", "auto_https off", "default_bind 127.0.0.1", "grace_period 1s"];
  await writeFile(file, `{\n${options.join("\n")}\n}\n${sites}`);
  return await start("caddy", ["run", "--config", file, "--adapter", "caddyfile"], directory);
}

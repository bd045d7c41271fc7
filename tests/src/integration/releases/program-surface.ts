// The public names that no type shows: commands and flags, environment variables, HTTP routes,
// configuration keys, metric names, exit codes and Kafka's API versions. Each is a path whose first
// step names its kind.

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { CommandContext } from "@millrace/cli";
import { silentLogger } from "@millrace/runtime";
import { Connection } from "../../harnesses/kafka-oracle/connection.js";
import { load } from "./checkout.js";

type Command = Awaited<ReturnType<typeof import("@millrace/cli").createProgram>>;

function commandPaths(command: Command, parent: readonly string[]): string[][] {
  return [command.name(), ...command.aliases()].flatMap((name) => {
    const path = [...parent, name];
    const flags = command.options.flatMap(({ long, short }) => [long ?? [], short ?? []].flat());
    return [
      path,
      ...flags.map((flag) => [...path, flag]),
      ...command.commands.flatMap((child) => commandPaths(child, path)),
    ];
  });
}

/** Returns the matches in the built code of these packages, outside comments. */
function matchesIn(root: string, folders: readonly string[], pattern: RegExp): string[] {
  const matches = new Set<string>();
  for (const folder of folders.map((each) => join(root, each))) {
    for (const name of readdirSync(join(folder, "dist"), { recursive: true, encoding: "utf8" })) {
      // The compiler leaves the output of a deleted source in place.
      if (name.endsWith(".js") && existsSync(join(folder, "src", name.replace(/js$/, "ts")))) {
        const code = readFileSync(join(folder, "dist", name), "utf8").replace(
          /^\s*(\/\/|\/?\*).*$/gm,
          "",
        );
        for (const [match] of code.matchAll(pattern)) {
          matches.add(match);
        }
      }
    }
  }
  return [...matches];
}

/** Returns each of Kafka's API keys that a broker announces, and below it each version. */
async function kafkaPaths(port: number): Promise<string[][]> {
  const connection = await Connection.open(port);
  // This is version 0 of ApiVersions, with a correlation id and an empty client id.
  const request = Uint8Array.of(0, 18, 0, 0, 0, 0, 0, 1, 0, 0);
  const response = Buffer.from((await connection.exchange([request])) ?? []);
  connection.close();
  const paths: string[][] = [];
  // The correlation id, an error code and a count come before the entries of key, minimum and maximum.
  for (let at = 10; at < response.length; at += 6) {
    const api = ["kafka-api", `${response.readInt16BE(at)}`];
    const newest = response.readInt16BE(at + 4);
    paths.push(api);
    for (let version = response.readInt16BE(at + 2); version <= newest; version++) {
      paths.push([...api, `v${version}`]);
    }
  }
  return paths;
}

/** Starts a broker, and returns those of the routes that it serves, and Kafka's APIs. */
async function servedPaths(root: string, routes: readonly string[]): Promise<string[][]> {
  const { startServer } = await load(root, "apps/broker");
  const dataDirectory = mkdtempSync(join(tmpdir(), "millrace-routes-"));
  const server = await startServer({ port: 0, dataDirectory, logger: silentLogger });
  try {
    const served = await kafkaPaths(server.port);
    for (const path of routes) {
      const response = await fetch(`http://127.0.0.1:${server.port}${path}`);
      await response.body?.cancel();
      if (response.status !== 404) {
        served.push(["route", path]);
      }
    }
    return served;
  } finally {
    await server.stop();
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

/** @param root a built checkout */
export async function programPaths(root: string): Promise<string[][]> {
  const { createProgram, exitCodes } = await load(root, "packages/cli");
  const { serverExitCodes, serverOptions } = await load(root, "apps/broker");
  const { brokerConfigKeys, topicDefaultKeys } = await load(root, "packages/broker");
  const { topicConfigKeys } = await load(root, "packages/storage");
  const context = { terminal: {}, env: {}, defaults: {} } as CommandContext;
  const server = ["packages/broker", "apps/broker"];
  const names = {
    "server-flag": serverOptions.flatMap(({ flag }) => flag.match(/(?<!\S)--?[\w-]+/g) ?? []),
    environment: [
      ...serverOptions.map(({ environment }) => environment),
      ...matchesIn(
        root,
        [...server, "packages/cli", "packages/runtime"],
        /\bMILLRACE_[A-Z_]*[A-Z]\b/g,
      ),
    ],
    "exit-code": Object.entries(exitCodes).map((entry) => entry.join("=")),
    "server-exit-code": Object.entries(serverExitCodes).map((entry) => entry.join("=")),
    "broker-key": Object.keys({ ...brokerConfigKeys, ...topicDefaultKeys }),
    "topic-key": Object.keys(topicConfigKeys),
    metric: matchesIn(root, server, /\b(millrace|process|nodejs)_[a-z_]*[a-z]\b/g),
  };
  return [
    ...commandPaths(await createProgram(context), ["command"]),
    ...(await servedPaths(root, matchesIn(root, server, /(?<=")\/[a-z/.-]*(?=")/g))),
    ...Object.entries(names).flatMap(([kind, all]) =>
      [...new Set(all)].map((name) => [kind, name]),
    ),
  ];
}

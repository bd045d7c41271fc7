// Installs Kafka's clients by name from their registries, each into a cached folder of its own.

import { execFile } from "node:child_process";
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

/** A program and its first arguments. */
export type Command = readonly [string, ...string[]];

const cache = fileURLToPath(
  new URL("../../../../node_modules/.cache/kafka-clients/", import.meta.url),
);
export const programs = fileURLToPath(
  new URL("../../../src/harnesses/kafka-matrix/programs/", import.meta.url),
);
const jvm = ["-Xmx256M", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/** Resolves with the standard output. @throws Error with the output, or that the program is missing */
export async function run(
  [program, ...parameters]: Command,
  options: { readonly cwd?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Promise<string> {
  try {
    const limits = { timeout: 600_000, killSignal: "SIGKILL", maxBuffer: 2 ** 26 } as const;
    return (await promisify(execFile)(program, parameters, { ...options, ...limits })).stdout;
  } catch (error) {
    const { code, message, stdout = "" } = error as Error & { code?: string; stdout?: string };
    throw new Error(code === "ENOENT" ? `${program} is not installed` : `${message}\n${stdout}`);
  }
}

/** Returns the folder for these packages. `fill` runs unless an earlier run has finished it. */
async function cached(
  packages: readonly string[],
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const folder = join(cache, packages.join("+").replace(/[^\w.+-]/g, "_"));
  if (!existsSync(join(folder, "complete"))) {
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { recursive: true });
    await fill(folder);
    writeFileSync(join(folder, "complete"), "");
  }
  return folder;
}

/** Returns `java` with the class path of `GROUP:ARTIFACT:VERSION` coordinates. */
export async function java(...artifacts: readonly string[]): Promise<Command> {
  const folder = await cached(artifacts, (cwd) => {
    const dependencies = artifacts.map((coordinates) => {
      const [group, artifact, version] = coordinates.split(":");
      return `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;
    });
    writeFileSync(
      join(cwd, "pom.xml"),
      `<project><modelVersion>4.0.0</modelVersion><groupId>local</groupId><artifactId>jars</artifactId>
<version>1</version><dependencies>${dependencies.join("")}</dependencies></project>`,
    );
    return run(["mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=lib"], {
      cwd,
    });
  });
  return ["java", ...jvm, "-cp", join(folder, "lib", "*")];
}

export async function javaClient(version: string): Promise<Command> {
  return [
    ...(await java(`org.apache.kafka:kafka-clients:${version}`)),
    join(programs, "Client.java"),
  ];
}

export async function python(
  program: string,
  requirements: readonly string[],
  interpreter = "python3",
): Promise<Command> {
  const folder = await cached([interpreter, ...requirements], (target) =>
    run([interpreter, "-m", "pip", "install", "--quiet", "--target", target, ...requirements]),
  );
  return ["env", `PYTHONPATH=${folder}`, interpreter, join(programs, program)];
}

export async function go(program: string, module: string): Promise<Command> {
  const copy = (folder: string): void =>
    copyFileSync(join(programs, program, "main.go"), join(folder, "main.go"));
  const cwd = await cached([program, module], async (folder) => {
    copy(folder);
    await run(["go", "mod", "init", "client"], { cwd: folder });
    await run(["go", "get", module], { cwd: folder });
    await run(["go", "mod", "tidy"], { cwd: folder });
  });
  copy(cwd);
  await run(["go", "build", "-buildvcs=false", "-o", "client"], { cwd });
  return [join(cwd, "client")];
}

export async function npm(program: string, ...packages: readonly string[]): Promise<Command> {
  const folder = await cached(packages, (cwd) => {
    writeFileSync(join(cwd, "package.json"), "{}");
    return run(["npm", "install", "--no-audit", "--no-fund", "--prefix", cwd, ...packages], {
      cwd,
    });
  });
  const copy = join(folder, basename(program));
  copyFileSync(join(programs, program), copy);
  return [process.execPath, copy];
}

// What the peers need that npm does not bring: looked for, fetched where that is possible into a folder that git
// ignores, and named with the command that installs it where it is not. Every step is bounded in time.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { cacheDirectory, findProgram, here } from "./places.js";

export const KAFKA_VERSION = "4.4.0";
/** Kafka logs through SLF4J 1.7; the binding is not among its dependencies. */
const LOG4J_VERSION = "2.26.1";
const NATS_SERVER_VERSION = "v2.15.4";
/** It must fit the release of Confluent's client in package.json. */
const LIBRDKAFKA_VERSION = "2.14";
/** The NATS server may have to be compiled. */
const FETCH_TIMEOUT_MS = 900_000;

/** Something is missing that the harness cannot fetch. The message says what to do. */
export class MissingPrerequisite extends Error {
  override name = "MissingPrerequisite";
}

type Say = (message: string) => void;

function run(
  [program, ...parameters]: readonly [string, ...string[]],
  options: { cwd?: string; env?: Record<string, string> } = {},
): { ok: boolean; output: string } {
  const result = spawnSync(program, parameters, {
    encoding: "utf8",
    timeout: FETCH_TIMEOUT_MS,
    maxBuffer: 64 * 1024 * 1024,
    cwd: options.cwd,
    env: { ...process.env, NO_UPDATE_NOTIFIER: "1", ...options.env },
  });
  const words = result.error === undefined ? "" : `${result.error.message}\n`;
  return {
    ok: result.status === 0,
    output: `${words}${result.stdout ?? ""}${result.stderr ?? ""}`,
  };
}

function lastLines(output: string, count = 6): string {
  return output.trimEnd().split("\n").slice(-count).join("\n");
}

const kafkaDirectory = join(cacheDirectory, `kafka-${KAFKA_VERSION}`);

/** Jars, and the compiled programs of bench/peers/java. */
export function kafkaClassPath(): string {
  return [join(kafkaDirectory, "classes"), join(kafkaDirectory, "lib", "*")].join(":");
}

const dependency = (group: string, artifact: string, version: string): string =>
  `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`;

/** Fetches artifacts of Apache Kafka unless they are there. Returns the folder with the jars. */
function fetchJars(directory: string, artifacts: readonly string[], say: Say): string {
  const lib = join(directory, "lib");
  if (existsSync(lib) && readdirSync(lib).includes(`${artifacts[0]}-${KAFKA_VERSION}.jar`)) {
    return lib;
  }
  if (findProgram("mvn") === undefined) {
    throw new MissingPrerequisite("Maven 3.10 is needed to fetch Kafka's jars");
  }
  say(`fetching ${artifacts.join(", ")} ${KAFKA_VERSION} from Maven Central`);
  mkdirSync(directory, { recursive: true });
  writeFileSync(
    join(directory, "pom.xml"),
    `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>local</groupId><artifactId>kafka-peer</artifactId><version>1</version><dependencies>
${artifacts.map((artifact) => dependency("org.apache.kafka", artifact, KAFKA_VERSION)).join("\n")}
${dependency("org.apache.logging.log4j", "log4j-slf4j-impl", LOG4J_VERSION)}
</dependencies></project>
`,
  );
  const fetched = run(
    ["mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=lib"],
    {
      cwd: directory,
    },
  );
  if (!fetched.ok) {
    rmSync(lib, { recursive: true, force: true });
    throw new MissingPrerequisite(
      `Kafka's jars could not be fetched:\n${lastLines(fetched.output)}`,
    );
  }
  return lib;
}

/** Fetches MirrorMaker 2 apart from the brokers' jars, and returns its class path. */
export function fetchMirrorMaker(say: Say): string {
  const directory = join(cacheDirectory, `mirror-maker-${KAFKA_VERSION}`);
  return join(fetchJars(directory, ["connect-mirror"], say), "*");
}

export function fetchKafka(say: Say): void {
  for (const program of ["java", "javac"]) {
    if (findProgram(program) === undefined) {
      throw new MissingPrerequisite(`${program} is needed: install a JDK of Java 25`);
    }
  }
  const lib = fetchJars(kafkaDirectory, ["kafka-streams", "kafka_2.13", "kafka-tools"], say);
  const compiled = run([
    "javac",
    "-d",
    join(kafkaDirectory, "classes"),
    "-cp",
    join(lib, "*"),
    join(here, "java", "Load.java"),
    join(here, "java", "Service.java"),
    join(here, "java", "WindowedCount.java"),
  ]);
  if (!compiled.ok) {
    throw new Error(`the Java programs do not compile:\n${lastLines(compiled.output)}`);
  }
}

export function fetchNats(say: Say): void {
  if (findProgram("nats-server") !== undefined) {
    return;
  }
  if (findProgram("go") === undefined) {
    throw new MissingPrerequisite(
      "nats-server is needed: apt-get install nats-server, or Go 1.27 to build it",
    );
  }
  say(`building nats-server ${NATS_SERVER_VERSION} (one to two minutes)`);
  const module = `github.com/nats-io/nats-server/v2@${NATS_SERVER_VERSION}`;
  const built = run(["go", "install", module], {
    env: { GOBIN: join(cacheDirectory, "go", "bin") },
  });
  if (!built.ok) {
    throw new MissingPrerequisite(
      `nats-server could not be built (apt-get install nats-server would do too):\n${lastLines(built.output)}`,
    );
  }
}

/** Returns the folder with librdkafka's headers and libraries. */
function fetchLibrdkafka(say: Say): string {
  const prefix = join(cacheDirectory, `librdkafka-${LIBRDKAFKA_VERSION}`);
  if (!existsSync(join(prefix, "include", "librdkafka"))) {
    say(`fetching librdkafka ${LIBRDKAFKA_VERSION} from conda-forge`);
    const wanted = `librdkafka=${LIBRDKAFKA_VERSION}`;
    const fetched = run(["micromamba", "create", "-y", "-p", prefix, "-c", "conda-forge", wanted]);
    if (!fetched.ok) {
      throw new MissingPrerequisite(
        `micromamba is needed to fetch librdkafka:\n${lastLines(fetched.output)}`,
      );
    }
  }
  return prefix;
}

/** Compiles the addon of Confluent's client for this Node.js. */
export function buildConfluent(say: Say): void {
  const prefix = fetchLibrdkafka(say);
  const cwd = join(here, "node_modules", "@confluentinc", "kafka-javascript");
  const addon = "confluent-kafka-javascript.node";
  // The client also looks here, so each release of Node.js keeps its own build.
  const folder = join(cwd, "compiled", process.versions.node, process.platform, process.arch);
  if (existsSync(join(folder, addon))) {
    return;
  }
  say("building Confluent's client (a minute or two)");
  const env = {
    BUILD_LIBRDKAFKA: "0",
    CXXFLAGS: `-I${join(prefix, "include", "librdkafka")}`,
    LDFLAGS: `-L${join(prefix, "lib")} -Wl,-rpath,${join(prefix, "lib")}`,
    npm_config_nodedir: dirname(dirname(process.execPath)),
  };
  const built = run(["npm", "exec", "-c", "node-gyp rebuild"], {
    cwd,
    env,
  });
  if (!built.ok) {
    throw new MissingPrerequisite(
      `Confluent's client could not be built (apt-get install g++ make python3):\n${lastLines(built.output, 40)}`,
    );
  }
  mkdirSync(folder, { recursive: true });
  renameSync(join(cwd, "build", "Release", addon), join(folder, addon));
  rmSync(join(cwd, "build"), { recursive: true });
}

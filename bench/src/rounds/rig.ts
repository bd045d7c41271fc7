// Three brokers, a producer and a consumer from one built checkout. Each is a process of its own with
// a probe in it. The rig sends rounds through them, one at a time.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { ClusterProcesses } from "@millrace/tests/cluster-processes";
import { until } from "@millrace/tests/until";
import type * as Sdk from "millrace";
import { sdkUrlOf } from "../sdk-url.js";
import {
  type ClientTask,
  COMMANDS,
  type Command,
  type ProbeSettings,
  SETTINGS_VARIABLE,
  WORKLOADS,
  type Workload,
} from "./commands.js";

const TOPIC = "rounds";
const BROKERS = 3;
const PARTITIONS = 48;
/** A busy machine must not move the leaders in the middle of a measurement. */
const BROKER_FLAGS = ["--log-level=error", "--set", "broker.session.timeout.ms=120000"];

export type Role = "producer" | "leader" | "followers" | "consumer";

/** The driver's end of the connection to a probe. */
class Probe {
  readonly #socket: Socket;

  constructor(socket: Socket) {
    this.#socket = socket;
    // `read` reports the end of the connection.
    socket.on("error", () => {});
  }

  ask(command: Command): Promise<number> {
    this.#socket.write(Uint8Array.of(COMMANDS.indexOf(command)));
    return this.read();
  }

  read(): Promise<number> {
    return new Promise((resolve, reject) => {
      const fail = (): void => reject(new Error("a measured process has ended"));
      if (this.#socket.destroyed) {
        fail();
      }
      this.#socket.once("close", fail).once("data", (bytes: Buffer) => {
        this.#socket.off("close", fail);
        resolve(bytes.readDoubleLE());
      });
    });
  }
}

export interface MeasuredProcess {
  readonly role: Role;
  readonly pid: number;
  readonly probe: Probe;
}

export interface RigOptions {
  readonly checkout: string;
  /** Whether V8's optimizing compilers run in the measured processes. */
  readonly isOptimized: boolean;
}

export class Rig {
  readonly directory = mkdtempSync(join(tmpdir(), "millrace-rounds-"));
  readonly processes: MeasuredProcess[] = [];
  readonly #probes = new Map<number, Probe>();
  readonly #server = createServer({ noDelay: true }, (socket) => {
    const probe = new Probe(socket);
    // A probe begins with its process id.
    void probe.read().then((pid) => this.#probes.set(pid, probe));
  });
  readonly #clients: ChildProcess[] = [];
  readonly #options: RigOptions;
  #cluster: ClusterProcesses | undefined;

  private constructor(options: RigOptions) {
    this.#options = options;
  }

  /** Starts a rig, and runs `body` with it. Then it ends the processes, and removes their data. */
  static async use<T>(options: RigOptions, body: (rig: Rig) => Promise<T>): Promise<T> {
    const rig = new Rig(options);
    try {
      await rig.#start();
      return await body(rig);
    } finally {
      await rig.#stop();
    }
  }

  async #start(): Promise<void> {
    const { checkout, isOptimized } = this.#options;
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const { port } = this.#server.address() as AddressInfo;
    const { directory } = this;
    const settings: ProbeSettings = { port, isOptimized, directory };
    const environment = { [SETTINGS_VARIABLE]: JSON.stringify(settings) };
    const cluster = await ClusterProcesses.start({
      brokers: BROKERS,
      directory,
      arguments: BROKER_FLAGS,
      cli: join(checkout, "packages/cli/dist/main.cjs"),
      environment: {
        ...environment,
        NODE_OPTIONS: `--import=${import.meta.resolve("./probe.js")}`,
      },
    });
    this.#cluster = cluster;
    const sdk = sdkUrlOf(checkout);
    const { url } = cluster.broker(0);
    const { leader, partitions } = await createTopic(sdk, url);
    const startClient = (role: ClientTask["role"]): number => {
      const task: ClientTask = { role, sdk, url, topic: TOPIC, partitions };
      const program = fileURLToPath(new URL("client.js", import.meta.url));
      const child = spawn(process.execPath, [program, JSON.stringify(task)], {
        stdio: ["ignore", "inherit", "inherit"],
        env: { ...process.env, ...environment },
      });
      this.#clients.push(child);
      return child.pid ?? -1;
    };
    const [producer, consumer] = [startClient("producer"), startClient("consumer")];
    await this.#add("producer", producer);
    const leaderIndex = cluster.indexOf(leader);
    for (let step = 0; step < BROKERS; step++) {
      const { pid } = cluster.broker((leaderIndex + step) % BROKERS);
      await this.#add(step === 0 ? "leader" : "followers", pid);
    }
    await this.#add("consumer", consumer);
  }

  async #add(role: Role, pid: number): Promise<void> {
    await until(`the probe of the ${role}`, () => this.#probes.has(pid));
    this.processes.push({ role, pid, probe: this.#probes.get(pid) as Probe });
  }

  /** Resolves when the round's records are acknowledged, and the consumer has them. */
  async round(workload: Workload): Promise<void> {
    const clients = this.processes.filter(({ role }) => role === "producer" || role === "consumer");
    await Promise.all(clients.map(({ probe }) => probe.ask(workload)));
  }

  /** Runs rounds until the code is compiled, which is soon without an optimizing compiler. */
  async warmUp(workload: Workload): Promise<void> {
    const rounds = WORKLOADS[workload].warmUpRounds / (this.#options.isOptimized ? 1 : 50);
    for (let round = 0; round < rounds; round++) {
      await this.round(workload);
    }
  }

  /** Sends a command to every process, and returns the responses in the order of `processes`. */
  askAll(command: Command): Promise<number[]> {
    return Promise.all(this.processes.map(({ probe }) => probe.ask(command)));
  }

  async #stop(): Promise<void> {
    for (const client of this.#clients) {
      client.kill("SIGKILL");
    }
    await this.#cluster?.killAll();
    this.#server.close();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Creates the topic. Returns the leader of its first partition, and all partitions that it leads. */
async function createTopic(
  sdk: string,
  url: string,
): Promise<{ leader: number; partitions: number[] }> {
  const { Millrace } = (await import(sdk)) as typeof Sdk;
  const client = new Millrace(url);
  try {
    const admin = client.admin();
    // A broker that is still joining would get replicas, but lead none of them.
    await until("three running brokers", async () => {
      const { brokers } = await admin.describeCluster();
      return brokers.filter(({ state }) => state === "running").length === BROKERS;
    });
    await admin.createTopic(TOPIC, { partitions: PARTITIONS, replicationFactor: BROKERS });
    const { partitions } = await admin.describeTopic(TOPIC);
    const leader = partitions[0]?.leaderId ?? -1;
    const led = partitions.filter((partition) => partition.leaderId === leader);
    return { leader, partitions: led.map(({ partition }) => partition) };
  } finally {
    await client.close();
  }
}

// The brokers of a checkout on simulated machines. Every simulation starts at the same date and has
// the same host names, so stored data neither expires nor refers to a port that is taken.

import type { ClusterClient } from "@millrace/client-core";
import type { FileSystem, Logger, ServerRuntime } from "@millrace/runtime";
import type { Node } from "@millrace/server";
import type { SimNode, Simulation } from "@millrace/simulation";
import type { Millrace } from "millrace";
import { load } from "./checkout.js";

export const DATA_DIRECTORY = "/data";
export const ADMIN = { username: "admin", password: "sample-password" } as const;

/** A data directory: the content of each file in Base64, or null for a directory. */
export type Files = Record<string, string | null>;

const BROKER_CONFIG = {
  "log.reserve.bytes": "0",
  "log.cleaner.backoff.ms": "2000",
  "log.cleaner.dedupe.buffer.size": "65536",
  "metadata.log.max.record.bytes.between.snapshots": "2000",
};

async function readFiles(fileSystem: FileSystem, directory: string): Promise<Files> {
  const files: Files = { [directory]: null };
  for (const { kind, name } of await fileSystem.readDirectory(directory)) {
    const path = `${directory}/${name}`;
    if (kind === "directory") {
      Object.assign(files, await readFiles(fileSystem, path));
    } else {
      files[path] = Buffer.from(await fileSystem.readFile(path)).toString("base64");
    }
  }
  return files;
}

async function writeFiles(fileSystem: FileSystem, files: Files): Promise<void> {
  for (const [path, content] of Object.entries(files)) {
    if (content === null) {
      await fileSystem.createDirectory(path);
    } else {
      const file = await fileSystem.open(path, "createNew");
      await file.write([Buffer.from(content, "base64")], 0);
      await file.close();
    }
  }
}

/** The packages that a sample needs. A simulation cannot wait for an import. */
export async function loadCode(root: string) {
  return {
    server: await load(root, "apps/broker"),
    sdk: await load(root, "apps/sdk"),
    broker: await load(root, "packages/broker"),
    core: await load(root, "packages/client-core"),
    protocol: await load(root, "packages/protocol"),
    streams: await load(root, "packages/streams"),
    simulation: await load(root, "packages/simulation"),
  };
}

export type Code = Awaited<ReturnType<typeof loadCode>>;

export class SampleCluster {
  readonly code: Code;
  readonly simulation: Simulation;
  readonly machines: readonly SimNode[];
  readonly urls: readonly string[];
  readonly clientRuntime: ServerRuntime;
  /** The messages that the brokers have logged as warnings or errors. */
  readonly complaints: string[] = [];
  readonly #config: Readonly<Record<string, string>>;
  #nodes: Node[] = [];

  constructor(code: Code, size: number, config: Readonly<Record<string, string>> = {}) {
    const names = ["one", "two", "three"].slice(0, size);
    this.code = code;
    this.#config = { ...BROKER_CONFIG, ...config };
    this.simulation = new code.simulation.Simulation({ seed: 1 });
    this.machines = names.map((name) => this.simulation.node(name));
    this.urls = names.map((name) => `ws://${name}:9092`);
    this.clientRuntime = this.simulation.node("client").runtime();
  }

  async start(): Promise<void> {
    this.#nodes = await Promise.all(this.machines.map((machine) => this.#startOn(machine)));
  }

  /** Returns the function that starts the broker again. */
  killBroker(nodeId: number): () => Promise<void> {
    const index = this.#nodes.findIndex((node) => node.nodeId === nodeId);
    const machine = this.machines[index] as SimNode;
    machine.crash();
    return async () => {
      this.#nodes[index] = await this.#startOn(machine);
    };
  }

  client(auth?: typeof ADMIN | { readonly token: string }): Millrace {
    return new this.code.sdk.Millrace({
      runtime: this.clientRuntime,
      bootstrap: this.urls,
      ...(auth && { auth }),
    });
  }

  /** Returns a client for requests that the SDK does not offer. */
  protocolClient(auth?: typeof ADMIN): ClusterClient {
    return new this.code.core.ClusterClient({
      runtime: this.clientRuntime,
      bootstrap: this.urls,
      ...(auth && { auth }),
    });
  }

  async stop(): Promise<void> {
    for (const node of this.#nodes.reverse()) {
      await node.stop();
    }
  }

  /** Ends all processes and returns each machine's data directory. */
  takeFiles(): Promise<Files[]> {
    for (const machine of this.machines) {
      machine.crash();
    }
    return Promise.all(
      this.machines.map((machine) => readFiles(machine.runtime().fileSystem, DATA_DIRECTORY)),
    );
  }

  async putFiles(directories: readonly Files[]): Promise<void> {
    for (const [index, machine] of this.machines.entries()) {
      await writeFiles(machine.runtime().fileSystem, directories[index] ?? {});
      machine.crash();
    }
  }

  #startOn(machine: SimNode): Promise<Node> {
    const cluster = { clusterSecret: "the-secret-of-the-sample", join: this.urls };
    return this.code.server.startNode({
      runtime: machine.runtime({ logger: this.#logger() }),
      config: {
        host: machine.name,
        port: 9092,
        dataDirectory: DATA_DIRECTORY,
        ...(this.urls.length === 1 ? { nodeId: 0 } : cluster),
        broker: this.code.broker.parseBrokerConfig(this.#config),
        // With one sync at a time, writes to several logs go through the commit journal.
        storage: { syncsAtOnceMax: 1, journalBytes: 1024 * 1024 },
        softwareVersion: "sample",
      },
    });
  }

  #logger(): Logger {
    const ignore = (): void => {};
    const keep = (_fields: unknown, message: string): void => void this.complaints.push(message);
    const logger: Logger = {
      trace: ignore,
      debug: ignore,
      fatal: keep,
      info: ignore,
      warn: keep,
      error: keep,
      child: () => logger,
    };
    return logger;
  }
}

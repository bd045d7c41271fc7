// A cluster of brokers as processes on this machine: all run the same command, and the first of them founds it.

import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { BrokerProcess, type BrokerProcessOptions } from "./broker-process.js";
import { freePorts } from "./ports.js";

/** Where a broker runs, if not beside its caller on 127.0.0.1. */
export interface BrokerHost {
  readonly address: string;
  /** As in `BrokerProcessOptions`. */
  readonly through: readonly string[];
  /** Of the next process there. */
  environment?(): Readonly<Record<string, string>>;
}

export interface ClusterProcessesOptions {
  readonly brokers: number;
  /** Further brokers, which `start` can add later. They are not in `urls`. Default 0. */
  readonly spares?: number;
  /** Starts a single broker without `--join` and without a secret. */
  readonly isStandalone?: boolean;
  /** Each broker gets a directory in it. */
  readonly directory: string;
  readonly arguments?: readonly string[];
  /** Whether `urls` have the scheme `wss:`. The arguments must name a certificate. */
  readonly usesTls?: boolean;
  /** Of their first start. */
  readonly environment?: Readonly<Record<string, string>>;
  /** The CLI of their first start, as in `BrokerProcessOptions`. */
  readonly cli?: string;
  /** One for each broker. */
  readonly places?: readonly BrokerHost[];
  /** Each broker's log goes on in a file there. */
  readonly logDirectory?: string;
  /** As in `BrokerProcessOptions`. */
  readonly startTimeoutMs?: number;
  readonly signal?: AbortSignal;
}

export class ClusterProcesses {
  readonly urls: readonly string[];
  /** Whether brokers that start from now on name the others by `wss:`. */
  isEncrypted = false;
  readonly #options: ClusterProcessesOptions;
  readonly #ports: readonly number[];
  readonly #brokers: BrokerProcess[] = [];
  readonly #secret = randomBytes(32).toString("base64");

  private constructor(options: ClusterProcessesOptions, ports: readonly number[]) {
    this.#options = options;
    this.#ports = ports;
    const scheme = options.usesTls === true ? "wss" : "ws";
    this.urls = ports
      .slice(0, options.brokers)
      .map(
        (port, index) => `${scheme}://${options.places?.[index]?.address ?? "127.0.0.1"}:${port}`,
      );
  }

  static async start(options: ClusterProcessesOptions): Promise<ClusterProcesses> {
    const ports = await freePorts(options.brokers + (options.spares ?? 0));
    const cluster = new ClusterProcesses(options, ports);
    const indexes = Array.from({ length: options.brokers }, (_, index) => index);
    try {
      await Promise.all(
        indexes.map((index) => cluster.start(index, options.environment, options.cli)),
      );
    } catch (error) {
      await cluster.killAll();
      throw error;
    }
    return cluster;
  }

  /** Starts a broker, or starts it again over its directory. */
  async start(
    index: number,
    environment: Readonly<Record<string, string>> = {},
    cli?: string,
  ): Promise<void> {
    const options = this.processOptions(index, environment);
    this.#brokers[index] = await BrokerProcess.start(
      cli === undefined ? options : { ...options, cli },
    );
  }

  /** Ends a broker with the signal, and starts it again from this checkout. */
  async restart(index: number, signal: "SIGKILL" | "SIGTERM"): Promise<void> {
    await this.broker(index).kill(signal);
    await this.start(index);
  }

  /** Starts a broker with further arguments, which override its usual ones. */
  async startWith(index: number, flags: readonly string[]): Promise<void> {
    const options = this.processOptions(index);
    this.#brokers[index] = await BrokerProcess.start({
      ...options,
      arguments: [...(options.arguments ?? []), ...flags],
    });
  }

  /** What starts a broker. */
  processOptions(
    index: number,
    environment: Readonly<Record<string, string>> = {},
  ): BrokerProcessOptions {
    const { directory, isStandalone, logDirectory, places, signal, startTimeoutMs } = this.#options;
    const name = `broker-${index + 1}`;
    const place = places?.[index];
    const urls = this.isEncrypted ? this.urls.map((url) => url.replace("ws:", "wss:")) : this.urls;
    const elsewhere =
      place === undefined ? [] : ["--host", place.address, "--allow-insecure-listen"];
    return {
      dataDirectory: join(directory, name),
      port: this.#ports[index] ?? 0,
      arguments: [
        ...(isStandalone ? [] : ["--join", urls.join(",")]),
        ...elsewhere,
        ...(this.#options.arguments ?? []),
      ],
      environment: {
        ...environment,
        ...place?.environment?.(),
        ...(isStandalone ? {} : { MILLRACE_CLUSTER_SECRET: this.#secret }),
      },
      ...(place === undefined ? {} : { through: place.through }),
      ...(logDirectory === undefined ? {} : { logFile: join(logDirectory, `${name}.log`) }),
      ...(startTimeoutMs === undefined ? {} : { startTimeoutMs }),
      ...(signal === undefined ? {} : { signal }),
    };
  }

  /** By node id. */
  indexOf(nodeId: number): number {
    return this.#brokers.findIndex(({ listening }) => listening["nodeId"] === nodeId);
  }

  broker(index: number): BrokerProcess {
    const broker = this.#brokers[index];
    if (broker === undefined) {
      throw new RangeError(`there is no broker ${index}`);
    }
    return broker;
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#brokers.map((broker) => broker.kill()));
  }
}

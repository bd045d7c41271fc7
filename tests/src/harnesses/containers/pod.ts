// One pod, run as a kubelet runs it: with its own address and resolver, its probes, its preStop hook
// and its grace period. A kubelet would restart a container that ends or fails its liveness probe.
// Here that is a failure of the rehearsal, unless the broker has met a pod with the previous secret.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { get as getPlain } from "node:http";
import { get as getSecure } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import type { BrokerHost } from "../../support/process/cluster-processes.js";
import { inProject, type Probe, type StatefulSetSpec } from "./chart.js";

const execute = promisify(execFile);
const LOG_CHARACTERS_MAX = 4_000;
const SECRET_REFUSAL = "the other side has another secret";

export interface PodOptions {
  readonly name: string;
  readonly spec: StatefulSetSpec["template"]["spec"];
  readonly place: BrokerHost;
  readonly environment: Readonly<Record<string, string>>;
  /** The file that the pod sees as /etc/resolv.conf. */
  readonly resolverFile: string;
  /** Whether a pod with a different cluster secret still exists. */
  readonly hasPeerWithOtherSecret: () => boolean;
  /** Takes the pod's address off the network. */
  readonly unplug: () => void;
}

export class Pod {
  isReady = false;
  /** Why a kubelet would have restarted it. */
  failure: string | undefined;
  readonly #options: PodOptions;
  #child: ChildProcess;
  #exited: Promise<void> | undefined;
  #isDeleted = false;
  #isLost = false;
  #log = "";

  constructor(options: PodOptions) {
    this.#options = options;
    this.#child = this.#startBroker();
    const [{ livenessProbe, readinessProbe }] = options.spec.containers;
    void this.#watch(readinessProbe, (isGood) => {
      this.isReady = isGood;
    });
    void this.#watch(livenessProbe, (isGood) => {
      if (!isGood) {
        this.#fail("failed its liveness probe");
      }
    });
  }

  get address(): string {
    return this.#options.place.address;
  }

  /** Runs the command `millrace` as `kubectl exec` does, and returns its output. */
  async exec(parameters: readonly string[], login: Record<string, string>): Promise<string> {
    const [program = "", ...rest] = this.#inside(inProject("packages/cli/dist/main.cjs"));
    const env = { ...this.#options.environment, ...login };
    return (await execute(program, [...rest, ...parameters], { env, timeout: 180_000 })).stdout;
  }

  /** Whether its broker runs, and has got no signal. */
  get isRunning(): boolean {
    return !this.#child.killed && this.#child.exitCode === null;
  }

  /** The pod's machine dies. Its address stays in the services until the pod is deleted. */
  loseMachine(): void {
    this.#isDeleted = true;
    this.#isLost = true;
    this.isReady = false;
    this.#options.unplug();
    this.#child.kill("SIGKILL");
  }

  /**
   * Follows the kubelet's `killContainer`: the hook runs first, within the grace period.
   * @param skipsHook stands for the manual's `kill 1`
   */
  async delete(skipsHook: boolean): Promise<void> {
    if (this.#isLost) {
      return;
    }
    const { name, spec, unplug } = this.#options;
    this.#isDeleted = true;
    this.isReady = false;
    const graceMs = spec.terminationGracePeriodSeconds * 1_000;
    const timer = setTimeout(() => this.#child.kill("SIGKILL"), graceMs);
    if (!skipsHook) {
      await this.#runPreStop();
    }
    this.#child.kill("SIGTERM");
    await this.#exited;
    clearTimeout(timer);
    unplug();
    if (this.#child.exitCode !== 0) {
      throw new Error(`${name} did not stop in order:\n${this.#log}`);
    }
  }

  #startBroker(): ChildProcess {
    const { environment, hasPeerWithOtherSecret, name } = this.#options;
    const mayBeRefused = hasPeerWithOtherSecret();
    const [program = "", ...parameters] = this.#inside(inProject("apps/broker/dist/main.cjs"));
    const child = spawn(program, parameters, {
      env: environment,
      stdio: ["ignore", "ignore", "pipe"],
    });
    this.#log = "";
    child.stderr.on("data", (data) => {
      this.#log = `${this.#log}${data}`.slice(-LOG_CHARACTERS_MAX);
    });
    this.#exited = once(child, "close").then(([code]) => {
      const lastLine = this.#log.trimEnd().split("\n").at(-1) ?? "";
      if (mayBeRefused && !this.#isDeleted && lastLine.includes(SECRET_REFUSAL)) {
        console.log(`      ${name} met a pod with the previous secret, and restarts`);
        this.#child = this.#startBroker();
      } else {
        this.#fail(`ended with ${code}`);
      }
    });
    return child;
  }

  async #runPreStop(): Promise<void> {
    const { environment, spec } = this.#options;
    const command = spec.containers[0].lifecycle?.preStop.exec.command;
    if (command !== undefined) {
      // The last argument is the output of process 1, which is not the broker here.
      const [program = "", ...rest] = this.#inside(...command.slice(1, -1), "/dev/null");
      await execute(program, rest, { env: environment });
    }
  }

  #inside(...parameters: readonly string[]): string[] {
    const { place, resolverFile } = this.#options;
    const withResolver = ["sh", "-c", 'mount --bind "$0" /etc/resolv.conf && exec "$@"'];
    const through = [...(place.through ?? []), "unshare", "--mount"];
    return [...through, ...withResolver, resolverFile, process.execPath, ...parameters];
  }

  #fail(reason: string): void {
    if (!this.#isDeleted) {
      this.failure ??= `${this.#options.name} ${reason}:\n${this.#log}`;
    }
  }

  /** Reports each success, and each failure from the probe's threshold on. */
  async #watch(probe: Probe, report: (isGood: boolean) => void): Promise<void> {
    let failures = 0;
    await sleep((probe.initialDelaySeconds ?? 0) * 1_000);
    for (;;) {
      const isGood = await this.#passes(probe);
      if (this.#isDeleted) {
        return;
      }
      failures = isGood ? 0 : failures + 1;
      if (isGood || failures >= (probe.failureThreshold ?? 3)) {
        report(isGood);
      }
      await sleep(probe.periodSeconds * 1_000);
    }
  }

  #passes({ httpGet: { path, scheme }, timeoutSeconds = 1 }: Probe): Promise<boolean> {
    const get = scheme === "HTTPS" ? getSecure : getPlain;
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000);
    // A kubelet does not verify the certificate.
    const connection = { host: this.address, port: 9092, agent: false, rejectUnauthorized: false };
    return new Promise((resolve) => {
      get({ ...connection, path, signal }, (response) => {
        resolve(response.resume().statusCode === 200);
      }).on("error", () => resolve(false));
    });
  }
}

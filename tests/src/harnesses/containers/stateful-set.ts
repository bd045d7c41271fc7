// A StatefulSet with its volumes, its services and the cluster's DNS. Each new pod gets a new
// address. The calling process is a program in another Kubernetes namespace.
//
// The rules are those of Kubernetes' source: `updateStatefulSet` under the policy Parallel, and
// `podToEndpoint` for services. Where its releases differ, the least careful one applies.

import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { BrokerHost } from "../../support/process/cluster-processes.js";
import { addressOf, MachineNetwork } from "../rig/network.js";
import { environmentOf, type Manifest, NAMESPACE, type StatefulSetSpec } from "./chart.js";
import { cached, serveNames } from "./dns.js";
import { Pod } from "./pod.js";

/** Enough for all pods that the steps of one rehearsal create. */
const ADDRESSES = 24;
const WAIT_MS_MAX = 180_000;
const DOMAIN = `${NAMESPACE}.svc.cluster.local`;
export const SERVICE_HOST = `millrace.${DOMAIN}`;

const resolverOf = (namespace: string): string =>
  `nameserver ${addressOf(0)}\nsearch ${namespace}.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n`;

export class StatefulSet {
  readonly pods = new Map<number, Pod>();
  /** Stands for the volume of the certificate's secret. */
  readonly tlsFolder: string;
  /** The cluster secret that new pods get. */
  secret = randomBytes(32).toString("hex");
  /** The secret that each existing pod got. */
  readonly #podSecrets = new Map<number, string>();
  readonly #directory: string;
  readonly #places: readonly BrokerHost[];
  readonly #publishesUnreadyPods: boolean;
  #spec: StatefulSetSpec;
  #createdPods = 0;
  #serviceTurn = 0;

  private constructor(directory: string, places: readonly BrokerHost[], manifest: Manifest) {
    this.#directory = directory;
    this.#places = places;
    this.#spec = manifest.statefulSet;
    this.#publishesUnreadyPods = manifest.publishesUnreadyPods;
    this.tlsFolder = join(directory, "tls");
    mkdirSync(this.tlsFolder);
  }

  /** Prepares the network and the DNS. Call it inside `runInNamespaces`. */
  static async create(
    directory: string,
    manifest: Manifest,
    cacheMs: number,
  ): Promise<StatefulSet> {
    const resolver = realpathSync("/etc/resolv.conf");
    const { places } = await MachineNetwork.create(ADDRESSES);
    if (resolver.startsWith("/run/")) {
      // The network has mounted an empty folder there.
      mkdirSync(dirname(resolver), { recursive: true });
      writeFileSync(resolver, "");
    }
    writeFileSync(join(directory, "pod-resolver"), resolverOf(NAMESPACE));
    writeFileSync(join(directory, "client-resolver"), resolverOf("shop"));
    execFileSync("mount", ["--bind", join(directory, "client-resolver"), resolver]);
    const set = new StatefulSet(directory, places, manifest);
    const podAddresses = cached((name) => set.#podAddresses(name), cacheMs);
    // A real service has a fixed address, so the cache does not apply to it.
    await serveNames(addressOf(0), (name) =>
      name === SERVICE_HOST ? [set.#serviceAddress()] : podAddresses(name),
    );
    return set;
  }

  volumeOf(ordinal: number): string {
    return join(this.#directory, `data-${ordinal}`);
  }

  /** Creates and deletes pods to match the manifest. Running pods keep their old template. */
  async apply({ statefulSet }: Manifest): Promise<void> {
    this.#spec = statefulSet;
    const surplus = [...this.pods.keys()].filter((ordinal) => ordinal >= statefulSet.replicas);
    await Promise.all(surplus.map((ordinal) => this.#delete(ordinal)));
    await this.#createMissing();
  }

  /**
   * Replaces the pods from the highest ordinal down, each when the previous one is ready. It does not
   * look at the lower ones, and ignores `minReadySeconds`.
   */
  async rollingUpdate(): Promise<void> {
    for (let ordinal = this.#spec.replicas - 1; ordinal >= 0; ordinal--) {
      await this.replace([ordinal]);
    }
  }

  /** Deletes these pods at once, and waits until their successors are ready. */
  async replace(
    ordinals: readonly number[],
    { losesVolume = false, skipsHook = false } = {},
  ): Promise<void> {
    // A pod's successor does not wait for another pod that is slow to stop.
    const replacements = ordinals.map(async (ordinal) => {
      await this.#delete(ordinal, skipsHook);
      if (losesVolume) {
        rmSync(this.volumeOf(ordinal), { recursive: true });
      }
      await this.#createMissing();
    });
    await Promise.all(replacements);
  }

  /** @throws if a pod fails meanwhile, or after three minutes */
  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const endMs = performance.now() + WAIT_MS_MAX;
    for (;;) {
      const failure = [...this.pods.values()].find((pod) => pod.failure !== undefined)?.failure;
      if (failure !== undefined || performance.now() > endMs) {
        throw new Error(failure ?? `timed out waiting until ${what}`);
      }
      if (await condition()) {
        return;
      }
      await sleep(200);
    }
  }

  async #createMissing(): Promise<void> {
    const all = Array.from({ length: this.#spec.replicas }, (_, ordinal) => ordinal);
    const missing = all.filter((ordinal) => !this.pods.has(ordinal));
    const created = missing.map((ordinal) => {
      const pod = this.#create(ordinal);
      this.pods.set(ordinal, pod);
      return pod;
    });
    await this.until(`pods ${missing.join(", ")} are ready`, () =>
      created.every((pod) => pod.isReady),
    );
  }

  #create(ordinal: number): Pod {
    const place = this.#places[this.#createdPods++];
    if (place === undefined) {
      throw new Error(`the rehearsal has only ${ADDRESSES} addresses`);
    }
    const link = `port-${this.#createdPods}`;
    const { spec } = this.#spec.template;
    const volume = this.volumeOf(ordinal);
    mkdirSync(join(volume, "lost+found"), { recursive: true });
    this.#podSecrets.set(ordinal, this.secret);
    const variables = environmentOf(spec.containers[0], { ordinal, secret: this.secret });
    const mounted = Object.entries(variables).map(([name, value]): [string, string] => [
      name,
      value
        .replace(/^\/var\/lib\/millrace/, volume)
        .replace(/^\/etc\/millrace\/tls/, this.tlsFolder),
    ]);
    return new Pod({
      name: `millrace-${ordinal}`,
      spec,
      place,
      environment: {
        PATH: process.env["PATH"] ?? "",
        HOME: this.#directory,
        ...Object.fromEntries(mounted),
      },
      resolverFile: join(this.#directory, "pod-resolver"),
      hasPeerWithOtherSecret: () => new Set(this.#podSecrets.values()).size > 1,
      unplug: () => void execFileSync("ip", ["link", "set", link, "down"]),
    });
  }

  async #delete(ordinal: number, skipsHook = false): Promise<void> {
    await this.pods.get(ordinal)?.delete(skipsHook);
    this.pods.delete(ordinal);
    this.#podSecrets.delete(ordinal);
  }

  /** The headless service lists every pod, also one that is not ready or is being deleted. */
  #podAddresses(name: string): string[] {
    const service = `${this.#spec.serviceName}.${DOMAIN}`;
    return [...this.pods]
      .filter(([ordinal]) => name === service || name === `millrace-${ordinal}.${service}`)
      .map(([, pod]) => pod.address);
  }

  /** Without an endpoint, a service refuses connections. So does the caller's own address. */
  #serviceAddress(): string {
    const pods = [...this.pods.values()].filter((pod) => this.#publishesUnreadyPods || pod.isReady);
    return pods[this.#serviceTurn++ % pods.length]?.address ?? addressOf(0);
  }
}

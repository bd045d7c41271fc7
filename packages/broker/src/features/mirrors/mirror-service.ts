// The mirrors on one broker: a runner for each active mirror of the metadata, and their requests.

import { mirrorsOf } from "@millrace/controller";
import type { RequestOf, ResponseOf } from "@millrace/protocol";
import type { MetricsText } from "../../monitoring/metrics-text.js";
import type { Partition } from "../../partitions/partition.js";
import type { Access } from "../../security/access.js";
import type { Keyring } from "../../security/keyring.js";
import { blockSource, describeSource } from "./as-source.js";
import { SourceCuts } from "./cuts/source-cuts.js";
import { fixedSettings, MirrorRunner } from "./mirror-runner.js";
import { OwnCluster } from "./own-cluster.js";
import { entryOf, isInactive } from "./phases.js";
import { alterMirror } from "./requests/alter-mirror.js";
import { addMirrorMetrics, describeMirror } from "./requests/describe-mirrors.js";
import { missingTopics } from "./requests/missing-topics.js";
import { Resealer } from "./resealer.js";
import { MirrorSecrets } from "./secrets.js";
import type { MirrorBroker } from "./services.js";
import { CutStore } from "./stored-cuts/cut-store.js";
import type { MirrorServices } from "./workers/worker.js";

/** No transaction's timeout is longer, so a source with an older one is itself a copy that has stopped. */
const TRANSACTION_MINUTES_MAX = 16;

export class MirrorService {
  readonly sourceCuts: SourceCuts;
  readonly #services: MirrorServices;
  readonly #resealer: Resealer;
  readonly #runners = new Map<string, MirrorRunner>();
  readonly #stopping = new Set<Promise<void>>();
  readonly #unsubscribe: () => void;

  constructor(broker: MirrorBroker, keyring: Keyring) {
    this.#services = {
      broker,
      own: new OwnCluster(broker),
      cuts: new CutStore(broker),
      secrets: new MirrorSecrets(broker, keyring),
    };
    this.#resealer = new Resealer(this.#services);
    this.sourceCuts = new SourceCuts(broker);
    this.#unsubscribe = broker.controller.subscribe(() => this.#followMetadata());
    this.#followMetadata();
  }

  async describe(): Promise<ResponseOf<"describeMirrors">> {
    const { broker, cuts, own } = this.#services;
    const reports = await own.progress();
    const { image } = broker.controller;
    const mirrors = [...mirrorsOf(image).values()].sort((a, b) => (a.name < b.name ? -1 : 1));
    return {
      mirrors: mirrors.map((mirror) =>
        describeMirror(image, mirror, { reports, cut: cuts.known(mirror.name)?.cut }),
      ),
    };
  }

  alter(request: RequestOf<"alterMirror">): Promise<ResponseOf<"alterMirror">> {
    return alterMirror(this.#services, request);
  }

  missingTopics(name: string, access: Access): Promise<string[]> {
    return missingTopics(this.#services, name, access);
  }

  describeSource(
    request: RequestOf<"describeMirrorSource">,
    access: Access,
  ): Promise<ResponseOf<"describeMirrorSource">> {
    return describeSource(this.#services.broker, request, access);
  }

  blockSource(request: RequestOf<"blockMirrorSource">): Promise<void> {
    return blockSource(this.#services, request);
  }

  progress(): ResponseOf<"mirrorProgress"> {
    const mirrors = [...mirrorsOf(this.#services.broker.controller.image).values()];
    return {
      mirrors: mirrors.flatMap((each) => this.#runners.get(each.name)?.progress(each) ?? []),
    };
  }

  /** Returns why a mirror's copy does not get the end of the transaction that is open since `sinceMs`. */
  problemOf(partition: Partition, sinceMs: number): string | undefined {
    const { controller, runtime } = this.#services.broker;
    const entry = entryOf(controller.image, partition.topicId);
    const mirror = mirrorsOf(controller.image).get(entry.mirror);
    if (entry.phase !== "copying" || mirror === undefined) {
      return undefined;
    }
    const isOverdue = runtime.clock.nowMs() - sinceMs > TRANSACTION_MINUTES_MAX * 60_000;
    const overdue = `its source has not ended the transaction for ${TRANSACTION_MINUTES_MAX} minutes`;
    const reason =
      mirror.state === "paused"
        ? "it is paused"
        : (this.#runners.get(mirror.name)?.problemOf(partition, mirror) ??
          (isOverdue ? overdue : undefined));
    return reason && `the mirror ${mirror.name} does not advance: ${reason}`;
  }

  addMetrics(text: MetricsText): void {
    addMirrorMetrics(text, this.progress().mirrors);
  }

  async close(): Promise<void> {
    this.#unsubscribe();
    for (const name of [...this.#runners.keys()]) {
      this.#stop(name);
    }
    await Promise.all([...this.#stopping, this.#resealer.stop()]);
  }

  #followMetadata(): void {
    const { broker, secrets } = this.#services;
    this.#resealer.check();
    const active = new Map(
      [...mirrorsOf(broker.controller.image).values()]
        .filter((mirror) => !isInactive(mirror))
        .map((mirror) => [mirror.name, secrets.opened(mirror)]),
    );
    for (const [name, { settings }] of this.#runners) {
      const mirror = active.get(name);
      if (mirror === undefined || fixedSettings(mirror) !== fixedSettings(settings)) {
        this.#stop(name);
      }
    }
    for (const [name, mirror] of active) {
      if (!this.#runners.has(name)) {
        this.#runners.set(name, new MirrorRunner(this.#services, mirror));
      }
    }
  }

  #stop(name: string): void {
    const stopped = this.#runners.get(name)?.stop();
    this.#runners.delete(name);
    if (stopped !== undefined) {
      this.#stopping.add(stopped);
      void stopped.finally(() => this.#stopping.delete(stopped));
    }
  }
}

// Backups, restores and tiered storage. A broker loads their code only if it has
// `remote.storage.url`.

import { roundsOf } from "@millrace/controller";
import { remoteStorageUrl } from "../../config/remote-storage-url.js";
import type { Part } from "../../wiring/part.js";
import { type FeatureContext, type RunningFeature, withServices } from "../feature.js";
import { backupAgeMs } from "./backup-age.js";
import type { BackupService } from "./backup-service.js";
import * as operations from "./operations.js";
import { strandedRestores } from "./topic-restore/stranded-restores.js";

type Backups = typeof import("./index.js");

let loaded: Backups | undefined;

/** Loads the code. A simulation calls it beforehand, because an import takes real time. */
export async function loadBackups(): Promise<Backups> {
  loaded ??= await import("./index.js");
  return loaded;
}

export function objectStorage(broker: FeatureContext): RunningFeature<keyof typeof operations> {
  const url = remoteStorageUrl(broker.config);
  if (url === undefined) {
    reportUnreachableTiers(broker);
    return {
      operations: withServices({ ...broker, backups: undefined }, operations),
      kafkaOperations: {},
      ...stoppedBackups(broker),
      ...strandedRestores(broker),
    };
  }
  let started: BackupService | undefined;
  const service = loadBackups().then((code) => {
    started = new code.BackupService(broker, url);
    return started;
  });
  service.catch((error: unknown) =>
    broker.runtime.stalls?.blocked({ operation: "backups" }, error),
  );
  return {
    operations: withServices({ ...broker, backups: service }, operations),
    kafkaOperations: {},
    extensions: {
      remoteLogs: () => started?.tiering.remoteLogs,
      hasBackupOf: async (topic) => (await service).restores.hasBackupOf(topic),
    },
    async metrics(text) {
      const { ageMs, problem, tiering } = await service;
      text.add("millrace_backup_age_seconds", ageMs / 1000);
      text.add("millrace_backup_failing", Number(problem !== undefined));
      text.add("millrace_tiered_read_bytes_total", tiering.reader.downloadedBytes);
      for (const [cause, count] of Object.entries(tiering.reader.faults.counts)) {
        text.add("millrace_tiered_read_failures_total", count, { cause });
      }
    },
    close: (waitFor) =>
      waitFor(
        service.then((running) => running.close()),
        "timed out waiting for the backup to stop",
      ),
  };
}

/**
 * A cluster that had backups may have lost the URL by mistake. Their age stays in the metrics, so
 * that an alert fires. Health stays clear, because turning backups off is legitimate.
 */
function stoppedBackups({ controller, runtime }: FeatureContext): Pick<Part, "metrics"> {
  const { completeMs } = roundsOf(controller.image);
  if (completeMs < 0) {
    return {};
  }
  const lastBackup = new Date(completeMs).toISOString();
  runtime.logger.warn({ lastBackup }, "backups are off: this broker has no remote.storage.url");
  return {
    metrics(text) {
      text.add(
        "millrace_backup_age_seconds",
        backupAgeMs({ controller, runtime }, completeMs) / 1000,
      );
    },
  };
}

/** A broker that starts without the URL cannot upload, evict, expire or read tiered records. */
function reportUnreachableTiers({ partitions, runtime }: FeatureContext): void {
  const work = { operation: "tiered storage" };
  const findTiered = () => [...partitions].find(({ wholeLog }) => wholeLog.copy !== undefined);
  const tiered = findTiered();
  if (tiered !== undefined) {
    const problem = `topic ${tiered.topic} is tiered: start the broker with its remote.storage.url`;
    runtime.logger.error({}, problem);
    runtime.stalls?.blocked(work, problem);
    partitions.onChange(() => findTiered() ?? runtime.stalls?.resolved(work));
  }
}

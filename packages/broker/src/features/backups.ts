// Backups in object storage. A broker loads their code only if it has `remote.storage.url`.

import { uploaders } from "../handlers/cluster/backups.js";
import { remoteStorageUrl } from "../remote-storage-url.js";
import type { Feature, FeatureContext } from "./feature.js";

type Backups = typeof import("../remote/index.js");

let loaded: Backups | undefined;

/** Loads the code. A simulation calls it beforehand, because an import takes real time. */
export async function loadBackups(): Promise<Backups> {
  loaded ??= await import("../remote/index.js");
  return loaded;
}

export function backupsFeature(broker: FeatureContext): Feature {
  const url = remoteStorageUrl(broker.config);
  if (url === undefined) {
    return {};
  }
  const service = loadBackups().then(({ BackupService }) => new BackupService(broker, url));
  service.catch((error: unknown) =>
    broker.runtime.stalls?.blocked({ operation: "backups" }, error),
  );
  uploaders.set(broker.shards, async (job) => (await service).uploader.upload(job));
  return {
    async metrics(text) {
      const { ageMs, problem } = await service;
      text.add("millrace_backup_age_seconds", ageMs / 1000);
      text.add("millrace_backup_failing", Number(problem !== undefined));
    },
    close: (waitFor) =>
      waitFor(
        service.then((running) => running.close()),
        "timed out waiting for the backup to stop",
      ),
  };
}

// Everything that `loadBackups` loads.

export { Archive, clusterSegment, isDamage, listSnapshots } from "./archive/archive.js";
export { readManifest } from "./archive/chunk-list.js";
export { BackupService } from "./backup-service.js";
export {
  findBackup,
  incompleteOf,
  isInTier,
  isOneMoment,
  openBackup,
  sizeOf,
  verifyBackup,
} from "./backups/backups.js";
export { restoreBackup } from "./restore/restore.js";

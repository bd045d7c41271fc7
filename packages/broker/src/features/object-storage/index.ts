// Everything that `loadBackups` loads.

export { BackupService } from "./backup-service.js";
export { Archive, clusterSegment, isDamage, listSnapshots } from "./backups/archive.js";
export {
  findBackup,
  incompleteOf,
  isInTier,
  isOneMoment,
  openBackup,
  sizeOf,
  verifyBackup,
} from "./backups/backups.js";
export { readManifest } from "./backups/chunk-list.js";
export { restoreBackup } from "./restore/restore.js";

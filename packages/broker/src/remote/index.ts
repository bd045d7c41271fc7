// Everything that `loadBackups` loads.

export { Archive, clusterSegment, isDamage, listSnapshots } from "./archive.js";
export { BackupService } from "./backup-service.js";
export {
  findBackup,
  incompleteOf,
  isInTier,
  isOneMoment,
  openBackup,
  sizeOf,
  verifyBackup,
} from "./backups.js";
export { readManifest } from "./chunk-list.js";
export { restoreBackup } from "./restore/restore.js";

/**
 * Names that only Millrace's own packages use. They may change in any release.
 * @packageDocumentation
 */
export { effectiveBrokerConfig } from "../broker-config.js";
export { loadBackups } from "../features/backups.js";
export { loadMirrors } from "../features/mirrors.js";
export { verifierToKeep } from "../handlers/security/users.js";
export { InternalProducer } from "../partitions/internal-producer.js";
export type { Backup, Shortfall } from "../remote/backups.js";
export type { RestoreReport } from "../remote/restore/restore.js";
export { remoteStorageUrl, remoteStorageUrlKey } from "../remote-storage-url.js";
export { RESTORE_PLAN_FILE } from "../restore-plan-file.js";

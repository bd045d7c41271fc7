// All tables in the metadata. A restore leaves behind the rows of those that say so.

import { backupCopies, backupRoundsTable } from "../backups/backup-entries.js";
import { restoreParts, restores } from "../backups/restore-entries.js";
import { clusterSettings } from "../image/cluster-settings.js";
import { groupConfigs } from "../image/group-config.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { reportedValues, valuesInForce } from "../image/start-up-values.js";
import type { DeclaredTable } from "../image/stored-table.js";
import { topicRoles } from "../image/topic-roles.js";
import { uniqueSchedulesFlag } from "../image/unique-schedules.js";
import { mirroredTopicsTable, mirrorsTable } from "../mirrors/mirror-entries.js";
import { schemaIds } from "../mirrors/schema-id-range.js";
import { rebalanceRequest } from "../partitions/balancer-mode.js";
import { tightDisks } from "../partitions/disk-room.js";
import { removedBrokers, strandedReplicas } from "../partitions/former-disks.js";
import { endedHolds, expiredGroups, holdRefusals } from "../partitions/holds.js";
import { losses } from "../partitions/losses.js";
import { pins } from "../partitions/pins.js";
import { wantedReplicas } from "../partitions/wanted-replicas.js";
import { loginRollout } from "../security/acl-default.js";
import { aclEnforcement, acls } from "../security/acls.js";
import { quotas } from "../security/quotas.js";
import { tokenTables } from "../security/tokens.js";
import { users } from "../security/users.js";
import { queueObjects } from "./features/queue-objects.js";
import { definedRetentions } from "./topics/defined-retention.js";
import { indexedTopics } from "./topics/indexed-topics.js";
import { keyCheckProblems, keyChecks } from "./topics/key-index.js";
import { partitionsAdded } from "./topics/record-ids.js";
import { retentionFlags } from "./topics/retention-segments.js";

const tables: readonly DeclaredTable[] = [
  aclEnforcement,
  acls,
  backupCopies,
  backupRoundsTable,
  clusterSettings,
  definedRetentions,
  endedHolds,
  expiredGroups,
  groupConfigs,
  holdRefusals,
  indexedTopics,
  keyChecks,
  keyCheckProblems,
  loginRollout,
  losses,
  queueObjects,
  mirroredTopicsTable,
  mirrorsTable,
  partitionsAdded,
  pins,
  quotas,
  rebalanceRequest,
  removedBrokers,
  reportedValues,
  restoreParts,
  restores,
  retentionFlags,
  uniqueSchedulesFlag,
  schemaIds,
  strandedReplicas,
  tightDisks,
  tokenTables,
  topicRoles,
  users,
  valuesInForce,
  wantedReplicas,
];

/** Returns the table whose row the record changes. */
export const tableOf = (record: MetadataRecord): DeclaredTable | undefined =>
  tables.find((table) => table.owns(record));

// The table of commands: their names, requests and responses.

import { alterAcls } from "./access/alter-acls.js";
import { alterClientQuotas } from "./access/alter-client-quotas.js";
import { alterUsers } from "./access/alter-users.js";
import { createToken, revokeToken } from "./access/tokens.js";
import { allocateProducerIds } from "./allocate-producer-ids.js";
import { alterVoters, upgradeMetadata } from "./brokers/alter-voters.js";
import { reportDiskUse, setFault } from "./brokers/broker-fitness.js";
import {
  brokerHeartbeat,
  controlledShutdown,
  endBrokerSession,
  fenceBroker,
} from "./brokers/broker-session.js";
import { drainBroker } from "./brokers/drain-broker.js";
import { registerBroker } from "./brokers/register-broker.js";
import { unregisterBroker } from "./brokers/unregister-broker.js";
import type { CommandHandler } from "./command.js";
import { alterMirror } from "./features/alter-mirror.js";
import { claimSnapshot, commitCopy, endBackup, requestBackup } from "./features/backups.js";
import { deleteQueue } from "./features/delete-queue.js";
import { enableSchedules } from "./features/enable-schedules.js";
import { alterQueue } from "./features/queue-objects.js";
import { beginRestore, reportRestore } from "./features/restore-topic.js";
import { alterGroupConfig } from "./features/share-groups.js";
import { moveLogStart } from "./features/tiering.js";
import { alterPartition, confirmLogs } from "./replicas/alter-partition.js";
import { requestRebalance, startMoves, unpinPartitions } from "./replicas/balancing.js";
import { balanceLeaders, electLeaders } from "./replicas/elect-leaders.js";
import { alterPartitionReassignments, growInternalTopics } from "./replicas/reassign-partitions.js";
import { clearLosses, reportLosses } from "./replicas/report-losses.js";
import { alterConfigs } from "./settings/alter-configs.js";
import { settleConfiguration } from "./settings/configuration.js";
import { claimRetention, raiseRetention } from "./settings/raise-retention.js";
import { createPartitions } from "./topics/create-partitions.js";
import { createTopics } from "./topics/create-topics.js";
import { deleteTopics } from "./topics/delete-topics.js";
import {
  alterHoldRefusals,
  endHolds,
  forgetExpiredGroup,
  noteExpiredGroups,
} from "./topics/holds.js";
import { indexTopic } from "./topics/indexed-topics.js";
import { endKeyCheck } from "./topics/key-index.js";
import { enableRecordIds } from "./topics/record-ids.js";
import { alterTopicRoles } from "./topics/topic-roles.js";

export const commands = {
  registerBroker,
  brokerHeartbeat,
  endBrokerSession,
  fenceBroker,
  controlledShutdown,
  setFault,
  reportDiskUse,
  settleConfiguration,
  alterPartition,
  confirmLogs,
  reportLosses,
  clearLosses,
  electLeaders,
  balanceLeaders,
  alterPartitionReassignments,
  growInternalTopics,
  drainBroker,
  startMoves,
  requestRebalance,
  unpinPartitions,
  unregisterBroker,
  alterVoters,
  upgradeMetadata,
  createTopics,
  deleteTopics,
  createPartitions,
  alterConfigs,
  alterGroupConfig,
  enableSchedules,
  enableRecordIds,
  indexTopic,
  endKeyCheck,
  alterQueue,
  alterTopicRoles,
  claimRetention,
  deleteQueue,
  raiseRetention,
  endHolds,
  alterHoldRefusals,
  noteExpiredGroups,
  forgetExpiredGroup,
  alterUsers,
  createToken,
  revokeToken,
  alterAcls,
  alterClientQuotas,
  alterMirror,
  commitCopy,
  moveLogStart,
  requestBackup,
  claimSnapshot,
  endBackup,
  beginRestore,
  reportRestore,
  allocateProducerIds,
} as const;

export type CommandName = keyof typeof commands;

/** A newer release's command is none here. */
export const isCommandName = (name: string): name is CommandName => Object.hasOwn(commands, name);

export type CommandRequest<N extends CommandName> =
  (typeof commands)[N] extends CommandHandler<infer Request, infer _Response> ? Request : never;
export type CommandResponse<N extends CommandName> =
  (typeof commands)[N] extends CommandHandler<infer _Request, infer Response> ? Response : never;

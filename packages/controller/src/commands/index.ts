// The table of commands: their names, requests and responses.

import { allocateProducerIds } from "./allocate-producer-ids.js";
import { alterAcls } from "./alter-acls.js";
import { alterClientQuotas } from "./alter-client-quotas.js";
import { alterConfigs } from "./alter-configs.js";
import { alterMirror } from "./alter-mirror.js";
import { alterPartition, confirmLogs } from "./alter-partition.js";
import { alterUsers } from "./alter-users.js";
import { alterVoters, upgradeMetadata } from "./alter-voters.js";
import { claimSnapshot, commitCopy, endBackup, requestBackup } from "./backups.js";
import { requestRebalance, startMoves, unpinPartitions } from "./balancing.js";
import { reportDisk, reportDiskUse, setFault } from "./broker-fitness.js";
import {
  brokerHeartbeat,
  controlledShutdown,
  endBrokerSession,
  fenceBroker,
} from "./broker-session.js";
import type { CommandHandler } from "./command.js";
import { reportConfiguration, settleConfiguration } from "./configuration.js";
import { createPartitions } from "./create-partitions.js";
import { createTopics } from "./create-topics.js";
import { deleteTopics } from "./delete-topics.js";
import { drainBroker } from "./drain-broker.js";
import { balanceLeaders, electLeaders } from "./elect-leaders.js";
import {
  enableFailurePages,
  enableParkedJobs,
  enableQueuesAndStreams,
  enableRemovedJobs,
  enableSchedules,
} from "./enable-features.js";
import { indexTopic } from "./indexed-topics.js";
import { endKeyCheck } from "./key-index.js";
import { alterQueue } from "./queue-objects.js";
import { alterPartitionReassignments, growInternalTopics } from "./reassign-partitions.js";
import { enableRecordIds } from "./record-ids.js";
import { registerBroker } from "./register-broker.js";
import { beginRestore, reportRestore } from "./restore-topic.js";
import { alterGroupConfig } from "./share-groups.js";
import { moveLogStart } from "./tiering.js";
import { createToken, revokeToken } from "./tokens.js";
import { unregisterBroker } from "./unregister-broker.js";

export const commands = {
  registerBroker,
  brokerHeartbeat,
  endBrokerSession,
  fenceBroker,
  controlledShutdown,
  setFault,
  reportDisk,
  reportDiskUse,
  reportConfiguration,
  settleConfiguration,
  alterPartition,
  confirmLogs,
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
  enableParkedJobs,
  enableRemovedJobs,
  enableFailurePages,
  enableQueuesAndStreams,
  enableRecordIds,
  indexTopic,
  endKeyCheck,
  alterQueue,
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

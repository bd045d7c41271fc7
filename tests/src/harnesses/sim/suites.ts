// The suites there are, by name: for the command line and for its workers.

import { brokerSuite } from "./broker-suite.js";
import { withDrawnBudgets } from "./budgets.js";
import { clusterSuite } from "./cluster/cluster-suite.js";
import { disksSuite } from "./disks/disks-suite.js";
import { everythingSuite, shortEverythingSuite } from "./everything/everything-suite.js";
import { groupsSuite } from "./groups/groups-suite.js";
import { handlersSuite } from "./handlers/handlers-suite.js";
import { holdsSuite } from "./holds/holds-suite.js";
import { jobAnswersSuite } from "./job-answers/job-answers-suite.js";
import { jobsSuite } from "./jobs/jobs-suite.js";
import { livenessSuite } from "./liveness/liveness-suite.js";
import { operatorSuite } from "./operator/operator-suite.js";
import { positionsSuite } from "./positions/positions-suite.js";
import { queuesSuite } from "./queues/queues-suite.js";
import { raftSuite } from "./raft/raft-suite.js";
import { replicationSuite } from "./replication/replication-suite.js";
import { servicesSuite } from "./services/services-suite.js";
import { stepsSuite } from "./steps/steps-suite.js";
import { storageSuite, windowsStorageSuite } from "./storage/storage-suite.js";
import { streamsSuite } from "./streams/streams-suite.js";
import type { Suite } from "./suite.js";
import { transactionRulesSuite } from "./transactions/rules-suite.js";
import { transactionsSuite } from "./transactions/transactions-suite.js";
import { twinsSuite } from "./twins/twins-suite.js";

export const suites: readonly Suite[] = [
  brokerSuite,
  storageSuite,
  windowsStorageSuite,
  groupsSuite,
  replicationSuite,
  raftSuite,
  clusterSuite,
  livenessSuite,
  disksSuite,
  transactionsSuite,
  transactionRulesSuite,
  queuesSuite,
  positionsSuite,
  jobsSuite,
  jobAnswersSuite,
  handlersSuite,
  streamsSuite,
  operatorSuite,
  servicesSuite,
  holdsSuite,
  stepsSuite,
  everythingSuite,
  shortEverythingSuite,
  twinsSuite,
].map(withDrawnBudgets);

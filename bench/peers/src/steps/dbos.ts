// DBOS in the comparison of steps. It reaches only its own PostgreSQL, through a Unix socket.

import { AsyncResource } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import type { WorkflowHandle } from "@dbos-inc/dbos-sdk";
import { startPostgres } from "@millrace/tests/postgres";
import pg from "pg";
import { postgresCpuMs } from "../servers/postgres.js";
import {
  AT_ONCE,
  CHILDREN,
  DELETION_MS,
  type Engine,
  fiveSteps,
  NOTIFICATION_MS,
  type Workload,
} from "./setting.js";

/** Its queue and its callers poll. The default of a second would make a run last for minutes. */
const POLL_MS = 200;
const queueName = "agents";

export async function startDbos(): Promise<Engine> {
  // These variables could turn on its telemetry, or its connection to the vendor's Conductor.
  for (const name of Object.keys(process.env).filter((it) => it.startsWith("DBOS"))) {
    delete process.env[name];
  }
  const { DBOS } = await import("@dbos-inc/dbos-sdk");
  const postgres = startPostgres();
  const pool = new pg.Pool({ max: 20, idleTimeoutMillis: 0 });
  DBOS.setConfig({
    name: "bench",
    systemDatabaseUrl: `postgresql://postgres@${encodeURIComponent(postgres.host)}/postgres`,
    systemDatabasePool: pool,
    enableOTLP: false,
    tracingEnabled: false,
    runAdminServer: false,
    logLevel: "error",
  });
  const finished: string[] = [];
  const page = DBOS.registerWorkflow((index: number) => Promise.resolve(index), { name: "page" });
  const agent = DBOS.registerWorkflow(
    async (workload: Workload): Promise<unknown> => {
      if (workload === "parent") {
        return await fanOut();
      }
      const sum = await fiveSteps((name, work) => DBOS.runStep(work, { name }));
      if (workload !== "notified") {
        return sum;
      }
      notify(DBOS.workflowID as string);
      return await DBOS.recv("go", 600);
    },
    { name: "agent" },
  );
  // A send from the workflow's own context would be one of its steps.
  const notify = AsyncResource.bind(
    (id: string) => void sleep(NOTIFICATION_MS).then(() => DBOS.send(id, true, "go")),
  );
  const fanOut = async (): Promise<number[]> => {
    const handles: WorkflowHandle<number>[] = [];
    const results: number[] = [];
    for (const index of CHILDREN) {
      handles.push(await DBOS.startWorkflow(page, { queueName })(index));
    }
    for (const handle of handles) {
      results.push(await handle.getResult({ pollingIntervalMs: POLL_MS }));
      finished.push(handle.workflowID);
    }
    return results;
  };
  await DBOS.launch();
  await DBOS.registerQueue(queueName, {
    workerConcurrency: AT_ONCE,
    minPollingIntervalMs: POLL_MS,
  });
  const deletion = setInterval(
    () => void (finished.length > 0 && DBOS.deleteWorkflows(finished.splice(0))),
    DELETION_MS,
  );
  return {
    parentStarts: 0,
    async run(workload) {
      const isQueued = workload === "queued" || workload === "notified";
      const handle = await DBOS.startWorkflow(agent, isQueued ? { queueName } : {})(workload);
      await handle.getResult({ pollingIntervalMs: POLL_MS });
      finished.push(handle.workflowID);
    },
    cpuMs: () => postgresCpuMs(postgres, [process.pid]),
    async [Symbol.asyncDispose]() {
      clearInterval(deletion);
      await DBOS.shutdown();
      // The server may end before the connections have closed.
      pool.on("error", () => undefined);
      await pool.end();
      postgres[Symbol.dispose]();
    },
  };
}

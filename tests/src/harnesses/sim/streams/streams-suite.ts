// The streams suite: real workers and brokers fail while flights arrive. In the end every window
// and join has the results of SQL, each exactly once, and no event has missed an earlier row.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { type Flight, loadFlights } from "../../../support/flights/flights.js";
import { FlightsRun } from "../../../support/flights/flights-run.js";
import { ClusterHost } from "../cluster/cluster-host.js";
import { describeSchedule } from "../cluster/faults.js";
import type { SeedOptions, SeedResult, Suite } from "../suite.js";
import { drawPlan, STORM_MS } from "../transactions/world.js";
import { bugs } from "./planted-bugs.js";
import { RowProbes } from "./row-probes.js";
import { Workers } from "./workers.js";

const FLIGHTS = 400;
const FLIGHTS_PER_SEND = 10;
/** After the faults, the results must not stay incomplete and unchanged for this long. */
const STANDSTILL_MS = 90_000;

let flights: readonly Flight[] | undefined;

async function runSeed({ bug, log, seed }: SeedOptions): Promise<SeedResult> {
  const simulation = new Simulation({ seed, maxVirtualMs: 600_000, ...(log && { log }) });
  const { nodes, partitions, schedule, weather } = drawPlan(simulation);
  const host = new ClusterHost({
    simulation,
    nodes,
    broker: {},
    planted: {},
    decorate: (runtime) => runtime,
  });
  const workers = new Workers(simulation, host.urls, bug);
  let results = 0;

  const scenario = async (): Promise<string | undefined> => {
    host.start();
    const client = new Millrace({
      runtime: simulation.node("client").runtime(),
      bootstrap: host.urls,
    });
    while ((await client.admin().describeCluster()).brokers.length < nodes) {
      await simulation.sleep(50);
    }
    flights ??= loadFlights(FLIGHTS);
    const run = new FlightsRun(client, flights, () => simulation.random.float());
    await run.createTopics({ partitions, replicationFactor: nodes });
    const probes = new RowProbes(simulation, client);
    await probes.createTopics({ partitions, replicationFactor: nodes });
    const collecting = Promise.all([run.collect(), probes.collect()]);
    const sendAll = async (): Promise<void> => {
      for (let sent = 0; sent < FLIGHTS; sent += FLIGHTS_PER_SEND) {
        await Promise.all([
          run.send(FLIGHTS_PER_SEND),
          simulation.sleep((STORM_MS * FLIGHTS_PER_SEND) / FLIGHTS),
        ]);
      }
    };
    simulation.setFaults(weather);
    const sending = Promise.all([sendAll(), probes.send(STORM_MS)]);
    await Promise.all([host.unleash(schedule, () => undefined), workers.churn(STORM_MS)]);
    host.calm();
    await sending;
    await run.finish();
    const expected = run.expected.length + probes.expectedCount;
    for (let quietMs = 0; results < expected && quietMs < STANDSTILL_MS;) {
      await simulation.sleep(1_000);
      const count = run.results.length + probes.seenCount;
      quietMs = count > results ? 0 : quietMs + 1_000;
      results = count;
    }
    const health = workers.describe();
    await workers.stop();
    await simulation.sleep(1_000);
    await client.close();
    await collecting;
    const problem = workers.problem ?? run.problem ?? probes.problem;
    return problem && `${problem}\n    ${health}`;
  };

  const problem = await simulation
    .run(scenario)
    .catch((error: unknown) => `${String(error)}\n    ${workers.describe()}`);
  return {
    seed,
    problem:
      problem && `${problem}\n  ${nodes} nodes, schedule:\n    ${describeSchedule(schedule)}`,
    counts: results > 0,
    virtualMs: simulation.nowMs,
    eventCount: simulation.eventCount,
    traceHash: simulation.traceHash,
    faults: new Map<string, number>([...simulation.faultCounts, ...host.counts]),
    acknowledged: results,
    read: results,
  };
}

export const streamsSuite: Suite = {
  name: "streams",
  unit: "results",
  bugs: Object.keys(bugs),
  plantedSeedsMax: 60,
  rareBugs: { "commits-are-not-fenced": 30 },
  requiredFaults: [],
  faultsSeenWithin: 200,
  run: runSeed,
};

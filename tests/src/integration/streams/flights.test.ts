import { Streams, testStreams } from "@millrace/streams";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { randomFrom } from "../../harnesses/rig/random.js";
import {
  describeFlightsApp,
  endOfFlights,
  loadFlights,
  loadStates,
  shuffled,
} from "../../support/flights/flights.js";
import { FlightsRun } from "../../support/flights/flights-run.js";
import { compareRows, expectedRows } from "../../support/flights/sql-oracle.js";
import { World } from "../backups/world.js";

it("equals SQL for every window and join in testStreams", () => {
  const flights = loadFlights(1_500);
  const states = loadStates(flights);
  const tester = testStreams(describeFlightsApp(new Streams({ name: "flights" })));
  for (const [key, value] of states) {
    tester.write("airports", { key, value });
  }
  for (const value of [...shuffled(flights, randomFrom(1)), endOfFlights]) {
    tester.write("flights", { value });
  }
  const rows = tester.read<string>("results").map(({ value }) => value);
  expect(new Set(rows.map((row) => row.split(",")[0])).size).toBe(8);
  expect(compareRows(expectedRows(flights, states), rows)).toBeUndefined();
  expect(tester.counters.late).toBe(0);
});

it("equals SQL on 20,000 flights while going from one worker to three and back", () =>
  World.run(async ({ prod, simulation }) => {
    let machines = 0;
    const newClient = () =>
      new Millrace({
        runtime: simulation.node(`app-${++machines}`).runtime(),
        bootstrap: prod.host.urls,
      });
    const client = newClient();
    const run = new FlightsRun(client, loadFlights(), randomFrom(2));
    await run.createTopics({ partitions: 6 });
    const collecting = run.collect();
    const start = () => {
      const stop = new AbortController();
      const app = describeFlightsApp(
        new Streams({ client: newClient(), name: "flights", idleMs: Infinity }),
      );
      const running = app.run({ signal: stop.signal });
      const tasks = () => app.health().tasks.filter(({ state }) => state === "running").length;
      const end = () => {
        stop.abort();
        return running;
      };
      return { app, tasks, stop: end };
    };

    const first = start();
    await run.send(6_000);
    await prod.until(() => run.results.length > 0);
    const others = [start(), start()];
    await run.send(6_000);
    await prod.until(() => [first, ...others].every(({ tasks }) => tasks() === 2));
    expect(others[0]?.app.health().tasks[0]?.restoredRecords).toBeGreaterThan(0);
    await run.send(4_000);
    await Promise.all(others.map(({ stop }) => stop()));
    await run.finish();
    await prod.until(() => run.results.length >= run.expected.length);
    await first.stop();
    expect(run.problem).toBeUndefined();
    await client.close();
    await collecting;
  }));

// Real flights from vega-datasets, and an application with every kind of window and join over them.

import { readFileSync } from "node:fs";
import {
  hopping,
  type Stream,
  type Streams,
  session,
  tumbling,
  type WindowResult,
} from "@millrace/streams";
import { json, type ProducerRecord } from "millrace";
import { reusingEncoder } from "../reused-buffer.js";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;
export const GRACE_MS = 6 * HOUR_MS;
/** The origin of the records that only move the event time, so that all windows close. */
const END = "END";

export interface Flight {
  readonly id: number;
  readonly time: number;
  readonly delay: number;
  readonly origin: string;
  readonly destination: string;
}

const dataset = (name: string): string =>
  readFileSync(
    new URL(`../../../../node_modules/vega-datasets/data/${name}`, import.meta.url),
    "utf8",
  );

export function loadFlights(count = 20_000): Flight[] {
  const rows: (Omit<Flight, "id" | "time"> & { date: string })[] = JSON.parse(
    dataset("flights-20k.json"),
  );
  return rows.slice(0, count).map(({ date, delay, origin, destination }, id) => {
    const time = Date.parse(`${date.replaceAll("/", "-").replace(" ", "T")}Z`);
    return { id, time, delay, origin, destination };
  });
}

/**
 * Returns the demo's flights. They have a delay, a distance and a time of day, but no date and no
 * airports. So the day is stretched to 900 days, which gives the density of `loadFlights`, and the
 * distance picks one of its routes.
 */
export function loadDemoFlights(count: number): Flight[] {
  const routes = loadFlights();
  const rows: { delay: number; distance: number; time: number }[] = JSON.parse(
    dataset("flights-200k.json"),
  );
  return rows.slice(0, count).map(({ delay, distance, time: hours }, id) => {
    const { destination, origin } = routes[distance] as Flight;
    // The flights of one minute spread over its 900 minutes.
    const time =
      Date.UTC(1999, 0) + (Math.round(hours * 60) * 900 + ((id * 317) % 900)) * MINUTE_MS;
    return { id, time, delay, origin, destination };
  });
}

/** Returns the state of the airports that the flights leave. Every tenth one is left out. */
export function loadStates(flights: readonly Flight[]): Map<string, string> {
  const origins = new Set(flights.map(({ origin }) => origin));
  const rows = dataset("airports.csv")
    .split("\n")
    .map((line) => line.split(","));
  const known = rows.filter(([code = ""], index) => origins.has(code) && index % 10 !== 0);
  return new Map(known.map((row) => [row[0] as string, row.at(-4) as string]));
}

/** Delays each flight by a random time below the grace. */
export function shuffled(flights: readonly Flight[], random: () => number): Flight[] {
  const arrivals = flights.map((flight) => ({ flight, at: flight.time + random() * GRACE_MS }));
  return arrivals.sort((a, b) => a.at - b.at).map(({ flight }) => flight);
}

export const endOfFlights: Flight = {
  id: -1,
  time: Date.UTC(2002, 0),
  delay: 0,
  origin: END,
  destination: END,
};

export const flightRecord = (flight: Flight, partition: number): ProducerRecord => ({
  topic: "flights",
  partition,
  value: JSON.stringify(flight),
});

/** Writes each result to the topic `results` as one line of text, like a row of `expectedRows`. */
export function describeFlightsApp(app: Streams): Streams {
  const graceMs = GRACE_MS;
  const states = app.table("airports", { value: json<string>() });
  const flights = app
    .stream("flights", { value: json<Flight>(), timestamp: ({ value }) => value.time })
    .filter(({ value }) => value.origin !== END);
  const departures = flights.keyBy("by-origin", ({ value }) => value.origin);
  const arrivals = flights.keyBy("by-destination", ({ value }) => value.destination);
  const encode = reusingEncoder();
  const report = (name: string, results: Stream<string, WindowResult<number>>): void =>
    results
      .map(({ key, value }) => [name, key, value.start, value.end, value.result].join())
      .map(({ value }) => encode(JSON.stringify(value)))
      .to("results");
  const delays = departures.map(({ value }) => value.delay);

  const hours = departures
    .window(tumbling({ sizeMs: HOUR_MS, graceMs }))
    .count("hours")
    .final();
  report("tumbling", hours);
  report(
    "chained",
    hours
      .window(tumbling({ sizeMs: DAY_MS, graceMs: 0 }))
      .count("busy-hours")
      .final(),
  );
  const halfDays = delays.window(
    hopping({ sizeMs: 12 * HOUR_MS, advanceMs: 5 * HOUR_MS, graceMs }),
  );
  report("hopping", halfDays.reduce("worst", Math.max).final());
  const sessions = delays.window(session({ gapMs: 3 * HOUR_MS, graceMs }));
  const add = (a: number, b: number): number => a + b;
  report(
    "session",
    sessions
      .aggregate(
        "sessions",
        () => 0,
        (sum, { value }) => sum + value,
        { merge: add },
      )
      .final(),
  );
  const byState = departures
    .join(states, ({ value }, state) => ({ delay: value.delay, state: state ?? "none" }))
    .keyBy("by-state", ({ value }) => value.state)
    .map(({ value }) => value.delay);
  report(
    "table",
    byState
      .window(tumbling({ sizeMs: DAY_MS, graceMs }))
      .reduce("days", add)
      .final(),
  );
  const span = { withinMs: 45 * MINUTE_MS, graceMs };
  departures
    .joinWithin("pairs", arrivals, span, (a, b) => `inner,${a.value.id},${b.value.id}`)
    .to("results");
  departures
    .leftJoinWithin("lefts", arrivals, span, (a, b) => `left,${a.value.id},${b?.value.id ?? ""}`)
    .to("results");
  departures
    .count("totals")
    .updates()
    .map(({ key, value }) => `count,${key},${value}`)
    .to("results");
  return app;
}

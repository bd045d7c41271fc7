// The results that the flights application must have, computed by SQLite.

import { DatabaseSync } from "node:sqlite";
import { DAY_MS, type Flight, HOUR_MS, MINUTE_MS } from "./flights.js";

const ADVANCE_MS = 5 * HOUR_MS;
const GAP_MS = 3 * HOUR_MS;
const NEAR = `a.origin = b.destination and b.time between a.time - ${45 * MINUTE_MS} and a.time + ${45 * MINUTE_MS}`;

const queries = [
  `select 'tumbling', origin, time / ${HOUR_MS} * ${HOUR_MS} as start, (time / ${HOUR_MS} + 1) * ${HOUR_MS}, count(*)
   from flights group by origin, start`,
  `select 'chained', origin, time / ${DAY_MS} * ${DAY_MS} as start, (time / ${DAY_MS} + 1) * ${DAY_MS},
     count(distinct time / ${HOUR_MS})
   from flights group by origin, start`,
  `with windows as (
     select origin, delay, time, (time / ${ADVANCE_MS} - back.value) * ${ADVANCE_MS} as start
     from flights, json_each('[0, 1, 2, 3]') as back)
   select 'hopping', origin, start, start + ${12 * HOUR_MS}, max(delay)
   from windows where time < start + ${12 * HOUR_MS} group by origin, start`,
  `with gaps as (
     select *, coalesce(time - lag(time) over (partition by origin order by time, id) > ${GAP_MS}, 1) as opens
     from flights),
   numbered as (select *, sum(opens) over (partition by origin order by time, id) as number from gaps)
   select 'session', origin, min(time), max(time), sum(delay) from numbered group by origin, number`,
  `select 'table', coalesce(state, 'none') as name, time / ${DAY_MS} * ${DAY_MS} as start,
     (time / ${DAY_MS} + 1) * ${DAY_MS}, sum(delay)
   from flights left join airports on code = origin group by name, start`,
  `select 'inner', a.id, b.id from flights a join flights b on ${NEAR}`,
  `select 'left', a.id, b.id from flights a left join flights b on ${NEAR}`,
  "select 'count', origin, row_number() over (partition by origin) from flights",
];

export function expectedRows(
  flights: readonly Flight[],
  states: ReadonlyMap<string, string>,
): string[] {
  const database = new DatabaseSync(":memory:", { returnArrays: true });
  try {
    database.exec(`
      create table flights (id integer, time integer, delay integer, origin text, destination text);
      create index arrivals on flights (destination, time);
      create table airports (code text primary key, state text)`);
    const addFlight = database.prepare("insert into flights values (?, ?, ?, ?, ?)");
    for (const { id, time, delay, origin, destination } of flights) {
      addFlight.run(id, time, delay, origin, destination);
    }
    const addAirport = database.prepare("insert into airports values (?, ?)");
    for (const airport of states) {
      addAirport.run(...airport);
    }
    return queries.flatMap((query) =>
      database
        .prepare(query)
        .all()
        .map((row) => Object.values(row).join()),
    );
  } finally {
    database.close();
  }
}

/** Describes the rows that are missing or too frequent; undefined when there are none. */
export function compareRows(
  expected: readonly string[],
  actual: readonly string[],
): string | undefined {
  const surplus = new Map<string, number>();
  for (const [rows, step] of [
    [expected, -1],
    [actual, 1],
  ] as const) {
    for (const row of rows) {
      surplus.set(row, (surplus.get(row) ?? 0) + step);
    }
  }
  const wrong = [...surplus].filter(([, count]) => count !== 0);
  const samples = wrong
    .slice(0, 5)
    .map(([row, count]) => `${row} (${count < 0 ? "missing" : "surplus"})`);
  return wrong.length === 0
    ? undefined
    : `${wrong.length} rows differ from SQL: ${samples.join("; ")}`;
}

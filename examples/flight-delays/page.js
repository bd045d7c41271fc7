// Shows the worst delays of the latest day, from a table that the client keeps current.

import { connect } from "./topics.js";

const DAY_MS = 86_400_000;
const ROWS = 15;

const client = await connect(new URLSearchParams(location.search).get("broker"));
const delays = client.table("delays");
const status = document.querySelector("#status");

function draw() {
  const all = Array.from(delays, ([, row]) => ({ ...row, mean: row.minutes / row.flights }));
  const latest = all.reduce((hour, row) => Math.max(hour, row.hour), 0);
  const worst = all.filter(({ hour }) => hour > latest - DAY_MS).sort((a, b) => b.mean - a.mean);
  const body = document.querySelector("tbody");
  body.replaceChildren();
  for (const { airport, hour, flights, mean } of worst.slice(0, ROWS)) {
    const row = body.insertRow();
    const time = new Date(hour).toISOString().slice(0, 16).replace("T", " ");
    for (const text of [airport, time, flights, mean.toFixed(0)]) {
      row.insertCell().textContent = text;
    }
  }
  status.textContent = `${all.reduce((sum, { flights }) => sum + flights, 0)} flights so far`;
}

try {
  await delays.ready();
  const changes = delays.changes();
  draw();
  let frame;
  for await (const _ of changes) {
    cancelAnimationFrame(frame);
    frame = requestAnimationFrame(draw);
  }
} catch (error) {
  status.textContent = String(error);
}

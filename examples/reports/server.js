// The HTTP front end. It keeps no state, so any instance can answer for any report.

import { createServer } from "node:http";
import { json as readJson } from "node:stream/consumers";
import { Millrace } from "millrace";
import * as queues from "./queues.js";

const [bootstrap = "ws://127.0.0.1:9092", port = "3000"] = process.argv.slice(2);
const client = new Millrace(bootstrap);
const months = client.queue(queues.months);
const reports = client.queue(queues.reports);

/** The HTTP status for each way in which a wait can end without a result. */
const statusOf = {
  JOB_FAILED: 422,
  JOB_REMOVED: 410,
  NO_RESULT: 410,
  UNKNOWN_JOB: 404,
  REQUEST_TIMED_OUT: 202,
};

const isOrder = (body) =>
  typeof body?.customer === "string" &&
  /^[\w-]{1,32}$/.test(body.customer) &&
  Array.isArray(body.months) &&
  body.months.length <= 12 &&
  body.months.every((month) => typeof month === "string" && /^\d{4}-\d\d$/.test(month));

async function order(request) {
  const body = await readJson(request).catch(() => undefined);
  if (!isOrder(body)) {
    return [
      400,
      { error: 'expected { "customer": "acme", "months": ["2026-01"] }, with up to 12 months' },
    ];
  }
  const { jobId } = await reports.add({ customer: body.customer, months: body.months });
  return [202, { id: jobId }];
}

/** A report's progress is that of its months. */
async function show(id) {
  const report = await reports.job(id, { steps: true });
  if (report.state === "unknown") {
    return [404, { error: "no such report" }];
  }
  const { count = 0, idPrefix } = report.steps?.[0]?.children ?? {};
  const children = await Promise.all(
    Array.from({ length: count }, (_, index) => months.job(idPrefix + index)),
  );
  const percents = children.map((it) => (it.state === "done" ? 100 : (it.progress?.percent ?? 0)));
  const percent = Math.round(percents.reduce((sum, each) => sum + each, 0) / (count || 1));
  const waitingFor = report.waitingFor?.[0]?.name;
  const state = waitingFor ? `waiting for ${waitingFor}` : report.state;
  return [200, { state, percent: state === "done" ? 100 : percent, error: report.error }];
}

/** The approval may come before the report asks for it. */
async function approve(id, request) {
  const { by } = (await readJson(request).catch(() => undefined)) ?? {};
  if (typeof by !== "string") {
    return [400, { error: 'expected { "by": "ada" }' }];
  }
  return (await reports.notify(id, "approval", { by }))
    ? [200, { approvedBy: by }]
    : [404, { error: "no such report is unfinished" }];
}

/** Its months end with it. */
async function withdraw(id) {
  return (await reports.remove(id))
    ? [200, { state: "removed" }]
    : [404, { error: "no such report is unfinished" }];
}

/** A long poll: the status 202 tells the browser to ask again. */
async function awaitResult(id, response) {
  const leaving = new AbortController();
  response.once("close", () => leaving.abort());
  return [200, await reports.result(id, { timeoutMs: "25s", signal: leaving.signal })];
}

function route(request, response) {
  const [, id, part] = /^\/reports\/([\w-]{1,64})(?:\/(result|approval))?$/.exec(request.url) ?? [];
  if (request.method === "POST" && request.url === "/reports") {
    return order(request);
  }
  if (request.method === "POST" && part === "approval") {
    return approve(id, request);
  }
  if (request.method === "GET" && id !== undefined) {
    return part === "result" ? awaitResult(id, response) : show(id);
  }
  if (request.method === "DELETE" && id !== undefined && part === undefined) {
    return withdraw(id);
  }
  return Promise.resolve([404, { error: "no such route" }]);
}

const server = createServer(async (request, response) => {
  const [status, body] = await route(request, response).catch((error) => [
    statusOf[error.code] ?? 503,
    { error: error.message },
  ]);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
});

for (const signal of ["SIGTERM", "SIGINT"]) {
  process.once(signal, () => {
    server.close();
    void client.close();
  });
}
server.listen(Number(port), "127.0.0.1", () => {
  console.log(`http://127.0.0.1:${server.address().port}`);
});

// node server.js TOKEN_FILE [BROKER] [PORT] [PAGE_FOLDER]
//
// Serves the page, signs its links, and makes its transfers. The page reads from the broker itself.

import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { Millrace } from "millrace";
import { open, Refusal, transfer } from "./bank.js";
import { project } from "./projection.js";

const [
  tokenFile = "bank.token",
  bootstrap = "ws://localhost:9092",
  port = "3000",
  folder = "dist",
] = process.argv.slice(2);
const token = (await readFile(tokenFile, "utf8")).trim();
const client = new Millrace({ bootstrap, auth: { token } });
const admin = client.admin();

for (const [topic, config] of [
  ["accounts", {}],
  ["balances", { "cleanup.policy": "compact" }],
]) {
  await admin.createTopic(topic, {
    partitions: 3,
    config: { ...config, "key.index": "true" },
    ifNotExists: true,
  });
}
const balances = client.table("balances");
await balances.ready();

function nameIn(query, parameter) {
  const name = query.get(parameter) ?? "";
  if (!/^[\w-]{1,40}$/.test(name)) {
    throw new Refusal(`The field "${parameter}" needs 1 to 40 letters, digits or dashes.`);
  }
  return name;
}

/** This stands in for your login. A real server takes the user from its session, never from the URL. */
const userOf = (query) => nameIn(query, "user");

const routes = {
  "POST /account": async (query) => {
    await open(client, userOf(query));
    return { bootstrap };
  },
  "POST /link": (query) =>
    admin.tokens.createLink({ topic: "accounts", keys: userOf(query), lifetimeMs: "15m" }),
  "POST /transfers": async (query) => {
    const [id, to] = [nameIn(query, "id"), nameIn(query, "to")];
    await transfer(client, { id, from: userOf(query), to, cents: Number(query.get("cents")) });
    return { message: "The money was sent." };
  },
  "GET /summary": () => {
    const amounts = Array.from(balances, ([, { cents }]) => cents);
    return {
      accounts: amounts.length,
      totalCents: amounts.reduce((sum, cents) => sum + cents, 0),
      largestCents: amounts.reduce((most, cents) => Math.max(most, cents), 0),
    };
  },
};

const json = (status, body) => ({ status, type: "application/json", body: JSON.stringify(body) });

async function respond({ method, url }) {
  // The parser removes the segments "..", so the path stays inside the folder.
  const { pathname, searchParams } = new URL(url, "http://localhost");
  const route = routes[`${method} ${pathname}`];
  if (route !== undefined) {
    return json(200, await route(searchParams));
  }
  const type = extname(pathname) === ".js" ? "text/javascript" : "text/html";
  return await readFile(join(folder, pathname === "/" ? "index.html" : pathname)).then(
    (body) => ({ status: 200, type, body }),
    () => json(404, { message: "There is no such file. `npx vite build` builds the page." }),
  );
}

function failure(error) {
  if (error instanceof Refusal) {
    return json(422, { message: error.message });
  }
  console.error(error);
  return json(503, { message: "The request has failed. It is safe to try again." });
}

const server = createServer((request, response) => {
  void respond(request)
    .catch(failure)
    .then(({ body, status, type }) =>
      response.writeHead(status, { "content-type": type }).end(body),
    );
});
server.listen(Number(port), "127.0.0.1", () => {
  console.log(`http://127.0.0.1:${server.address().port}/?user=ada`);
});
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, () => server.close(() => void client.close()));
}
await project(client, balances);

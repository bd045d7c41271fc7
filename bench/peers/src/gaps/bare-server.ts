// node bare-server.js PORT: the least that an HTTP server can do. It parses what it gets, stores nothing, and
// answers a GET with as many records as `limit` says.

import { createServer } from "node:http";
import { json } from "node:stream/consumers";

let last: unknown = null;
createServer((request, response) => {
  const limit = Number(new URL(request.url ?? "", "http://host").searchParams.get("limit") ?? 1);
  const reply = (body: unknown): void =>
    void response.setHeader("content-type", "application/json").end(JSON.stringify(body));
  if (request.method === "GET") {
    reply(Array.from({ length: limit }, (_, offset) => ({ offset, key: "key-1", value: last })));
  } else {
    void json(request).then((value) => {
      last = value;
      reply({ offset: 0 });
    });
  }
}).listen(Number(process.argv[2]), "127.0.0.1");

// One process of the shop, which kills itself just before or just after one of its commits.

import { Millrace } from "millrace";
import pg from "pg";
import { roles } from "./shop.js";

const [role, url = "", port, when, nth] = process.argv.slice(2);
const pool = new pg.Pool({ port: Number(port) });
let commits = 0;

pool.on("connect", (connection) => {
  const query = connection.query.bind(connection) as (...args: unknown[]) => Promise<unknown>;
  const commitAndDie = async (text: unknown): Promise<void> => {
    if (when === "after") {
      await query(text);
    }
    process.kill(process.pid, "SIGKILL");
  };
  Object.assign(connection, {
    query: (...args: unknown[]) =>
      String(args[0]).endsWith("commit") && ++commits === Number(nth)
        ? commitAndDie(args[0])
        : query(...args),
  });
});

await roles[role as keyof typeof roles](new Millrace(url), pool);

// The roles that a start gives the samples' topics. No release before them has stored any.

import type { Millrace } from "millrace";
import { covers } from "./sample-facts.js";

/** Resolves to "ROLE OWNER" by topic, for the topics of the queues that every later sample has too. */
export async function rolesIn(client: Millrace): Promise<Record<string, string>> {
  const topics = await client.admin().describeTopics();
  return Object.fromEntries(
    topics.flatMap((it) =>
      it.ok && it.role && /^(books|cleanups)/.test(it.name)
        ? [[it.name, `${it.role.role} ${it.role.owner}`]]
        : [],
    ),
  );
}

export const expectedRoles = (scope: Parameters<typeof covers>[0]): Record<string, string> => ({
  ...(covers(scope, "keys") && {
    cleanups: "jobs cleanups",
    "cleanups-results": "results cleanups",
    "cleanups-dead": "letters cleanups",
  }),
  ...(covers(scope, "steps") && {
    books: "jobs books",
    "books-results": "results books",
    "books-steps": "steps books",
    "books-wakes": "wakes books",
    "books-dead": "letters books",
  }),
});

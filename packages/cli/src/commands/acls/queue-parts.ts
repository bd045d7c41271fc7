// The rights that each part of a service needs for a queue, as docs/operate/acls.md lists them.

import type { Admin } from "@millrace/client-admin";
import {
  type AclOperation,
  type AclRule,
  deadLetterMarksGroup,
  deadLetterTopicOf,
  pasteable,
  queueTopicNames,
  resultsTopicOf,
  stepsTopicOf,
  topicNameProblem,
  wakesQueueOf,
} from "@millrace/protocol";
import { usageError } from "../../cli-error.js";
import type { CommandContext } from "../../context.js";

type Right = Omit<AclRule, "effect" | "principal">;

const PREFIX = "queue:";

const on =
  (resourceType: "group" | "topic") =>
  (names: readonly string[], ...operations: readonly AclOperation[]): Right[] =>
    names.flatMap((name) =>
      operations.map((operation) => ({ resourceType, patternType: "literal", name, operation })),
    );
const [topics, groups] = [on("topic"), on("group")];

function partsOf(queue: string): Readonly<Record<string, readonly Right[]>> {
  const [dead, results] = [deadLetterTopicOf(queue), resultsTopicOf(queue)];
  const [steps, wakes] = [stepsTopicOf(queue), wakesQueueOf(queue)];
  const sender = topics([queue], "write", "create");
  const viewer = [
    ...topics([queue, results, dead, steps], "read"),
    ...topics([wakes], "describe"),
    ...groups([queue], "describe"),
  ];
  const notifier = [...viewer, ...topics([steps, wakes], "write", "create")];
  const parent = [
    ...sender,
    ...viewer,
    ...groups([queue, deadLetterMarksGroup({ name: dead, topicId: "" })], "read"),
  ];
  return {
    sender,
    worker: [
      ...topics([queue], "read", "create"),
      ...topics([dead, results], "write", "create"),
      ...topics([steps, wakes], "read", "write", "create"),
      ...groups([queue, wakes], "read"),
    ],
    viewer,
    notifier,
    operator: [
      ...parent,
      ...notifier,
      ...topics([queue, results], "alterConfigs"),
      ...groups([queue], "alterConfigs"),
    ],
    parent,
    child: topics([steps, wakes], "write"),
  };
}

/** Returns the name in `PARTS queue:NAME`; undefined for any other right. */
export const queueIn = (words: readonly string[]): string | undefined =>
  words.findLast((word) => word.startsWith(PREFIX))?.slice(PREFIX.length);

/** Returns each right of `PARTS queue:NAME` once. @throws CliError */
export function parseQueueParts(words: readonly string[], queue: string): Right[] {
  const problem = topicNameProblem(queue);
  if (problem !== undefined) {
    throw usageError(`${PREFIX} takes the whole name of one queue: ${problem}`);
  }
  const parts = partsOf(queue);
  const given =
    words.length === 2 && words[1] === PREFIX + queue ? words[0]?.split(",") : undefined;
  if (given === undefined || !given.every((part) => Object.hasOwn(parts, part))) {
    throw usageError(
      `name the user's parts before the queue, as in: sender,viewer ${PREFIX}${queue}`,
      `The parts are ${Object.keys(parts).join(", ")}.`,
    );
  }
  const rights = given.flatMap((part) => parts[part] ?? []);
  const keyOf = ({ name, operation, resourceType }: Right): string =>
    `${resourceType} ${name} ${operation}`;
  return [...new Map(rights.map((it) => [keyOf(it), it]))]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, right]) => right);
}

/** Resolves to the rules without those for a topic that has a name of the queue's, but no role in it. */
export async function withoutForeignTopics(
  { signal, terminal }: CommandContext,
  admin: Admin,
  queue: string,
  rules: readonly AclRule[],
): Promise<AclRule[]> {
  const wanted = Object.entries(queueTopicNames(queue)).filter(
    ([, topic]) =>
      topic !== queue && !topicNameProblem(topic) && rules.some(({ name }) => name === topic),
  );
  const described = await admin.describeTopics(
    wanted.map(([, topic]) => topic),
    { signal },
  );
  const foreign = new Set<string>();
  for (const [role, name] of wanted) {
    const topic = described.find((it) => it.name === name);
    if (
      topic?.ok &&
      !(topic.role?.role === role && (role === "letters" || topic.role.owner === queue))
    ) {
      foreign.add(name).add(deadLetterMarksGroup(topic));
      terminal.note(
        `The topic ${name} is left out, because it has no role in the queue. If it is the queue's, run \`${pasteable`millrace topics role ${name} --set ${role} --owner ${queue}`}\`, and repeat this command.`,
      );
    } else if (topic?.ok === false && topic.error.code !== "UNKNOWN_TOPIC_OR_PARTITION") {
      terminal.note(
        `The ACLs cover the topic ${name}, whose role you cannot see (${topic.error.code}).`,
      );
    }
  }
  return rules.filter(({ name }) => !foreign.has(name));
}

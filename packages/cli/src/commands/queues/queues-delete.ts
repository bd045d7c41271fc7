// `millrace queues delete NAME`: deletes a defined queue, which is a group and a topic of one name,
// with its results, its dead letters and its settings. Deleting only the group would make a later worker run all finished jobs again.

import { type Admin, deleteDefinedQueue } from "@millrace/client-admin";
import { pasteable, stepsTopicOf, wakesQueueOf } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { CliError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { showRemoval } from "../../terminal/removal.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { describeSideTopics, sideTopicsOf } from "./side-topics.js";
import { dependentsOf, describeLosses, describeReaders } from "./topic-dependents.js";

interface DeleteOptions extends ClientOptions {
  readonly yes?: boolean;
  readonly keepDeadLetters?: boolean;
}

/** Refuses a queue with workers, or with the wake jobs of another queue, which would miss its notifications. */
async function assertUnused(
  admin: Admin,
  name: string,
  existing: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  const role = existing.has(name) ? (await admin.describeTopic(name, { signal })).role : null;
  if (role?.role === "wakes" && existing.has(role.owner)) {
    const message = `${name} has the wake jobs of the queue ${role.owner}, whose workers run them.`;
    throw new CliError(escapeControls(message), {
      hint: `To delete both: ${pasteable`millrace queues delete ${role.owner}`}`,
    });
  }
  const { members } = await admin.describeGroup(name, { signal });
  if (members.length > 0) {
    throw new CliError(
      `The queue ${escapeControls(name)} has ${counted(members.length, "worker")}.`,
      {
        hint: "Stop its workers first.",
      },
    );
  }
}

async function deleteQueue(
  context: CommandContext,
  name: string,
  options: DeleteOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const shown = escapeControls(name);
  await withAdmin(context, options, async (admin, client) => {
    // An interrupted run may have deleted the topic already.
    const existing = new Set((await admin.listTopics({ signal })).map((topic) => topic.name));
    const hasTopic = existing.has(name);
    const partitions = await admin.describeQueue(name, { signal });
    if ((hasTopic && partitions.length === 0) || partitions.some(({ topic }) => topic !== name)) {
      throw new CliError(`The queue ${shown} does not read just the topic of its own name.`, {
        hint: `Delete its topics by name, and then its group: ${pasteable`millrace groups delete ${name}`}`,
      });
    }
    await assertUnused(admin, name, existing, signal);
    const jobs = partitions.reduce((sum, it) => sum + it.waiting + it.running + it.delayed, 0);
    const dependents = hasTopic
      ? await dependentsOf(admin, name, signal)
      : { delayedJobs: 0, schedules: [], otherGroups: [] };
    const losses = `${counted(jobs, "unfinished job")}, ${describeLosses(dependents)}`;
    const keepsDeadLetters = options.keepDeadLetters === true;
    const { foreign, own } = await sideTopicsOf({ admin, client, signal }, name, {
      existing,
      keepsDeadLetters,
    });
    // The wake jobs go or stay with the steps.
    const wakesBeside = (topics: readonly string[]): string[] =>
      [wakesQueueOf(name)].filter((it) => existing.has(it) && topics.includes(stepsTopicOf(name)));
    const wakes = wakesBeside(own);
    const kept = [...foreign, ...wakesBeside(foreign)];
    const readers = `${describeSideTopics([...own, ...wakes])}${describeReaders(dependents)}`;
    const topics = hasTopic ? [name, ...own] : own;
    await showRemoval(context, client, { kind: "deleteTopics", topics: [...topics, ...wakes] });
    if (jobs > 0 && existing.has(wakesQueueOf(name))) {
      terminal.note(
        "Any children of its unfinished jobs go on. To end them too, clear the queue first, while a worker runs.",
      );
    }
    const question = `Permanently delete the queue ${shown} and its topic?${readers}`;
    if (!(await isConfirmed(context, options, question, "deleted"))) {
      return;
    }
    if (own.includes(stepsTopicOf(name))) {
      await deleteDefinedQueue(client, { queue: wakesQueueOf(name), topics: wakes }, { signal });
    }
    await deleteDefinedQueue(client, { queue: name, topics }, { signal });
    terminal.out(
      options.json
        ? jsonText({
            queue: name,
            ...dependents,
            deletedTopics: [...own, ...wakes],
            keptTopics: kept,
          })
        : `Deleted queue ${shown}, with ${losses}.${readers}`,
    );
    for (const topic of kept) {
      terminal.note(
        `The topic ${topic} stays, because it may have another purpose, or cannot be read. To delete it: ${pasteable`millrace topics delete ${topic}`}`,
      );
    }
  });
}

export const queuesDeleteCommand: Definition = (command) =>
  command
    .argument("<queue>", "a queue of defineQueue")
    .option("--keep-dead-letters", "leave the topic of its dead letters")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace queues delete emails"])
    .runs(deleteQueue);

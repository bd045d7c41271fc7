// `millrace queues delete NAME`: deletes a defined queue, which is a group and a topic of one name,
// with its results, its dead letters and its settings. Deleting only the group would make a later worker run all finished jobs again.

import { deleteDefinedQueue } from "@millrace/client-admin";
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
    const { members } = await admin.describeGroup(name, { signal });
    if (members.length > 0) {
      throw new CliError(`The queue ${shown} has ${counted(members.length, "worker")}.`, {
        hint: "Stop its workers first.",
      });
    }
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
    const wakes = [wakesQueueOf(name)].filter(
      (it) => existing.has(it) && own.includes(stepsTopicOf(name)),
    );
    const readers = `${describeSideTopics([...own, ...wakes])}${describeReaders(dependents)}`;
    const topics = hasTopic ? [name, ...own] : own;
    await showRemoval(context, client, { kind: "deleteTopics", topics: [...topics, ...wakes] });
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
            keptTopics: foreign,
          })
        : `Deleted queue ${shown}, with ${losses}.${readers}`,
    );
    for (const topic of foreign) {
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

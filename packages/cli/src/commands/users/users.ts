// `millrace users ...`: who may log in.

import { Admin } from "@millrace/client-admin";
import { Argument, Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { readNewPassword } from "../../terminal/password.js";

type Options = ClientOptions & OutputOptions;

const userArgument = new Argument("<name>", "the user");

async function listUsers(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const users = await withClient(context, options, (client) =>
    new Admin({ client }).users.list({ signal }),
  );
  if (options.json) {
    terminal.out(jsonText(users));
  } else if (users.length === 0) {
    terminal.note("There are no users yet. `millrace users create NAME` creates one.");
  } else {
    terminal.out(users.map(({ name }) => name).join("\n"));
  }
}

async function setPassword(
  context: CommandContext,
  name: string,
  options: Options & { readonly isNew: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const { isNew } = options;
  const password = await readNewPassword(context, name);
  await withClient(context, options, (client) => {
    const { users } = new Admin({ client });
    return users[isNew ? "create" : "setPassword"](name, password, { signal });
  });
  const text = isNew ? `Created user ${name}.` : `User ${name} has a new password.`;
  terminal.out(options.json ? jsonText({ name }) : text);
  if (isNew) {
    terminal.note(`\`millrace acls add ${name} read topic:NAME\` lets it read; --help has more.`);
  }
}

async function deleteUser(
  context: CommandContext,
  name: string,
  options: Options & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const question = `Delete the user ${name}, and close its connections?`;
  if (options.yes !== true && !(await confirm(context, question))) {
    terminal.note("Nothing was deleted.");
    return;
  }
  await withClient(context, options, (client) =>
    new Admin({ client }).users.delete(name, { signal }),
  );
  terminal.out(options.json ? jsonText({ name }) : `Deleted user ${name}.`);
}

export function usersListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list users")
    .action((options: Options) => listUsers(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace users list"]);
}

export function usersCreateCommand(context: CommandContext): Command {
  const command = new Command("create")
    .description("create a user; the password is typed, or read from standard input")
    .addArgument(userArgument)
    .action((name: string, options: Options) =>
      setPassword(context, name, { ...options, isNew: true }),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace users create alice",
    "millrace users create billing < billing.password",
  ]);
}

export function usersPasswordCommand(context: CommandContext): Command {
  const command = new Command("password")
    .description("change a user's password; connections with the old one are closed")
    .addArgument(userArgument)
    .action((name: string, options: Options) =>
      setPassword(context, name, { ...options, isNew: false }),
    );
  addClientOptions(command, context);
  return addExamples(command, ["millrace users password alice"]);
}

export function usersDeleteCommand(context: CommandContext): Command {
  const command = new Command("delete")
    .description("delete a user, and close its connections")
    .addArgument(userArgument)
    .option("-y, --yes", "do not ask")
    .action((name: string, options: Options) => deleteUser(context, name, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace users delete alice --yes"]);
}

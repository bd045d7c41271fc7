// `millrace users ...`: who may log in.

import { pasteable } from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { readNewPassword } from "../../terminal/password.js";
import { withAdmin } from "../../with-admin.js";

async function listUsers(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const users = await withAdmin(context, options, (admin) => admin.users.list({ signal }));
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
  options: ClientOptions & { readonly isNew: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const { isNew } = options;
  const password = await readNewPassword(context, name);
  await withAdmin(context, options, ({ users }) =>
    users[isNew ? "create" : "setPassword"](name, password, { signal }),
  );
  const text = isNew ? `Created user ${name}.` : `User ${name} has a new password.`;
  terminal.out(options.json ? jsonText({ name }) : text);
  if (isNew) {
    terminal.note(
      `\`${pasteable`millrace acls add ${name} read topic:NAME`}\` lets it read; --help has more.`,
    );
  }
}

async function deleteUser(
  context: CommandContext,
  name: string,
  options: ClientOptions & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const question = `Delete the user ${name}, and close its connections?`;
  if (!(await isConfirmed(context, options, question, "deleted"))) {
    return;
  }
  await withAdmin(context, options, (admin) => admin.users.delete(name, { signal }));
  terminal.out(options.json ? jsonText({ name }) : `Deleted user ${name}.`);
}

export const usersListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace users list"]).runs(listUsers);

export const usersCreateCommand: Definition = (command) =>
  command
    .argument("<name>", "the user")
    .clientOptions()
    .examples(["millrace users create alice", "millrace users create billing < billing.password"])
    .runs((context, name: string, options: ClientOptions) =>
      setPassword(context, name, { ...options, isNew: true }),
    );

export const usersPasswordCommand: Definition = (command) =>
  command
    .argument("<name>", "the user")
    .clientOptions()
    .examples(["millrace users password alice"])
    .runs((context, name: string, options: ClientOptions) =>
      setPassword(context, name, { ...options, isNew: false }),
    );

export const usersDeleteCommand: Definition = (command) =>
  command
    .argument("<name>", "the user")
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples(["millrace users delete alice --yes"])
    .runs(deleteUser);

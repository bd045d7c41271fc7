// `millrace acls ...`: who may do what.

import { Admin } from "@millrace/client-admin";
import { type AclRule, resourceText } from "@millrace/protocol";
import { Argument, Command } from "commander";
import { usageError } from "../../cli-error.js";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { confirm } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { parseRight } from "./wording.js";

type Options = ClientOptions & OutputOptions;
type RuleOptions = Options & { readonly deny?: boolean };

const user = "the user; * for all, ANONYMOUS for clients that have not logged in";
const right = "the operations and their resource: read,write topic:orders";

const withAcls = <T>(
  context: CommandContext,
  options: Options,
  work: (acls: Admin["acls"]) => Promise<T>,
): Promise<T> => withClient(context, options, (client) => work(new Admin({ client }).acls));

const rulesOf = (principal: string, words: readonly string[], deny?: boolean): AclRule[] =>
  parseRight(words).map((each) => ({ principal, effect: deny ? "deny" : "allow", ...each }));

function ruleTable({ terminal }: CommandContext, rules: readonly AclRule[]): string {
  const { colors, columns: width } = terminal;
  const columns = [
    { title: "User", value: (rule: AclRule) => escapeControls(rule.principal) },
    { title: "Effect", value: (rule: AclRule) => rule.effect },
    { title: "Operation", value: (rule: AclRule) => rule.operation },
    {
      title: "Resource",
      value: (rule: AclRule) => escapeControls(resourceText(rule)),
      isFlexible: true,
    },
  ];
  return renderTable(rules, columns, { colors, width });
}

async function listAcls(
  context: CommandContext,
  principal: string | undefined,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const { isEnforced, rules } = await withAcls(context, options, (acls) => acls.list({ signal }));
  const shown = rules.filter((rule) => principal === undefined || rule.principal === principal);
  if (options.json) {
    terminal.out(jsonText({ isEnforced, rules: shown }));
    return;
  }
  if (!isEnforced) {
    terminal.note(
      "ACLs are not enforced: every client has all permissions. `millrace acls enforce` enforces them.",
    );
  }
  if (shown.length === 0) {
    terminal.note("There are no ACLs. `millrace acls add USER read topic:NAME` creates one.");
  } else {
    terminal.out(ruleTable(context, shown));
  }
}

async function addAcls(
  context: CommandContext,
  { principal, words }: { readonly principal: string; readonly words: readonly string[] },
  options: RuleOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const rules = rulesOf(principal, words, options.deny);
  const isKnown = await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
    await admin.acls.add(rules, { signal });
    const users = isForAll(principal) ? [] : await admin.users.list({ signal });
    return isForAll(principal) || users.some(({ name }) => name === principal);
  });
  terminal.out(options.json ? jsonText(rules) : ruleTable(context, rules));
  if (!isKnown) {
    const name = escapeControls(principal);
    terminal.note(
      `There is no user ${name} with a password here (\`millrace users list\`). The ACL applies once the user is created, or logs in by a certificate or an identity provider.`,
    );
  }
}

const isForAll = (principal: string): boolean => principal === "*" || principal === "ANONYMOUS";

async function removeAcls(
  context: CommandContext,
  { principal, words }: { readonly principal: string; readonly words: readonly string[] },
  options: RuleOptions & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const named = words.length === 0 ? undefined : rulesOf(principal, words, options.deny);
  const isAll = named === undefined;
  if (
    isAll &&
    options.yes !== true &&
    !(await confirm(context, `Delete all ACLs of ${principal}?`))
  ) {
    terminal.note("Nothing was deleted.");
    return;
  }
  const removed = await withAcls(context, options, async (acls) => {
    const { rules } = await acls.list({ signal });
    const found = rules.filter(
      (rule) =>
        rule.principal === principal &&
        (isAll || named.some((one) => textOf(one) === textOf(rule))),
    );
    await acls.remove(found, { signal });
    return found;
  });
  if (options.json) {
    terminal.out(jsonText(removed));
  } else if (removed.length === 0) {
    terminal.note(
      `There is no such ACL. \`millrace acls list ${principal}\` lists the existing ones.`,
    );
  } else {
    terminal.out(ruleTable(context, removed));
  }
}

const textOf = (rule: AclRule): string => `${rule.effect} ${rule.operation} ${resourceText(rule)}`;

async function checkAccess(
  context: CommandContext,
  { principal, words }: { readonly principal: string; readonly words: readonly string[] },
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const [asked, ...more] = parseRight(words);
  if (asked === undefined || more.length > 0 || asked.patternType === "prefixed") {
    throw usageError("ask about one operation on one resource, as in: read topic:orders");
  }
  const { name, operation, resourceType } = asked;
  const question = { principal, operation, resourceType, name };
  const verdict = await withAcls(context, options, (acls) => acls.check(question, { signal }));
  const { colors } = terminal;
  const word = verdict.isAllowed ? colors.green("yes") : colors.red("no");
  terminal.out(options.json ? jsonText(verdict) : `${word}: ${verdict.reason}`);
  if (!verdict.isAllowed) {
    context.exitCode = exitCodes.FAILURE;
  }
}

async function enforceAcls(
  context: CommandContext,
  options: Options & { readonly off?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const isEnforced = options.off !== true;
  await withAcls(context, options, (acls) => acls.enforce(isEnforced, { signal }));
  const text = isEnforced
    ? "From now on users may only do what ACLs allow."
    : "From now on every client may do everything.";
  terminal.out(options.json ? jsonText({ isEnforced }) : text);
}

export function aclsListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list ACLs, and whether they are enforced")
    .addArgument(new Argument("[user]", "only those of this user"))
    .action((principal: string | undefined, options: Options) =>
      listAcls(context, principal, options),
    );
  addClientOptions(command, context);
  return addExamples(command, ["millrace acls list", "millrace acls list billing"]);
}

export function aclsAddCommand(context: CommandContext): Command {
  const command = new Command("add")
    .description("let a user do something, or deny it")
    .addArgument(new Argument("<user>", user))
    .addArgument(new Argument("<right...>", right))
    .option("--deny", "deny the operations; a deny overrides every allow")
    .action((principal: string, words: readonly string[], options: RuleOptions) =>
      addAcls(context, { principal, words }, options),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace acls add billing read 'topic:orders-*'",
    "millrace acls add billing read group:billing",
    "millrace acls add shop write,create topic:orders",
    "millrace acls add prometheus describe cluster",
    "millrace acls add alice everything",
  ]);
}

export function aclsRemoveCommand(context: CommandContext): Command {
  const command = new Command("remove")
    .description("delete ACLs")
    .addArgument(new Argument("<user>", user))
    .addArgument(new Argument("[right...]", `${right}; without it all`))
    .option("--deny", "those that deny")
    .option("-y, --yes", "do not ask")
    .action((principal: string, words: readonly string[], options: RuleOptions) =>
      removeAcls(context, { principal, words }, options),
    );
  addClientOptions(command, context);
  return addExamples(command, [
    "millrace acls remove billing read 'topic:orders-*'",
    "millrace acls remove billing --yes",
  ]);
}

export function aclsCheckCommand(context: CommandContext): Command {
  const command = new Command("check")
    .description("whether a user may do something, and why")
    .addArgument(new Argument("<user>", user))
    .addArgument(new Argument("<right...>", "one operation and one resource"))
    .action((principal: string, words: readonly string[], options: Options) =>
      checkAccess(context, { principal, words }, options),
    );
  addClientOptions(command, context);
  return addExamples(command, ["millrace acls check billing read topic:orders-paid"]);
}

export function aclsEnforceCommand(context: CommandContext): Command {
  const command = new Command("enforce")
    .description("turn ACL enforcement on or off")
    .option("--off", "every client may do everything again")
    .action((options: Options) => enforceAcls(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace acls enforce"]);
}

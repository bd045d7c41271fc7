// `millrace acls ...`: who may do what.

import type { AclListing } from "@millrace/client-admin";
import { type AclRule, pasteable, reasonOf, resourceText } from "@millrace/protocol";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { isConfirmed } from "../../terminal/confirm.js";
import { jsonText } from "../../terminal/json.js";
import { printList, printTable } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { parseQueueParts, queueIn, withoutForeignTopics } from "./queue-parts.js";
import { parseRight } from "./wording.js";

type RuleOptions = ClientOptions & { readonly deny?: boolean; readonly literal?: boolean };

const user = "the user; * for all, ANONYMOUS for clients that have not logged in";
const literal = "a * at the end of the name is part of the name, and no wildcard";
const right = "the operations and their resource: read,write topic:orders";
const DASH_HINT =
  "For a user whose name begins with a dash, write the options, then --, and then the arguments.";

function noteEnforcement({ terminal }: CommandContext, listing: AclListing): void {
  if (listing.isUndecided) {
    terminal.note(
      "ACLs are undecided: those that deny hold, and every user may do all else. A new ACL or superuser does not change that. `millrace acls enforce` enforces them, and `--off` turns them off.",
    );
  } else if (!listing.isEnforced) {
    terminal.note(
      "ACLs are not enforced: every client has all permissions. `millrace acls enforce` enforces them.",
    );
  }
}

function rulesOf(
  principal: string,
  words: readonly string[],
  { deny, literal }: RuleOptions,
): AclRule[] {
  const queue = queueIn(words);
  if (queue !== undefined && deny) {
    throw usageError(
      "--deny takes a topic or a group, because the parts of a queue share their rights",
    );
  }
  const rights = queue === undefined ? parseRight(words, literal) : parseQueueParts(words, queue);
  return rights.map((each) => ({ principal, effect: deny ? "deny" : "allow", ...each }));
}

const columns: readonly Column<AclRule>[] = [
  { title: "User", value: (rule) => escapeControls(rule.principal) },
  { title: "Effect", value: (rule) => rule.effect },
  { title: "Operation", value: (rule) => rule.operation },
  { title: "Resource", value: (rule) => escapeControls(resourceText(rule)), isFlexible: true },
];

async function listAcls(
  context: CommandContext,
  principal: string | undefined,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const listing = await withAdmin(context, options, ({ acls }) => acls.list({ signal }));
  const shown = listing.rules.filter(
    (rule) => principal === undefined || rule.principal === principal,
  );
  if (options.json) {
    terminal.out(jsonText({ ...listing, rules: shown }));
    return;
  }
  noteEnforcement(context, listing);
  if (shown.length === 0) {
    terminal.note("There are no ACLs. `millrace acls add USER read topic:NAME` creates one.");
  } else {
    printTable(terminal, shown, columns);
  }
}

async function addAcls(
  context: CommandContext,
  principal: string,
  words: readonly string[],
  options: RuleOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const [named, queue] = [rulesOf(principal, words, options), queueIn(words)];
  const { isKnown, listing, rules } = await withAdmin(context, options, async (admin) => {
    const rules = queue ? await withoutForeignTopics(context, admin, queue, named) : named;
    if (rules.length > 0) {
      await admin.acls.add(rules, { signal });
    }
    const users = isForAll(principal) ? [] : await admin.users.list({ signal });
    // The rules are stored, and may have taken the caller's right to list them.
    const listing = options.json
      ? undefined
      : await admin.acls.list({ signal }).catch((error: unknown) => {
          terminal.note(
            `The ACL is stored, but whether ACLs are enforced is unknown: ${escapeControls(reasonOf(error))}`,
          );
          return undefined;
        });
    return {
      rules,
      listing,
      isKnown: isForAll(principal) || users.some(({ name }) => name === principal),
    };
  });
  if (options.json) {
    terminal.out(jsonText(rules));
  } else {
    printTable(terminal, rules, columns);
  }
  if (listing !== undefined) {
    noteEnforcement(context, listing);
  }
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
  principal: string,
  words: readonly string[],
  options: RuleOptions & { readonly yes?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  if (queueIn(words) !== undefined) {
    throw usageError(
      "the parts of a queue are stored as plain ACLs, which other parts may need too",
      `Remove single ones of \`${pasteable`millrace acls list ${principal}`}\`, or remove all and add the other parts again.`,
    );
  }
  const named = words.length === 0 ? undefined : rulesOf(principal, words, options);
  const isAll = named === undefined;
  const question = `Delete all ACLs of ${principal}?`;
  if (isAll && !(await isConfirmed(context, options, question, "deleted"))) {
    return;
  }
  const removed = await withAdmin(context, options, async ({ acls }) => {
    const { rules } = await acls.list({ signal });
    const isNamed = (rule: AclRule): boolean =>
      isAll ||
      (named.some((one) => textOf(one) === textOf(rule)) &&
        (options.literal !== true || rule.patternType === "literal"));
    const found = rules.filter((rule) => rule.principal === principal && isNamed(rule));
    await acls.remove(found, { signal });
    return found;
  });
  const whenEmpty = `There is no such ACL. \`${pasteable`millrace acls list ${principal}`}\` lists the existing ones.`;
  printList(terminal, options, removed, columns, whenEmpty);
}

const textOf = (rule: AclRule): string => `${rule.effect} ${rule.operation} ${resourceText(rule)}`;

async function checkAccess(
  context: CommandContext,
  principal: string,
  words: readonly string[],
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const [asked, ...more] = parseRight(words);
  if (asked === undefined || more.length > 0 || asked.patternType === "prefixed") {
    throw usageError("ask about one operation on one resource, as in: read topic:orders");
  }
  const { name, operation, resourceType } = asked;
  const question = { principal, operation, resourceType, name };
  const access = await withAdmin(context, options, ({ acls }) => acls.check(question, { signal }));
  const { colors } = terminal;
  const word = access.isAllowed ? colors.green("yes") : colors.red("no");
  terminal.out(options.json ? jsonText(access) : `${word}: ${access.reason}`);
  if (!access.isAllowed) {
    context.exitCode = exitCodes.FAILURE;
  }
}

async function enforceAcls(
  context: CommandContext,
  options: ClientOptions & { readonly off?: boolean },
): Promise<void> {
  const { signal, terminal } = context;
  const isEnforced = options.off !== true;
  await withAdmin(context, options, ({ acls }) => acls.enforce(isEnforced, { signal }));
  const text = isEnforced
    ? "From now on users may only do what ACLs allow."
    : "From now on every client may do everything.";
  terminal.out(options.json ? jsonText({ isEnforced }) : text);
}

export const aclsListCommand: Definition = (command) =>
  command
    .argument("[user]", "only those of this user")
    .hint("unknown option", DASH_HINT)
    .clientOptions()
    .examples(["millrace acls list", "millrace acls list billing"])
    .runs(listAcls);

export const aclsAddCommand: Definition = (command) =>
  command
    .argument("<user>", user)
    .hint("unknown option", DASH_HINT)
    .argument(
      "<right...>",
      `${right}; or parts in a queue: sender, worker, viewer, notifier, operator, parent or child, as in sender,viewer queue:mails`,
    )
    .option("--deny", "deny the operations; a deny overrides every allow")
    .option("--literal", literal)
    .clientOptions()
    .examples([
      "millrace acls add billing read 'topic:orders-*'",
      "millrace acls add billing read group:billing",
      "millrace acls add shop write,create topic:orders",
      "millrace acls add mailer worker queue:mails",
      "millrace acls add prometheus describe cluster",
      "millrace acls add alice everything",
      "millrace acls add -- -Xq3 read topic:orders   # a name with a leading dash",
    ])
    .runs(addAcls);

export const aclsRemoveCommand: Definition = (command) =>
  command
    .argument("<user>", user)
    .hint("unknown option", DASH_HINT)
    .argument("[right...]", `${right}; without it all`)
    .option("--deny", "those that deny")
    .option("--literal", literal)
    .option("-y, --yes", "do not ask")
    .clientOptions()
    .examples([
      "millrace acls remove billing read 'topic:orders-*'",
      "millrace acls remove billing --yes",
    ])
    .runs(removeAcls);

export const aclsCheckCommand: Definition = (command) =>
  command
    .argument("<user>", user)
    .hint("unknown option", DASH_HINT)
    .argument("<right...>", "one operation and one resource")
    .clientOptions()
    .examples(["millrace acls check billing read topic:orders-paid"])
    .runs(checkAccess);

export const aclsEnforceCommand: Definition = (command) =>
  command
    .option("--off", "every client may do everything again")
    .clientOptions()
    .examples(["millrace acls enforce"])
    .runs(enforceAcls);

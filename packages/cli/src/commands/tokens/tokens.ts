// `millrace tokens ...`: tokens that act for users.

import type { Admin, TokenListing } from "@millrace/client-admin";
import {
  type AclRule,
  aclCommand,
  rightText,
  type TokenRight,
  wholeOperation,
} from "@millrace/protocol";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatTimestamp } from "../../terminal/numbers.js";
import { printList } from "../../terminal/results.js";
import type { Column } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { withAdmin } from "../../with-admin.js";
import { parseTokenRight } from "../acls/wording.js";

type CreateOptions = ClientOptions & {
  readonly owner?: string;
  readonly lifetime?: number;
  readonly only?: readonly string[];
};

type AclRight = Pick<AclRule, "name" | "operation" | "patternType" | "resourceType">;

const columns: readonly Column<TokenListing>[] = [
  { title: "Token", value: ({ tokenId }) => tokenId },
  { title: "Owner", value: ({ owner }) => escapeControls(owner), isFlexible: true },
  {
    title: "Rights",
    value: ({ rights }) => escapeControls(rights?.map(rightText).join(", ") ?? "the owner's"),
    isFlexible: true,
  },
  { title: "Created", value: ({ createdAtMs }) => formatTimestamp(createdAtMs), isOptional: true },
  { title: "Ends", value: ({ expiresAtMs }) => formatTimestamp(expiresAtMs) },
];

async function createToken(context: CommandContext, options: CreateOptions): Promise<void> {
  const { signal, terminal } = context;
  const { lifetime: lifetimeMs, only, owner } = options;
  const rights = only?.flatMap(parseTokenRight);
  const { created, missing } = await withAdmin(context, options, async (admin) => {
    const lacking = await beyondOwner(admin, owner ?? null, rights ?? [], signal);
    return {
      created: await admin.tokens.create({ owner, lifetimeMs, rights, signal }),
      missing: lacking,
    };
  });
  terminal.out(options.json ? jsonText(created) : created.token);
  terminal.note(
    `It acts for ${created.owner} until ${formatTimestamp(created.expiresAtMs)}, and is shown this once.`,
  );
  for (const right of missing) {
    const { owner: user } = created;
    const command = aclCommand("add", { ...right, principal: user, effect: "allow" });
    const text = `Warning: ${user} lacks the permission "${rightText(right)}", and so does this token. An administrator can grant it: ${command}`;
    terminal.note(escapeControls(text));
  }
}

/** Those of a token's rights that its owner does not have. `owner` null: who is logged in. */
async function beyondOwner(
  { acls }: Admin,
  owner: string | null,
  rights: readonly TokenRight[],
  signal: AbortSignal | undefined,
): Promise<readonly AclRight[]> {
  const missing: AclRight[] = [];
  for (const { keyPrefix: _, operation: named, ...resource } of rights) {
    const { name, patternType, resourceType } = resource;
    const operation = wholeOperation(named);
    // Only a rule for all names with this beginning covers them.
    const asked = patternType === "prefixed" ? `${name}*` : name;
    const question = { principal: owner, operation, resourceType, name: asked };
    if (!(await acls.check(question, { signal })).isAllowed) {
      missing.push({ ...resource, operation });
    }
  }
  return missing;
}

async function listTokens(context: CommandContext, options: ClientOptions): Promise<void> {
  const { signal, terminal } = context;
  const tokens = await withAdmin(context, options, (admin) => admin.tokens.list({ signal }));
  const whenEmpty = "There are no tokens. `millrace tokens create` creates one.";
  printList(terminal, options, tokens, columns, whenEmpty);
}

async function revokeToken(
  context: CommandContext,
  tokenId: string,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  await withAdmin(context, options, (admin) => admin.tokens.revoke(tokenId, { signal }));
  terminal.out(options.json ? jsonText({ tokenId }) : `Revoked ${tokenId}.`);
}

export const tokensCreateCommand: Definition = (command) =>
  command
    .option("--owner <user>", "the user that it acts for (default: who is logged in)")
    .option("--lifetime <duration>", "the token's lifetime (default: 1h)", parseDurationMs)
    .option(
      "--only <right...>",
      'the most that it may do: "read topic:orders-*"; not more than its owner',
    )
    .clientOptions()
    .examples([
      'millrace tokens create --lifetime 15m --only "read topic:prices"',
      'millrace tokens create --only "write topic:notes keys:user-42/*"',
      'millrace tokens create --only "read topic:inbox keys:user-42/*"',
      "millrace tokens create --owner shop --lifetime 90d > shop.token",
    ])
    .runs(createToken);

export const tokensListCommand: Definition = (command) =>
  command.clientOptions().examples(["millrace tokens list"]).runs(listTokens);

export const tokensRevokeCommand: Definition = (command) =>
  command
    .argument("<id>", "the token's id, as `tokens list` shows it")
    .clientOptions()
    .examples(["millrace tokens revoke mrt_0123456789abcdef"])
    .runs(revokeToken);

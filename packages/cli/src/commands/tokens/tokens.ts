// `millrace tokens ...`: tokens that act for users.

import { Admin, type TokenListing } from "@millrace/client-admin";
import { type AclRule, resourceText, rightText, type TokenRight } from "@millrace/protocol";
import { Command } from "commander";
import { withClient } from "../../client.js";
import type { CommandContext } from "../../context.js";
import {
  addClientOptions,
  addExamples,
  type ClientOptions,
  type OutputOptions,
} from "../../options.js";
import { parseDurationMs } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { formatTimestamp } from "../../terminal/numbers.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls } from "../../terminal/text.js";
import { parseTokenRight } from "../acls/wording.js";

type Options = ClientOptions & OutputOptions;
type CreateOptions = Options & {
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
  const { created, missing } = await withClient(context, options, async (client) => {
    const admin = new Admin({ client });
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
    const text = `Warning: ${user} lacks the permission "${rightText(right)}", and so does this token. An administrator can grant it: millrace acls add '${user}' ${right.operation} '${resourceText(right)}'`;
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
    const operation = named === "writeKeys" ? "write" : named;
    // Only a rule for all names with this beginning covers them.
    const asked = patternType === "prefixed" ? `${name}*` : name;
    const question = { principal: owner, operation, resourceType, name: asked };
    if (!(await acls.check(question, { signal })).isAllowed) {
      missing.push({ ...resource, operation });
    }
  }
  return missing;
}

async function listTokens(context: CommandContext, options: Options): Promise<void> {
  const { signal, terminal } = context;
  const tokens = await withClient(context, options, (client) =>
    new Admin({ client }).tokens.list({ signal }),
  );
  if (options.json) {
    terminal.out(jsonText(tokens));
  } else if (tokens.length === 0) {
    terminal.note("There are no tokens. `millrace tokens create` creates one.");
  } else {
    const { colors, columns: width } = terminal;
    terminal.out(renderTable(tokens, columns, { colors, width }));
  }
}

async function revokeToken(
  context: CommandContext,
  tokenId: string,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  await withClient(context, options, (client) =>
    new Admin({ client }).tokens.revoke(tokenId, { signal }),
  );
  terminal.out(options.json ? jsonText({ tokenId }) : `Revoked ${tokenId}.`);
}

export function tokensCreateCommand(context: CommandContext): Command {
  const command = new Command("create")
    .description("create a token for a web page or a program; it is printed this once")
    .option("--owner <user>", "the user that it acts for (default: who is logged in)")
    .option("--lifetime <duration>", "the token's lifetime (default: 1h)", parseDurationMs)
    .option(
      "--only <right...>",
      'the most that it may do: "read topic:orders-*"; not more than its owner',
    )
    .action((options: CreateOptions) => createToken(context, options));
  addClientOptions(command, context);
  return addExamples(command, [
    'millrace tokens create --lifetime 15m --only "read topic:prices"',
    'millrace tokens create --only "write topic:notes keys:user-42/*"',
    "millrace tokens create --owner shop --lifetime 90d > shop.token",
  ]);
}

export function tokensListCommand(context: CommandContext): Command {
  const command = new Command("list")
    .description("list tokens with their owners and expiry")
    .action((options: Options) => listTokens(context, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace tokens list"]);
}

export function tokensRevokeCommand(context: CommandContext): Command {
  const command = new Command("revoke")
    .description("revoke a token, and close its connections")
    .argument("<id>", "the token's id, as `tokens list` shows it")
    .action((tokenId: string, options: Options) => revokeToken(context, tokenId, options));
  addClientOptions(command, context);
  return addExamples(command, ["millrace tokens revoke mrt_0123456789abcdef"]);
}

// Tokens: whom they act for, what they may do, and when they end.

import { type CreatedToken, rightText, type TokenListing } from "millrace";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { useHold } from "../data/actions.js";
import { admin } from "../data/cluster.js";
import { duration, fullTime, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { storedSession } from "../data/session.js";
import { pasteable } from "../data/shared.js";
import { confirmPassword } from "../login/password-prompt.js";
import { Button, Empty, Missing, Problem, Snippet } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";
import { NameField } from "../ui/fields.js";
import { Select } from "../ui/select.js";
import { type Column, Table } from "../ui/table.js";
import { Command } from "../views/command.js";
import { actionColumn, ConfirmRemoval, type Removal } from "./parts.js";
import { RightFields } from "./right-fields.js";
import { type Right, rightOf, type TypedRight } from "./rights.js";

const rightsOf = ({ rights }: TokenListing): string =>
  rights === null ? "all that its owner may" : rights.map(rightText).join(", ") || "nothing";

const columnsFor = (revoke: (token: TokenListing) => void): readonly Column<TokenListing>[] => [
  {
    title: "Rights",
    class: "wide",
    cell: (token) => <span title={rightsOf(token)}>{rightsOf(token)}</span>,
  },
  {
    title: "Owner",
    cell: ({ owner, tokenId }) => (
      <>
        {owner} {tokenId === storedSession()?.tokenId && <em>this login</em>}
      </>
    ),
  },
  { title: "Token", class: "data minor", cell: ({ tokenId }) => tokenId },
  {
    title: "Ends",
    cell: ({ expiresAtMs }) => (
      <time title={fullTime(expiresAtMs)}>in {duration(expiresAtMs - Date.now())}</time>
    ),
  },
  actionColumn("Revoke", ({ tokenId }) => tokenId, revoke),
];

export function TokensView(): JSX.Element {
  const { data, error } = usePolling(() => admin.tokens.list(), 5_000);
  const [isCreating, setCreating] = useState(false);
  const [created, setCreated] = useState<CreatedToken>();
  const [removal, setRemoval] = useState<Removal>();
  if (data === undefined) {
    return <Missing what="tokens" error={error} />;
  }
  const revoke = ({ owner, tokenId }: TokenListing): void =>
    setRemoval({
      title: "Revoke this token?",
      action: "Revoke it",
      command: pasteable`millrace tokens revoke ${tokenId}`,
      effect:
        tokenId === storedSession()?.tokenId
          ? "This browser's stored login uses this token, and ends with it."
          : `The token stops working for ${owner}, and its connections are closed.`,
      run: async () => {
        await confirmPassword();
        await admin.tokens.revoke(tokenId);
      },
    });
  return (
    <>
      <div class="head">
        <span class="fill">{data.length === 0 ? "" : plural(data.length, "token")}</span>
        <Button icon="plus" look="main" onClick={() => setCreating(true)}>
          Create a token…
        </Button>
      </div>
      {created && <NewToken key={created.tokenId} created={created} listed={data} />}
      {data.length === 0 ? (
        <Empty title="No tokens">
          <p>
            A token lets a web page or a program act for a user, without the password and for a
            time.
          </p>
        </Empty>
      ) : (
        <Table
          class="tall"
          label="Tokens"
          columns={columnsFor(revoke)}
          rows={[...data].reverse()}
          keyOf={({ tokenId }) => tokenId}
        />
      )}
      {isCreating ? (
        <CreateToken onClose={() => setCreating(false)} onCreated={setCreated} />
      ) : null}
      {removal === undefined ? null : (
        <ConfirmRemoval removal={removal} onClose={() => setRemoval(undefined)} />
      )}
    </>
  );
}

function NewToken(props: {
  readonly created: CreatedToken;
  readonly listed: readonly TokenListing[];
}): JSX.Element {
  const { expiresAtMs, owner, token, tokenId } = props.created;
  const isListed = props.listed.some((each) => each.tokenId === tokenId);
  // The list lacks the token also until its first renewal.
  const wasListed = useRef(false);
  wasListed.current ||= isListed;
  useHold();
  return wasListed.current && !isListed ? (
    <p role="status">The new token was revoked, or has expired.</p>
  ) : (
    <section role="status">
      <p>
        <b>Copy this token now: it is shown this once.</b> It acts for {owner} until{" "}
        {fullTime(expiresAtMs)}.
      </p>
      <Snippet label="the token" code={token} />
    </section>
  );
}

/** A token may do no more than its owner. A pattern is checked with its shortest name. */
function MissingRight({
  owner,
  right,
}: {
  readonly owner: string;
  readonly right: Right;
}): JSX.Element {
  const { name, operation, resourceType } = right;
  const question = { principal: owner || null, operation, resourceType, name };
  const { data } = usePolling(() => admin.acls.check(question), 0, question);
  const warning = `The owner lacks the right ${rightText(right)}, so the token cannot use it either.`;
  return <Problem error={data?.isAllowed === false ? warning : undefined} />;
}

const HOUR_MS = 3_600_000;
const lifetimes = [
  ["15m", "15 minutes", HOUR_MS / 4],
  ["1h", "an hour", HOUR_MS],
  ["1d", "a day", 24 * HOUR_MS],
  ["30d", "30 days", 720 * HOUR_MS],
  ["365d", "a year", 8_760 * HOUR_MS],
] as const;

function CreateToken({
  onClose,
  onCreated,
}: {
  readonly onClose: () => void;
  readonly onCreated: (token: CreatedToken) => void;
}): JSX.Element {
  const [owner, setOwner] = useState("");
  const [lifetime, setLifetime] = useState(1);
  const [isNarrow, setNarrow] = useState(true);
  const [typed, setTyped] = useState<TypedRight>({
    operation: "read",
    resourceType: "topic",
    name: "",
  });
  const right = isNarrow ? rightOf(typed) : undefined;
  const [text, , lifetimeMs] = lifetimes[lifetime] ?? lifetimes[1];
  const create = async (): Promise<void> => {
    const whose = owner === "" ? {} : { owner };
    const rights = right === undefined ? {} : { rights: [right] };
    await confirmPassword();
    onCreated(await admin.tokens.create({ lifetimeMs, ...whose, ...rights }));
    onClose();
  };
  const owned = owner === "" ? [] : ["--owner", owner];
  const only = right === undefined ? [] : ["--only", rightText(right)];
  const command = pasteable`millrace tokens create ${owned} --lifetime ${text} ${only}`;
  return (
    <Dialog title="Create a token" onClose={onClose}>
      <Form action="Create" disabled={isNarrow && right === undefined} onSubmit={create}>
        <div class="row">
          <NameField
            label="Acts for"
            hint="A user. Without one: you."
            value={owner}
            onChange={setOwner}
          />
          <Field label="Ends after">
            <Select
              options={lifetimes.map(([, label], index) => [index, label])}
              value={lifetime}
              onChange={setLifetime}
            />
          </Field>
        </div>
        <label class="check">
          <input
            type="checkbox"
            checked={isNarrow}
            onChange={(event) => setNarrow(event.currentTarget.checked)}
          />
          It may do only one thing, and not all that its owner may
        </label>
        {isNarrow ? <RightFields typed={typed} onChange={setTyped} /> : null}
        {right && <MissingRight owner={owner} right={right} />}
        <Command text={command} />
      </Form>
    </Dialog>
  );
}

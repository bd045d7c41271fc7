// One user: may it do that, and why? And the rules that say so.

import { type AclRule, rightText } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { usePolling } from "../data/polling.js";
import { go, link } from "../data/router.js";
import { aclCommand, pasteable } from "../data/shared.js";
import { confirmPassword } from "../login/password-prompt.js";
import { Button, Choices, Missing, notify, Problem, State } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { type Column, Table } from "../ui/table.js";
import { Command } from "../views/command.js";
import { actionColumn, ConfirmRemoval, NewPassword, type Removal } from "./parts.js";
import { loginOf, readPrincipals } from "./principals.js";
import { RightFields } from "./right-fields.js";
import { type Right, rightOf, type TypedRight } from "./rights.js";

const columnsFor = (remove: (rule: AclRule) => void): readonly Column<AclRule>[] => [
  { title: "Right", class: "data wide", cell: (rule) => rightText(rule) },
  {
    title: "Effect",
    cell: ({ effect }) => (
      <State tone={effect === "allow" ? "good" : "bad"}>
        {effect === "allow" ? "allowed" : "denied"}
      </State>
    ),
  },
  actionColumn("Remove", (rule) => `the ACL ${rightText(rule)}`, remove),
];

export function UserView({ name }: { readonly name: string }): JSX.Element {
  const { data, error } = usePolling(readPrincipals, 5_000);
  const [removal, setRemoval] = useState<Removal>();
  const [isChanging, setChanging] = useState(false);
  if (data === undefined) {
    return <Missing what="users and their permissions" error={error} />;
  }
  const { hasPassword, rules } = data.all.get(name) ?? { hasPassword: false, rules: [] };
  const removeRule = (rule: AclRule): void =>
    setRemoval({
      title: "Remove this ACL?",
      action: "Remove it",
      command: aclCommand("remove", rule),
      effect: "It counts from the next request on, also on connections that are open.",
      run: async () => {
        await confirmPassword();
        await admin.acls.remove([rule]);
      },
    });
  const deleteUser = (): void =>
    setRemoval({
      title: `Delete ${name}?`,
      action: "Delete",
      command: pasteable`millrace users delete ${name}`,
      effect: "Its connections are closed. Its ACLs, tokens and quotas are deleted.",
      run: async () => {
        await confirmPassword();
        await admin.users.delete(name);
        go(link(["access"]));
        notify(`${name} is deleted.`);
      },
    });
  return (
    <>
      <div class="head">
        <h1>
          <a href={link(["access"])}>Access</a> <span>/</span> {name}
        </h1>
        <span class="fill facts">{loginOf({ name, hasPassword })}</span>
        {hasPassword ? (
          <>
            <Button onClick={() => setChanging(true)}>Change the password…</Button>
            <Button
              icon="trash"
              look="bare"
              aria-label="Delete the user"
              title="Delete the user"
              onClick={deleteUser}
            />
          </>
        ) : null}
      </div>
      <AskAndAdd name={name} />
      <h2>Rules</h2>
      {rules.length === 0 ? (
        <p class="quiet">There is no rule for {name} yet.</p>
      ) : (
        <Table
          label="Rules"
          columns={columnsFor(removeRule)}
          rows={rules}
          keyOf={(rule) => `${rule.effect} ${rightText(rule)}`}
        />
      )}
      {name !== "*" && data.all.has("*") ? (
        <p class="quiet">
          What is <a href={link(["access", "users", "*"])}>for all users</a> counts, too.
        </p>
      ) : null}
      {isChanging ? <ChangePassword name={name} onClose={() => setChanging(false)} /> : null}
      {removal === undefined ? null : (
        <ConfirmRemoval removal={removal} onClose={() => setRemoval(undefined)} />
      )}
    </>
  );
}

function ChangePassword({
  name,
  onClose,
}: {
  readonly name: string;
  readonly onClose: () => void;
}): JSX.Element {
  const [password, setPassword] = useState("");
  const change = async (): Promise<void> => {
    await confirmPassword();
    await admin.users.setPassword(name, password);
    onClose();
    notify(`${name} has a new password.`);
  };
  return (
    <Dialog title={`A new password for ${name}`} onClose={onClose}>
      <Form action="Change it" disabled={password === ""} onSubmit={change}>
        <NewPassword value={password} onChange={setPassword} />
        <p>
          Connections that have logged in with the old one are closed, and the user's logins to this
          dashboard end.
        </p>
        <Command text={pasteable`millrace users password ${name}`} />
      </Form>
    </Dialog>
  );
}

/** The same three fields ask whether the user may, and make the rule that changes it. */
function AskAndAdd({ name }: { readonly name: string }): JSX.Element {
  const [typed, setTyped] = useState<TypedRight>({
    operation: "read",
    resourceType: "topic",
    name: "",
  });
  const [choice, setChoice] = useState<"allow" | "deny">("allow");
  const right = rightOf(typed);
  const rule = right && { principal: name, effect: choice, ...right };
  const add = async (): Promise<void> => {
    if (rule !== undefined) {
      await confirmPassword();
      await admin.acls.add([rule]);
    }
  };
  return (
    <section class="panel">
      <div class="body">
        <h2>What may {name} do?</h2>
        <Form action="Add this ACL" disabled={rule === undefined} onSubmit={add}>
          <RightFields typed={typed} onChange={setTyped} />
          <AccessCheck name={name} right={right} />
          <div class="foot">
            A new rule can
            <Choices
              label="The ACL will"
              choices={["allow", "deny"]}
              chosen={choice}
              onChoose={setChoice}
            />
            it:
          </div>
          {rule === undefined ? null : <Command text={aclCommand("add", rule)} />}
        </Form>
      </div>
    </section>
  );
}

function AccessCheck({
  name,
  right,
}: {
  readonly name: string;
  readonly right: Right | undefined;
}): JSX.Element {
  const isOne = right !== undefined && right.patternType === "literal" && right.name !== "*";
  const { data, error } = usePolling(
    async () =>
      isOne
        ? admin.acls.check({
            principal: name,
            operation: right.operation,
            resourceType: right.resourceType,
            name: right.name,
          })
        : undefined,
    5_000,
    right,
  );
  if (error !== undefined) {
    return <Problem error={error} />;
  }
  return (
    <p role="status">
      {right === undefined ? (
        <span class="quiet">Type a name to see whether {name} may, and why.</span>
      ) : !isOne ? (
        <span class="quiet">
          This ACL covers many names. Type one of them to check the access of {name}.
        </span>
      ) : data === undefined ? (
        "…"
      ) : (
        <>
          <State tone={data.isAllowed ? "good" : "bad"}>{data.isAllowed ? "Yes" : "No"}</State>:{" "}
          {data.reason}
        </>
      )}
    </p>
  );
}

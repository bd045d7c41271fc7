// The users, and the permissions of each.

import { rightText } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { go, link, route } from "../data/router.js";
import { pasteable } from "../data/shared.js";
import { confirmPassword } from "../login/password-prompt.js";
import { Button, Empty, Missing, notify, State } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { NameField } from "../ui/fields.js";
import { NameFilter } from "../ui/navigation.js";
import { type Column, type Sort, sorted, Table } from "../ui/table.js";
import { Command } from "../views/command.js";
import { NewPassword } from "./parts.js";
import { loginOf, type Principal, readPrincipals } from "./principals.js";

const linkTo = (name: string): string => link(["access", "users", name]);

function Rights({ rules }: Principal): JSX.Element {
  const text = rules
    .map((rule) => `${rule.effect === "deny" ? "not " : ""}${rightText(rule)}`)
    .join(", ");
  return text === "" ? <em>none of its own</em> : <span title={text}>{text}</span>;
}

const columns: readonly Column<Principal>[] = [
  {
    title: "Name",
    class: "name wide",
    sortBy: ({ name }) => name,
    cell: ({ name }) => <a href={linkTo(name)}>{name}</a>,
  },
  { title: "Rights", class: "wide", cell: Rights },
  { title: "Who", class: "minor", sortBy: loginOf, cell: loginOf },
];

export function UsersView(): JSX.Element {
  const { data, error } = usePolling(readPrincipals, 5_000);
  const [isCreating, setCreating] = useState(false);
  const [sort, setSort] = useState<Sort>({ column: "Name", isDescending: false });
  const filter = route.value.query.get("q") ?? "";
  if (data === undefined) {
    return <Missing what="users and their permissions" error={error} />;
  }
  const shown = [...data.all.values()].filter(({ name }) =>
    name.toLowerCase().includes(filter.toLowerCase()),
  );
  return (
    <>
      <div class="head">
        <NameFilter of="users" />
        <span class="fill">{shown.length === 0 ? "" : plural(shown.length, "name")}</span>
        <Button icon="plus" look="main" onClick={() => setCreating(true)}>
          Create a user…
        </Button>
      </div>
      {data.isEnforced ? null : (
        <p>
          <State tone="warn">
            {data.isUndecided ? "Only rules that deny count" : "Rules do not count yet"}
          </State>
          : every client may do everything{data.isUndecided ? " else" : ""}, until{" "}
          <code>millrace acls enforce</code>
        </p>
      )}
      {shown.length > 0 ? (
        <Table
          class="tall"
          label="Users"
          columns={columns}
          rows={sorted(shown, columns, sort)}
          keyOf={({ name }) => name}
          sort={sort}
          onSort={setSort}
          onOpen={({ name }) => go(linkTo(name))}
        />
      ) : filter === "" ? (
        <Empty title="No users yet">
          <p>
            Create the first one and let it do everything. When each program has its user, start the
            brokers with <code>--require-login</code>.
          </p>
        </Empty>
      ) : (
        <Empty title="No user has this in its name">
          <p>
            A user of an identity provider or with a certificate is listed once it has a rule.{" "}
            <a href={linkTo(filter.trim())}>What may {filter.trim()} do?</a>
          </p>
        </Empty>
      )}
      {isCreating ? <CreateUser onClose={() => setCreating(false)} /> : null}
    </>
  );
}

function CreateUser({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  const create = async (): Promise<void> => {
    await confirmPassword();
    await admin.users.create(name, password);
    onClose();
    notify(`${name} can log in.`);
    go(linkTo(name));
  };
  return (
    <Dialog title="Create a user" onClose={onClose}>
      <Form action="Create" disabled={name === "" || password === ""} onSubmit={create}>
        <NameField label="Name" value={name} onChange={setName} />
        <NewPassword value={password} onChange={setPassword} />
        <Command text={pasteable`millrace users create ${name || "NAME"}`} />
      </Form>
    </Dialog>
  );
}

// The shared parts of this view: a column of buttons, a new password, and a confirmation before a deletion.

import type { ComponentChildren, JSX } from "preact";
import { Button } from "../ui/bits.js";
import { Dialog, Form, TextField } from "../ui/dialog.js";
import type { Column } from "../ui/table.js";
import { Command } from "../views/command.js";

/** The last column of a table, with a button that acts on its row. `nameOf` names that row. */
export const actionColumn = <Row,>(
  verb: string,
  nameOf: (row: Row) => string,
  onAct: (row: Row) => void,
): Column<Row> => ({
  title: "",
  class: "number plain",
  cell: (row) => (
    <Button look="link" aria-label={`${verb} ${nameOf(row)}`} onClick={() => onAct(row)}>
      {verb}…
    </Button>
  ),
});

export function NewPassword({
  value,
  onChange,
}: {
  readonly value: string;
  readonly onChange: (value: string) => void;
}): JSX.Element {
  return (
    <TextField
      label="Password"
      hint="At least 15 characters. It does not leave this page: the broker gets a proof of it."
      type="password"
      autocomplete="new-password"
      value={value}
      onChange={onChange}
    />
  );
}

export interface Removal {
  readonly title: string;
  readonly action: string;
  readonly command: string;
  /** The side effects of the action. */
  readonly effect: ComponentChildren;
  readonly run: () => Promise<void>;
}

export function ConfirmRemoval({
  removal: { action, command, effect, run, title },
  onClose,
}: {
  readonly removal: Removal;
  readonly onClose: () => void;
}): JSX.Element {
  const remove = async (): Promise<void> => {
    await run();
    onClose();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <Form action={action} look="danger" onSubmit={remove}>
        <p>{effect}</p>
        <Command text={command} />
      </Form>
    </Dialog>
  );
}

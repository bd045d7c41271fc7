// Asks for the password again before a change that the stored token may not make.

import { signal } from "@preact/signals";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { userName } from "../data/cluster.js";
import { Dialog, Form, TextField } from "../ui/dialog.js";
import { connectAs, isByToken } from "./logins.js";

/** Continues the change that waits for the prompt. */
const waiting = signal<(() => void) | undefined>(undefined);

/** Resolves when the page may change users, tokens and ACLs. Rejects if the prompt is closed. */
export async function confirmPassword(): Promise<void> {
  if (isByToken()) {
    await new Promise<void>((resolve) => {
      waiting.value = resolve;
    });
    waiting.value = undefined;
  }
  if (isByToken()) {
    throw new Error("Nothing was changed: this needs your password.");
  }
}

function Prompt({ onEnd }: { readonly onEnd: () => void }): JSX.Element {
  const [password, setPassword] = useState("");
  const username = userName.value ?? "";
  // Leaving the view cancels the change.
  useEffect(() => onEnd, [onEnd]);
  return (
    <Dialog title="Confirm your login" onClose={onEnd}>
      <Form
        action="Confirm"
        disabled={password === ""}
        onSubmit={() => connectAs({ username, password }).then(onEnd)}
      >
        <TextField
          label={`Password of ${username}`}
          hint="Changes of users, tokens and ACLs need it once after a reload."
          type="password"
          autocomplete="current-password"
          value={password}
          onChange={setPassword}
        />
      </Form>
    </Dialog>
  );
}

export const PasswordPrompt = (): JSX.Element | null =>
  waiting.value === undefined ? null : <Prompt onEnd={waiting.value} />;

// The login form. Asked when the broker serves users alone.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { logIn } from "../data/cluster.js";
import { Field, Form } from "../ui/dialog.js";

export function Login(): JSX.Element {
  const [username, setUsername] = useState("");
  const [password, setPassword] = useState("");
  return (
    <section class="login">
      <h1>Log in</h1>
      <Form
        action="Log in"
        disabled={username === "" || password === ""}
        onSubmit={() => logIn({ username, password })}
      >
        <Field label="User">
          <input
            name="username"
            autocomplete="username"
            value={username}
            onInput={(event) => setUsername(event.currentTarget.value)}
          />
        </Field>
        <Field label="Password">
          <input
            name="password"
            type="password"
            autocomplete="current-password"
            value={password}
            onInput={(event) => setPassword(event.currentTarget.value)}
          />
        </Field>
      </Form>
    </section>
  );
}

// The login form. Asked when the broker serves users alone.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Form, TextField } from "../ui/dialog.js";
import { forgetRefusedSession, logIn, SESSION_HOURS } from "./logins.js";

export function Login(): JSX.Element {
  const [username, setUsername] = useState("");
  const [password, setPassword] = useState("");
  const [stays, setStays] = useState(false);
  useEffect(forgetRefusedSession, []);
  return (
    <section class="login">
      <h1>Log in</h1>
      <Form
        action="Log in"
        waitText="Waiting for the broker…"
        disabled={username === "" || password === ""}
        onSubmit={() => logIn(username, password, stays)}
      >
        <TextField
          label="User"
          name="username"
          autocomplete="username"
          value={username}
          onChange={setUsername}
        />
        <TextField
          label="Password"
          name="password"
          type="password"
          autocomplete="current-password"
          value={password}
          onChange={setPassword}
        />
        <label class="check">
          <input
            type="checkbox"
            checked={stays}
            onChange={(event) => setStays(event.currentTarget.checked)}
          />
          Stay logged in for {SESSION_HOURS} hours
        </label>
      </Form>
    </section>
  );
}

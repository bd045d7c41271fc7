// The login form. Asked when the broker serves users alone.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Button } from "../ui/bits.js";
import { Form, TextField } from "../ui/dialog.js";
import { NameField } from "../ui/fields.js";
import {
  forgetRefusedSession,
  hasLoginEnded,
  logIn,
  logInByToken,
  SESSION_HOURS,
} from "./logins.js";

export function Login(): JSX.Element {
  const [hasToken, setHasToken] = useState(false);
  useEffect(forgetRefusedSession, []);
  return (
    <section class="login">
      <h1>Log in</h1>
      {hasLoginEnded.value && (
        <p class="ended" role="status">
          Your login has ended. It has expired or was revoked, or your user or its password has
          changed.
        </p>
      )}
      {hasToken ? <TokenForm /> : <PasswordForm />}
      <Button look="link" onClick={() => setHasToken(!hasToken)}>
        Use a {hasToken ? "password" : "token"} instead
      </Button>
    </section>
  );
}

function TokenForm(): JSX.Element {
  const [token, setToken] = useState("");
  return (
    <Form
      action="Log in"
      waitText="Waiting for the broker…"
      disabled={token === ""}
      onSubmit={() => logInByToken(token.trim())}
    >
      <TextField
        label="Token"
        hint="From your identity provider, or from this cluster. The login ends with the next reload."
        type="password"
        autocomplete="off"
        value={token}
        onChange={setToken}
      />
    </Form>
  );
}

function PasswordForm(): JSX.Element {
  const [username, setUsername] = useState("");
  const [password, setPassword] = useState("");
  const [stays, setStays] = useState(false);
  return (
    <Form
      action="Log in"
      waitText="Waiting for the broker…"
      disabled={username === "" || password === ""}
      onSubmit={() => logIn(username, password, stays)}
    >
      <NameField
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
  );
}

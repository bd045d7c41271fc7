// The access view: users and their permissions, tokens, quotas, and the audit log.

import type { JSX } from "preact";
import { link } from "../data/router.js";
import { PasswordPrompt } from "../login/password-prompt.js";
import { AuditTable } from "./audit.js";
import { QuotasTable } from "./quotas.js";
import { TokensView } from "./tokens.js";
import { UserView } from "./user.js";
import { UsersView } from "./users.js";

const tabs = [
  ["Users", undefined, UsersView],
  ["Tokens", "tokens", TokensView],
  ["Quotas", "quotas", QuotasTable],
  ["Audit", "audit", AuditTable],
] as const;

export function AccessView({
  tab,
  user,
}: {
  readonly tab: string | undefined;
  /** Only this one. */
  readonly user: string | undefined;
}): JSX.Element {
  if (user !== undefined) {
    return (
      <>
        <UserView key={user} name={user} />
        <PasswordPrompt />
      </>
    );
  }
  const [, , Tab] = tabs.find(([, path]) => path === tab) ?? tabs[0];
  return (
    <>
      <h1>Access</h1>
      <nav class="tabs" aria-label="Parts of access">
        {tabs.map(([label, path]) => (
          <a
            key={label}
            href={link(path === undefined ? ["access"] : ["access", path])}
            aria-current={path === tab ? "page" : undefined}
          >
            {label}
          </a>
        ))}
      </nav>
      <Tab />
      <PasswordPrompt />
    </>
  );
}

// The access view: users and their permissions, tokens, quotas, and the audit log.

import type { JSX } from "preact";
import { PasswordPrompt } from "../login/password-prompt.js";
import { Tabs } from "../ui/navigation.js";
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
      <Tabs label="Parts of access" path={["access"]} tabs={tabs} current={tab} />
      <Tab />
      <PasswordPrompt />
    </>
  );
}

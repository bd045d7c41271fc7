// Everybody whom the cluster knows by name: its users, and those that only rules speak of.

import type { AclRule } from "millrace";
import { admin } from "../data/cluster.js";

export interface Principal {
  readonly name: string;
  /**
   * A principal without one is `*`, anonymous, or known to an identity provider or by a
   * certificate.
   */
  readonly hasPassword: boolean;
  readonly rules: readonly AclRule[];
}

export interface Principals {
  readonly isEnforced: boolean;
  /** Only the rules that deny count. */
  readonly isUndecided: boolean;
  readonly all: ReadonlyMap<string, Principal>;
}

export async function readPrincipals(): Promise<Principals> {
  const [users, { rules, ...enforcement }] = await Promise.all([
    admin.users.list(),
    admin.acls.list(),
  ]);
  const all = new Map<string, Principal>();
  for (const { name } of users) {
    all.set(name, { name, hasPassword: true, rules: [] });
  }
  for (const rule of rules) {
    const { principal: name } = rule;
    const known = all.get(name) ?? { name, hasPassword: false, rules: [] };
    all.set(name, { ...known, rules: [...known.rules, rule] });
  }
  return { ...enforcement, all };
}

export function loginOf({ hasPassword, name }: Omit<Principal, "rules">): string {
  if (name === "*") {
    return "all who have logged in";
  }
  if (name === "ANONYMOUS") {
    return "clients that have not logged in";
  }
  return hasPassword ? "logs in with a password" : "has no password here";
}

// Makes the first user of a cluster that only serves users. This user creates the others, and
// grants their permissions. The broker makes the password and shows it once.

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { verifierToKeep } from "@millrace/broker";
import { passwordKeys, toBase64 } from "@millrace/client-core";
import { type ClusterMetadata, isNewCluster, userNames } from "@millrace/controller";
import type { Logger, ServerRuntime } from "@millrace/runtime";

export interface FirstUser {
  readonly username: string;
  /** Not kept anywhere. */
  readonly password: string;
}

interface FirstUserSettings {
  readonly createsFirstUser?: boolean;
  /** The user gets a new password, and may do everything again, whatever users there are. */
  readonly renewsFirstUser?: boolean;
  readonly requiresLogin?: boolean;
}

const USERNAME = "admin";
/** 144 bits: nothing that anybody could guess. */
const PASSWORD_BYTES = 18;

/**
 * Resolves to undefined if the cluster has users, or if the settings ask for none. Required logins
 * ask for one only in a new cluster, because an upgrade must not begin to enforce ACLs.
 * @throws MillraceError as `ClusterMetadata.submit`
 */
export async function createFirstUser(
  controller: ClusterMetadata,
  { compute, random }: Pick<ServerRuntime, "compute" | "random">,
  config: FirstUserSettings,
): Promise<FirstUser | undefined> {
  const known = userNames(controller.image);
  const isRenewed = config.renewsFirstUser === true;
  const isWanted =
    config.createsFirstUser === true ||
    (config.requiresLogin === true && isNewCluster(controller.image));
  if (!isRenewed && !(isWanted && known.length === 0)) {
    return undefined;
  }
  const drawn = toBase64(random.fill(new Uint8Array(PASSWORD_BYTES)));
  const password = drawn.replaceAll("+", "-").replaceAll("/", "_");
  const keys = await passwordKeys({ compute, random }, password);
  const verifier = verifierToKeep(keys.verifier, keys.sha512);
  const change = known.includes(USERNAME) ? "setPassword" : "create";
  const [created] = await controller.submit("alterUsers", {
    users: [{ name: USERNAME, change, verifier }],
    areFirst: known.length === 0,
  });
  if (isRenewed) {
    const rights = { effect: "allow", operation: "all", resourceType: "everything" } as const;
    const rule = { principal: USERNAME, ...rights, patternType: "literal", name: "" } as const;
    await controller.submit("alterAcls", { create: [rule], delete: [], isEnforced: null });
  }
  // Another node may have been faster.
  return created?.error === "NONE" ? { username: USERNAME, password } : undefined;
}

/**
 * Where no terminal shows the password: a file that only the broker's user can read. The log names
 * it, and no more.
 */
export async function leaveFirstUser(
  { dataDirectory, firstUser }: { dataDirectory: string; firstUser?: FirstUser | undefined },
  logger: Logger,
): Promise<void> {
  if (firstUser !== undefined) {
    const { password, username } = firstUser;
    const file = join(dataDirectory, `${username}.password`);
    await writeFile(file, `${password}\n`, { mode: 0o600, flush: true });
    logger.warn(
      { file, username },
      "the first user's password is in this file: read it, then delete it",
    );
  }
}

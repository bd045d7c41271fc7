// The user that commands log in as: from the environment, or from the profile, which names a file
// with the password. Never from the command line, which every user of a machine can read.

import { statSync } from "node:fs";
import type { Auth } from "@millrace/client-core";
import { cleanPassword, readTextFileSync, TextError } from "@millrace/server/internal";
import { CliError } from "../../cli-error.js";
import { exitCodes } from "../../exit-codes.js";
import type { Profile } from "./profile-file.js";

/** Group and others. */
const FOREIGN_MODE = 0o077;

export interface AuthSources {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly profile: Profile | undefined;
  /** The profile was named in this command line, and so goes before the environment. */
  readonly isProfileFirst: boolean;
}

/**
 * Undefined means anonymous. @throws CliError when the password is missing, or its file can be read
 * by others
 */
export function authDefaults({ env, isProfileFirst, profile }: AuthSources): Auth | undefined {
  const token = env["MILLRACE_TOKEN"];
  if (token && !(isProfileFirst && profile?.user)) {
    return { token };
  }
  const sources = [
    {
      username: env["MILLRACE_USER"],
      password: env["MILLRACE_PASSWORD"],
      path: env["MILLRACE_PASSWORD_FILE"],
    },
    { username: profile?.user, password: undefined, path: profile?.passwordFile },
  ];
  const named = (isProfileFirst ? sources.reverse() : sources).find(({ username }) => username);
  if (named?.username === undefined) {
    return undefined;
  }
  const { password, path, username } = named;
  if (password) {
    return { username, password };
  }
  if (!path) {
    throw refusal(
      `There is no password for the user ${username}.`,
      "MILLRACE_PASSWORD holds it, or a file that MILLRACE_PASSWORD_FILE or the profile's passwordFile names.",
    );
  }
  return { username, password: readPassword(path) };
}

function readPassword(path: string): string {
  let mode = 0;
  let text = "";
  try {
    mode = statSync(path).mode;
    text = readTextFileSync(path);
  } catch (error) {
    const why = error instanceof TextError ? `: ${error.message}` : "";
    throw refusal(`The password's file ${path} cannot be read${why}.`, undefined, error);
  }
  if (process.platform !== "win32" && (mode & FOREIGN_MODE) !== 0) {
    throw refusal(
      `Others can read the password in ${path}.`,
      `\`chmod 600 ${path}\` keeps it yours.`,
    );
  }
  const password = cleanPassword(text);
  if (password === "") {
    throw refusal(`The password's file ${path} is empty.`, "Write the password into it.");
  }
  return password;
}

const refusal = (message: string, hint?: string, cause?: unknown): CliError =>
  new CliError(message, { code: "LOGIN", exitCode: exitCodes.USAGE, hint, cause });

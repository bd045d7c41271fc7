// Which profile counts for a command line, and what options default to because of it. An explicit
// --profile beats MILLRACE_BOOTSTRAP, which beats a profile that was chosen earlier.

import { cleanEnvironment, type Warn } from "@millrace/server/internal";
import { CliError } from "../../cli-error.js";
import type { CommandDefaults } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { authDefaults } from "./auth-defaults.js";
import { type Profile, type ProfileFile, profilePath, readProfileFile } from "./profile-file.js";
import { tlsDefaults } from "./tls-defaults.js";

type Environment = Readonly<Record<string, string | undefined>>;

/** The value of an option in a command line; commander has not seen it yet. */
export function earlyOption(argv: readonly string[], name: string): string | undefined {
  for (const [index, word] of argv.entries()) {
    if (word === "--") {
      return undefined;
    }
    if (word === name) {
      return argv[index + 1];
    }
    if (word.startsWith(`${name}=`)) {
      return word.slice(name.length + 1);
    }
  }
  return undefined;
}

interface ChosenProfile {
  readonly name: string;
  readonly profile: Profile;
  readonly isExplicit: boolean;
}

/**
 * Undefined where no file can be read and none is needed: a service or a container often runs as a
 * user without a home of its own. A file that can be read but not understood is told.
 */
function findFile(
  env: Environment,
  isNeeded: boolean,
  warn: Warn | undefined,
): readonly [string, ProfileFile] | undefined {
  try {
    const path = profilePath(env);
    return [path, readProfileFile(path, warn)];
  } catch (error) {
    if (isNeeded || error instanceof CliError) {
      throw error;
    }
    return undefined;
  }
}

function chooseProfile(
  argv: readonly string[],
  env: Environment,
  warn: Warn | undefined,
): ChosenProfile | undefined {
  const given = earlyOption(argv, "--profile");
  const named = given ?? (env["MILLRACE_PROFILE"] || undefined);
  const [path, file] = findFile(env, named !== undefined, warn) ?? [];
  const name = named ?? file?.current;
  if (name === undefined || file === undefined) {
    return undefined;
  }
  const profile = Object.hasOwn(file.profiles, name) ? file.profiles[name] : undefined;
  if (profile === undefined) {
    throw new CliError(`There is no profile ${JSON.stringify(name)} in ${path}.`, {
      code: "PROFILE",
      exitCode: exitCodes.USAGE,
      hint: "`millrace profile set NAME bootstrap=ws://HOST:PORT` creates it.",
    });
  }
  return { name, profile, isExplicit: given !== undefined };
}

/** @throws CliError when the profile does not exist or its file cannot be understood */
export function commandDefaults(
  argv: readonly string[],
  given: Environment,
  warn?: Warn,
): CommandDefaults {
  const env = cleanEnvironment(given);
  const chosen = chooseProfile(argv, env, warn);
  const fromProfile =
    chosen?.profile.bootstrap === undefined
      ? undefined
      : {
          url: chosen.profile.bootstrap,
          source: `profile ${chosen.name}`,
          isDeliberate: chosen.isExplicit,
        };
  const variable = env["MILLRACE_BOOTSTRAP"] || undefined;
  const fromEnvironment =
    variable === undefined
      ? undefined
      : { url: variable, source: "MILLRACE_BOOTSTRAP", isDeliberate: true };
  const isProfileFirst = chosen?.isExplicit === true && fromProfile !== undefined;
  // A certificate given for this one command selects its owner as the user. With a password besides
  // it is the password's.
  const hasCertificate = earlyOption(argv, "--cert") !== undefined;
  return {
    bootstrap: isProfileFirst ? fromProfile : (fromEnvironment ?? fromProfile),
    json: chosen?.profile.output === "json",
    ...tlsDefaults({ option: (name) => earlyOption(argv, name), env, profile: chosen?.profile }),
    auth: authDefaults({
      env,
      profile: hasCertificate ? undefined : chosen?.profile,
      isProfileFirst: chosen?.isExplicit === true,
    }),
  };
}

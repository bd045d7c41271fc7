// Reads subjects and their versions. Lists hold only what the caller may see.

import { contextPrefixOf, withoutDefaultContext } from "../state/subject-names.js";
import {
  type Call,
  existingVersions,
  flag,
  PlainText,
  type Plan,
  page,
  requestedVersion,
} from "./call.js";
import { requestedText, versionView } from "./views.js";

const ANY_CONTEXT = ":*:";

function matchingSubjects(call: Call, operation: "describe" | "read"): string[] {
  const prefix = call.parameters.get("subjectPrefix") || ANY_CONTEXT;
  const matches = (subject: string): boolean => {
    const context = contextPrefixOf(subject);
    if (prefix.startsWith(ANY_CONTEXT)) {
      return subject.startsWith(prefix.slice(ANY_CONTEXT.length), context.length);
    }
    const own = withoutDefaultContext(prefix);
    return subject.startsWith(own) && (own !== "" || context === "");
  };
  return call.state
    .subjects()
    .filter((subject) => matches(subject) && call.may(operation, subject))
    .sort();
}

export function listSubjects(call: Call): Plan {
  const [includesDeleted, isDeletedOnly] = [flag(call, "deleted"), flag(call, "deletedOnly")];
  const subjects = matchingSubjects(call, "describe").filter((subject) => {
    const isLive = call.state.versionsOf(subject).length > 0;
    return isDeletedOnly ? !isLive : isLive || includesDeleted;
  });
  return { answer: page(call, subjects) };
}

export function listSchemas(call: Call): Plan {
  const [includesDeleted, isLatestOnly] = [flag(call, "deleted"), flag(call, "latestOnly")];
  const versions = matchingSubjects(call, "read").flatMap((subject) =>
    call.state.versionsOf(subject, includesDeleted).slice(isLatestOnly ? -1 : 0),
  );
  return { answer: page(call, versions).map((version) => versionView(version)) };
}

export function listContexts(call: Call): Plan {
  const names = matchingSubjects(call, "describe").map(
    (subject) => contextPrefixOf(subject).slice(1, -1) || ".",
  );
  return { answer: page(call, [...new Set([".", ...names])].sort()) };
}

export function listVersions(call: Call): Plan {
  const isDeletedOnly = flag(call, "deletedOnly");
  const versions = existingVersions(call, isDeletedOnly || flag(call, "deleted"))
    .filter(({ deleted }) => deleted || !isDeletedOnly)
    .map(({ version }) => version);
  return { answer: page(call, versions) };
}

export async function getVersion(call: Call): Promise<Plan> {
  const version = requestedVersion(call, flag(call, "deleted"));
  return { answer: versionView(version, await requestedText(call, version)) };
}

export const getVersionText = async (call: Call): Promise<Plan> => ({
  answer: new PlainText(await requestedText(call, requestedVersion(call, flag(call, "deleted")))),
});

export function listReferrers(call: Call): Plan {
  const ids = call.state
    .referrersOf(requestedVersion(call, true))
    .filter(({ deleted, subject }) => !deleted && call.may("describe", subject))
    .map(({ id }) => id);
  return {
    answer: page(
      call,
      [...new Set(ids)].sort((one, other) => one - other),
    ),
  };
}

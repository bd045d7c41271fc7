// The config and the mode, of a subject or of the whole registry.

import { refusal } from "../registry-error.js";
import { configOf, modeOf } from "../state/fields.js";
import { contextPrefixOf } from "../state/subject-names.js";
import { assertWritable, bodyOf, type Call, flag, type Plan } from "./call.js";

/** Clients tell from a 404 that a subject has no setting of its own. */
function assertOwn({ state, subject }: Call, setting: "configs" | "modes"): void {
  if (subject !== "" && !state[setting].has(subject)) {
    const [kind, what] =
      setting === "modes"
        ? (["modeNotFound", "mode"] as const)
        : (["configNotFound", "compatibility"] as const);
    throw refusal(kind, `Subject '${subject}' does not have subject-level ${what} configured`);
  }
}

export function getConfig(call: Call): Plan {
  if (!flag(call, "defaultToGlobal")) {
    assertOwn(call, "configs");
  }
  return { answer: call.state.configOf(call.subject) };
}

export function setConfig(call: Call): Plan {
  const { state, subject } = call;
  const given = configOf(bodyOf(call));
  if (Object.keys(given).length === 0) {
    const keys = '"compatibility", "normalize" or "compatibilityGroup"';
    throw refusal("invalidConfig", `Invalid config: the request must set ${keys}`);
  }
  assertWritable(call);
  const { compatibilityLevel: compatibility, ...others } = given;
  const value = { ...state.configs.get(subject), ...given };
  return { answer: { compatibility, ...others }, records: [{ kind: "config", subject, value }] };
}

export function deleteConfig(call: Call): Plan {
  const { state, subject } = call;
  if (subject !== "" && !state.configs.has(subject)) {
    throw refusal("subjectNotFound", `Subject '${subject}' not found.`);
  }
  assertWritable(call);
  return {
    answer: state.configOf(subject),
    records: state.configs.has(subject) ? [{ kind: "config", subject, value: null }] : [],
  };
}

export function getMode(call: Call): Plan {
  if (!flag(call, "defaultToGlobal")) {
    assertOwn(call, "modes");
  }
  return { answer: { mode: call.state.modeOf(call.subject) } };
}

export function setMode(call: Call): Plan {
  const { state, subject } = call;
  const mode = modeOf(bodyOf(call));
  if (mode === "IMPORT" && state.modeOf(subject) !== mode && !flag(call, "force")) {
    const isCovered = (name: string): boolean =>
      ["", name, contextPrefixOf(name)].includes(subject);
    if (state.subjects().some((name) => isCovered(name) && state.versionsOf(name).length > 0)) {
      const reason = "Cannot import since found existing subjects; set force=true to import anyway";
      throw refusal("notPermitted", reason);
    }
  }
  return { answer: { mode }, records: [{ kind: "mode", subject, value: mode }] };
}

export function deleteMode({ state, subject }: Call): Plan {
  const mode = state.modes.get(subject);
  if (subject !== "" && mode === undefined) {
    throw refusal("subjectNotFound", `Subject '${subject}' not found.`);
  }
  return {
    answer: { mode: mode ?? "READWRITE" },
    records: mode === undefined ? [] : [{ kind: "mode", subject, value: null }],
  };
}

// A step of the doctor as people read it.

import type { CommandContext } from "../../context.js";
import { formatMs } from "../../terminal/numbers.js";
import { escapeControls, wrapWords } from "../../terminal/text.js";
import type { Check, CheckStatus } from "./check.js";

/** The duration of a faster step is not printed. */
const SLOW_STEP_MS = 1;

const symbols: Readonly<Record<CheckStatus, string>> = {
  ok: "✓",
  warning: "!",
  failed: "✗",
  skipped: "-",
};

const STEP_WIDTH = 10;
const INDENT = " ".repeat(STEP_WIDTH + 6);

export function printCheck(context: CommandContext, check: Check): void {
  const { colors, columns } = context.terminal;
  const paint = {
    ok: colors.green,
    warning: colors.yellow,
    failed: colors.red,
    skipped: colors.dim,
  }[check.verdict];
  const width = columns === undefined ? undefined : columns - INDENT.length;
  const [first = "", ...more] = wrapWords(escapeControls(check.message), width);
  const isSlow = check.ms !== undefined && check.ms >= SLOW_STEP_MS;
  const time = isSlow ? `  ${formatMs(check.ms ?? 0)}` : "";
  const fits = width === undefined || first.length + time.length <= width;
  const head = `  ${paint(symbols[check.verdict])} ${check.step.padEnd(STEP_WIDTH)} `;
  const text = check.verdict === "skipped" ? colors.dim(first) : first;
  context.terminal.out(`${head} ${text}${fits ? colors.dim(time) : ""}`);
  for (const line of more) {
    context.terminal.out(`${INDENT}${line}`);
  }
  for (const line of wrapWords(escapeControls(check.next ?? ""), width)) {
    if (line !== "") {
      context.terminal.out(`${INDENT}${colors.bold(line)}`);
    }
  }
}

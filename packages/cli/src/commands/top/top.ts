// `millrace top`: what goes through a cluster right now. Without a terminal, or with --once, one
// picture of it.

import { setTimeout as sleep } from "node:timers/promises";
import { type ClusterTraffic, ClusterWatch, WorkWatch } from "@millrace/client-admin";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parseSeconds } from "../../parse.js";
import { FullScreen } from "../../terminal/full-screen.js";
import { jsonText } from "../../terminal/json.js";
import { withAdmin } from "../../with-admin.js";
import { type ListName, listNames, type TopReading } from "./top-lists.js";
import { type ScreenView, screenOf } from "./top-screen.js";

interface TopOptions extends ClientOptions {
  readonly once?: boolean;
  readonly interval: number;
}

/** For sparklines and the rates of the last seconds. */
const POINTS = 30;
const WORK_INTERVAL_MS = 3_000;
const include = ["topics", "groups", "clients"] as const;

/** The user's selection. */
interface Choice {
  name: ListName;
  sortIndex: number;
  filter: string;
  offset: number;
  isHeld: boolean;
  isTyping: boolean;
}

/** The busiest topics first. */
const SORT_BY_RATE = 1;

async function top(context: CommandContext, options: TopOptions): Promise<void> {
  const { signal, terminal } = context;
  await withAdmin(context, options, async (admin, client) => {
    const watch = new ClusterWatch(admin);
    const workWatch = new WorkWatch(client);
    const readTraffic = (): Promise<ClusterTraffic> =>
      watch.read({ points: POINTS, include, signal });
    let [work] = await Promise.all([
      workWatch.read(await readTraffic(), { signal }),
      client.runtime.clock.sleep(1_000, signal),
    ]);
    let nextCheckMs = Date.now() + WORK_INTERVAL_MS;
    // The checks of the work may take seconds, so the screen does not wait for them.
    const checkWork = async (latest: ClusterTraffic): Promise<void> => {
      nextCheckMs = Number.POSITIVE_INFINITY;
      work = await workWatch.read(latest, { signal });
      nextCheckMs = Date.now() + WORK_INTERVAL_MS;
    };
    const read = async (): Promise<TopReading> => {
      const latest = await readTraffic();
      if (Date.now() >= nextCheckMs) {
        void checkWork(latest);
      }
      return { ...latest, work };
    };
    const traffic = await read();
    const choice = firstChoice();
    if (options.json) {
      const { cluster, groups, nodes, topics } = traffic;
      terminal.out(
        jsonText({ cluster, nodes: nodes.map((node) => node ?? null), topics, groups, work }),
      );
    } else if (options.once === true || !terminal.isTerminal || !terminal.isInteractive) {
      const rows = traffic.topics.length + 16;
      const view = viewOf(context, options, choice, { columns: terminal.columns ?? 100, rows });
      terminal.out(screenOf(traffic, view).slice(0, -1).join("\n").trimEnd());
    } else {
      await show(context, options, { choice, first: traffic, read });
    }
  });
}

const firstChoice = (): Choice => ({
  name: "topics",
  sortIndex: SORT_BY_RATE,
  filter: "",
  offset: 0,
  isHeld: false,
  isTyping: false,
});

function viewOf(
  { terminal: { colors } }: CommandContext,
  { bootstrap: url }: TopOptions,
  choice: Choice,
  size: { readonly columns: number; readonly rows: number },
): ScreenView {
  const time = new Date().toTimeString().slice(0, 8);
  return { ...choice, ...size, url, time, colors };
}

/** Until `q` or Ctrl-C. */
async function show(
  context: CommandContext,
  options: TopOptions,
  work: {
    readonly choice: Choice;
    readonly first: TopReading;
    readonly read: () => Promise<TopReading>;
  },
): Promise<void> {
  const { choice, read } = work;
  let traffic = work.first;
  const screen = new FullScreen(context.terminal);
  const draw = (): void => screen.draw(screenOf(traffic, viewOf(context, options, choice, screen)));
  const end = new AbortController();
  const stop = AbortSignal.any([context.signal, end.signal]);
  screen.open((key) => {
    if (pressed(choice, key) === "quit") {
      end.abort();
    }
    draw();
  }, draw);
  try {
    while (!stop.aborted) {
      draw();
      // Only `stop` rejects the pause, and the loop then ends.
      await sleep(options.interval * 1000, undefined, { signal: stop }).catch(() => undefined);
      if (!stop.aborted && !choice.isHeld) {
        traffic = await read();
      }
    }
  } finally {
    screen.close();
  }
}

/** Returns the selection after a key press. */
export function pressed(choice: Choice, key: string): "quit" | undefined {
  if (choice.isTyping) {
    typed(choice, key);
    return undefined;
  }
  const list = listNames.indexOf(choice.name);
  switch (key) {
    case "q":
      return "quit";
    case "down":
      choice.offset += 1;
      break;
    case "up":
      choice.offset = Math.max(0, choice.offset - 1);
      break;
    case "tab":
      choice.name = listNames[(list + 1) % listNames.length] ?? "topics";
      choice.offset = 0;
      choice.sortIndex = choice.name === "topics" ? SORT_BY_RATE : 0;
      break;
    case "s":
      choice.sortIndex += 1;
      break;
    case "/":
      choice.isTyping = true;
      choice.filter = "";
      break;
    case "space":
      choice.isHeld = !choice.isHeld;
      break;
    default:
  }
  return undefined;
}

function typed(choice: Choice, key: string): void {
  choice.offset = 0;
  if (key === "return" || key === "escape") {
    choice.isTyping = false;
    choice.filter = key === "escape" ? "" : choice.filter;
  } else if (key === "backspace") {
    choice.filter = choice.filter.slice(0, -1);
  } else if (key.length === 1) {
    choice.filter += key;
  }
}

export const topCommand: Definition = (command) =>
  command
    .option("--once", "print one picture and end; so does a pipe")
    .option("--interval <seconds>", "between two pictures: 2, 500ms, 1m", parseSeconds, 1)
    .clientOptions()
    .examples(["millrace top", "millrace top --once", "millrace top --json | jq .topics"])
    .runs(top);

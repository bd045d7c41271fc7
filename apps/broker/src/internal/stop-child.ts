// How Millrace stops a process that it has started. Windows has no signal that asks: `kill` ends a
// process by force there. Millrace's own processes are therefore asked by a message, on every system.

import { type ChildProcess, execFile } from "node:child_process";

const STOP_REQUEST = "millrace:stop";
/** On Windows, the time in which a user's program may react to the console's Ctrl-C. */
const CONSOLE_GRACE_MS = 5_000;

/** Calls back when the parent asks this process to stop. It does not keep the process alive. */
export function onStopRequest(target: NodeJS.Process, callback: () => void): void {
  if (target.channel != null) {
    target.on("message", (message) => {
      if (message === STOP_REQUEST) {
        callback();
      }
    });
    target.channel.unref();
  }
}

/**
 * Asks a child to stop, and resolves when it has ended. A child with an IPC channel must call
 * `onStopRequest`.
 * @param timeoutMs the child is killed after this time. Default: never, if it could be asked.
 */
export async function stopChild(child: ChildProcess, timeoutMs?: number): Promise<void> {
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) {
    return;
  }
  const ended = new Promise((resolve) => child.once("exit", resolve));
  let limitMs = timeoutMs;
  if (child.connected) {
    // A channel that has just closed belongs to a child that is ending.
    child.send(STOP_REQUEST, () => undefined);
  } else if (process.platform === "win32") {
    limitMs = CONSOLE_GRACE_MS;
  } else {
    child.kill("SIGTERM");
  }
  const timer = limitMs === undefined ? undefined : setTimeout(kill, limitMs, child);
  await ended;
  clearTimeout(timer);
}

function kill(child: ChildProcess): void {
  if (process.platform === "win32") {
    // A batch file such as `vite.cmd` runs in cmd.exe, whose children would stay.
    execFile("taskkill", ["/pid", String(child.pid), "/t", "/f"], () => child.kill("SIGKILL"));
  } else {
    child.kill("SIGKILL");
  }
}

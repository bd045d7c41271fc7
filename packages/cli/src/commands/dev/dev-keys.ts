// Single keys while a command runs. Ctrl-C still interrupts.

type Keyboard = NodeJS.ReadableStream & { setRawMode?: (isRaw: boolean) => unknown };

const CTRL_C = "\u0003";

/** Returns the function that releases the keyboard. */
export function keysFrom(
  keyboard: Keyboard,
  keys: Readonly<Record<string, () => void>>,
): () => void {
  const onData = (data: Buffer | string): void => {
    const key = data.toString();
    if (key === CTRL_C) {
      process.kill(process.pid, "SIGINT");
    } else {
      keys[key]?.();
    }
  };
  keyboard.setRawMode?.(true);
  keyboard.on("data", onData);
  keyboard.resume();
  return () => {
    keyboard.off("data", onData);
    keyboard.setRawMode?.(false);
    keyboard.pause();
  };
}

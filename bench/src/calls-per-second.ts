// A closed loop of callers, for a fixed time.

/** Returns the rate of callers that each await one call after the other. The calls are numbered from 1. */
export async function callsPerSecond(
  call: (number: number) => Promise<unknown>,
  { callers, seconds }: { readonly callers: number; readonly seconds: number },
): Promise<number> {
  const startMs = performance.now();
  let calls = 0;
  const repeat = async (): Promise<void> => {
    while (performance.now() < startMs + 1_000 * seconds) {
      await call(++calls);
    }
  };
  await Promise.all(Array.from({ length: callers }, repeat));
  return (1_000 * calls) / (performance.now() - startMs);
}

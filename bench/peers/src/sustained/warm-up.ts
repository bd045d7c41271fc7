// A server is warm when its own curve says so. Pure.

export const WINDOW_SECONDS = 10;
const WINDOWS_MAX = 15;
/** A window that beats all earlier ones by this factor shows that the rate still rises. */
const RISE = 1.05;

/** @param rates the saturated rate of each window so far */
export function isWarm(rates: readonly number[], leastSeconds: number): boolean {
  const isRising = Math.max(...rates.slice(-2)) > RISE * Math.max(0, ...rates.slice(0, -2));
  return (
    rates.length * WINDOW_SECONDS >= leastSeconds && (!isRising || rates.length >= WINDOWS_MAX)
  );
}

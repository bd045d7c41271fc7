/** The file that marks a data directory whose restore is unfinished. */
export const RESTORE_PLAN_FILE = "restore-plan.json";

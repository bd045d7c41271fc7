// The fixed sizes and counts at which work is cut into responses, pages, chunks or windows. A budget
// changes how many steps the work takes, and never its result. Simulations shrink budgets, because the
// code for a full one runs only if something fills it. They are no settings.

/** Chooses the limit of a budget in place of its default. */
export type BudgetOverride = (budget: Budget) => number;

let override: BudgetOverride | undefined;

export class Budget {
  /** The name ends in the budget's unit, such as `.bytes` or `.records`. */
  readonly name: string;
  readonly defaultLimit: number;

  constructor(name: string, defaultLimit: number) {
    this.name = name;
    this.defaultLimit = defaultLimit;
  }

  /** At least 1. A single item may exceed it, and must get through all the same. */
  get limit(): number {
    return override === undefined ? this.defaultLimit : override(this);
  }
}

/** For tests: overrides all budgets of this thread until `work` has ended. */
export async function withBudgets<T>(choose: BudgetOverride, work: () => Promise<T>): Promise<T> {
  const outer = override;
  override = choose;
  try {
    return await work();
  } finally {
    override = outer;
  }
}

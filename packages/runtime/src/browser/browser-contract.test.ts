import { describe, expect, it } from "vitest";
import { silentLogger } from "../logger.js";
import { nodeNetwork } from "../node/index.js";
import {
  clockContract,
  computeContract,
  diagnosticsContract,
  loggerContract,
  networkContract,
  randomContract,
} from "../test-support/contract/index.js";
import { createBrowserRuntime } from "./index.js";

const vitest = { describe, it, expect };
const runtime = createBrowserRuntime({ logger: silentLogger });

describe("the browser runtime", () => {
  clockContract(vitest, { create: () => runtime.clock });
  randomContract(vitest, { create: () => runtime.random });
  computeContract(vitest, { create: () => runtime.compute });
  diagnosticsContract(vitest, { create: () => ({ diagnostics: runtime.diagnostics }) });
  loggerContract(vitest, { create: () => ({ logger: runtime.logger }) });
  networkContract(vitest, {
    create: () => ({
      network: runtime.network,
      peer: nodeNetwork,
      clock: runtime.clock,
      canPauseReading: false,
      seesDialFailures: false,
      sendsAnyCloseCode: false,
    }),
  });
});

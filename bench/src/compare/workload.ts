// The parts that the workloads of compare.ts share.

import { join } from "node:path";
import type * as Sdk from "millrace";
import { ownCheckout } from "../rounds/options.js";
import { ScratchBroker } from "../scratch-broker.js";
import { sdkUrlOf } from "../sdk-url.js";

/** The command line's options. Its `--help` describes them. */
export interface Settings {
  readonly against: string | undefined;
  readonly turns: number | undefined;
  readonly compression: Sdk.ProducerOptions["compression"];
  readonly ids: boolean;
  readonly records: number;
  readonly callers: readonly number[];
  readonly seconds: number;
}

/** Runs its comparisons, and prints them under its name. */
export type Workload = (name: string, settings: Settings) => Promise<void>;

/** Opens something from a checkout, keeps it open during `use`, and closes it. */
type Opener<T> = (checkout: string, use: (opened: T) => Promise<void>) => Promise<void>;

/** Opens the other checkout, if there is one, and this one. `use` gets them by name, in that order. */
export function withCheckouts<T>(
  { against }: Settings,
  open: Opener<T>,
  use: (opened: readonly (readonly [name: string, T])[]) => Promise<void>,
): Promise<void> {
  return open(ownCheckout, (own) =>
    against === undefined
      ? use([["here", own]])
      : open(against, (other) =>
          use([
            [against, other],
            ["here", own],
          ]),
        ),
  );
}

export interface Connection {
  readonly sdk: typeof Sdk;
  readonly broker: ScratchBroker;
  readonly client: Sdk.Millrace;
}

/** Starts a checkout's broker, and connects its SDK. */
export const withConnection: Opener<Connection> = async (checkout, use) => {
  const sdk = (await import(sdkUrlOf(checkout))) as typeof Sdk;
  await using broker = await ScratchBroker.start({
    cli: join(checkout, "packages/cli/dist/main.cjs"),
  });
  await using client = new sdk.Millrace(broker.url);
  await use({ broker, client, sdk });
};

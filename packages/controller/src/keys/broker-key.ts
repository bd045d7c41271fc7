// The definition of a broker's key whose value is a number or a word.

import type { ConfigKeyMeaning, ConfigUnit } from "@millrace/storage";

export interface BrokerConfigKey extends ConfigKeyMeaning {
  readonly default: number;
  readonly min: number;
  readonly max: number;
  /** The words that it takes instead of numbers; the first has the value 0. */
  readonly words?: readonly string[] | undefined;
}

const INT32_MAX = 2 ** 31 - 1;
export const KIB = 1024;
export const MIB = 1024 * KIB;

interface NumberDefinition {
  readonly default: number;
  readonly min: number;
  readonly max?: number;
  readonly example: number;
  readonly unit?: ConfigUnit;
}

export const number = (definition: NumberDefinition, documentation: string): BrokerConfigKey => ({
  max: INT32_MAX,
  ...definition,
  example: String(definition.example),
  documentation,
});

export const yesOrNo = (documentation: string, isDefault = false): BrokerConfigKey => ({
  default: Number(isDefault),
  min: 0,
  max: 1,
  words: ["false", "true"],
  example: String(!isDefault),
  documentation,
});

/** A value as it is written: a number, or a word. */
export const configText = ({ words }: BrokerConfigKey, value: number): string =>
  words?.[value] ?? String(value);

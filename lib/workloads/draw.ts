// Generates random values for the configuration of a run.

import { integerBelow, type Random } from '../runtime/std/index.js'

export const between = (random: Random, low: number, high: number): number => low + integerBelow(random, high - low + 1)
export const sometimes = (random: Random, share: number, value: number): number => (random() < share ? value : 0)

/** Returns the available values that were requested, or all of them if `asked` is undefined. */
export const allowed = <V extends string>(of: readonly V[], asked: readonly string[] | undefined): readonly V[] =>
  asked === undefined ? of : of.filter(kind => asked.includes(kind))

// Generates random values for the configuration of a run.

import { integerBelow, type Random } from '../../../runtime/std/index.js'

export const randomBetween = (random: Random, low: number, high: number): number =>
  low + integerBelow(random, high - low + 1)
export const withProbability = (random: Random, probability: number, value: number): number =>
  random() < probability ? value : 0

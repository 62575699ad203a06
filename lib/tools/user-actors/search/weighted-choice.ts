// Picks a random item, with a probability proportional to its weight.

import type { Random } from '../../../runtime/std/index.js'

export function pickWeighted<Item>(
  random: Random,
  items: readonly Item[],
  weightOf: (item: Item) => number
): Item | undefined {
  const weights = items.map(weightOf)
  let remaining = random() * weights.reduce((sum, weight) => sum + weight, 0)
  return items.find((_, at) => {
    remaining -= weights[at] as number
    return remaining < 0
  })
}

// Heaps: how much memory a thread may take, and how much room it has for what is new, by the actor that it is started for.

import type { HeapLimits } from '../runtime/threads/index.js'

/** They keep every object, or every pod. A store at its quota fits, and so does the most pods that a cluster may have. */
const keepers = ['store', 'apiserver', 'controller-manager', 'scheduler']
const keeperBudgetBytes = 4 * 2 ** 30

/** They have so much in their hands at once that they would copy a good part of it at each collection: a write costs a seventh less. */
const busy = ['apiserver', 'scheduler', 'dashboard']
const busyYoungBytes = 24 << 20

export const heapLimitsOf = (actor: string): Partial<HeapLimits> => ({
  ...(keepers.includes(actor) && { budgetBytes: keeperBudgetBytes }),
  ...(busy.includes(actor) && { youngBytes: busyYoungBytes })
})

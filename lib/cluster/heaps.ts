// Heaps: how much memory a thread may take, and how much room it has for what is new, by the actor that it is started for.

import type { ClusterShape } from '../plan/index.js'
import type { HeapLimits } from '../runtime/threads/index.js'

/** They keep every object, or every pod. A store at its quota fits, and so do the most pods that a cluster may have. */
const keepers = ['store', 'apiserver', 'controller-manager', 'scheduler']
const keeperBudgetBytes = 4 * 2 ** 30

/** They have so much in their hands at once that they would copy a good part of it at each collection: a write costs a seventh less. */
const busy = ['apiserver', 'scheduler', 'dashboard']
/** With twice as much, an idle API server keeps 10 MB more. */
const youngBytes = { small: 12 << 20, large: 24 << 20 }

/** So have these, where a hundred kubelets and more share a thread. */
const busyIfLarge = ['store', 'controller-manager', 'kubelet']
const smallNodesMax = 100

export function heapLimitsOf({ nodes, runtime }: ClusterShape, actor: string): Partial<HeapLimits> {
  const isLarge = runtime === 'simulated' && nodes > smallNodesMax
  const isBusy = busy.includes(actor) || (isLarge && busyIfLarge.includes(actor))
  return {
    ...(keepers.includes(actor) && { budgetBytes: keeperBudgetBytes }),
    ...(isBusy && { youngBytes: isLarge ? youngBytes.large : youngBytes.small })
  }
}

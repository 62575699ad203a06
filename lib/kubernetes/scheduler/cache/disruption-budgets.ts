// Caches the PodDisruptionBudgets for preemption, which violates as few of them as possible.

import { getOwn } from '../../../runtime/std/index.js'
import type { PodDisruptionBudget } from '../../kinds/index.js'
import { matchesLabels, objectKey, type Selector, selectorOf } from '../../object/index.js'
import type { PodInfo } from '../framework/pod-info.js'

interface Budget {
  readonly selector: Selector
  readonly allowed: number
  /** The names of the pods whose eviction was already granted. `allowed` already accounts for them. */
  readonly disrupted: Readonly<Record<string, string>>
}

export class DisruptionBudgets {
  /** Keyed by namespace, and then by the budget's object key. */
  readonly #namespaces = new Map<string, Map<string, Budget>>()

  set({ metadata, spec, status }: PodDisruptionBudget): void {
    const { namespace = '' } = metadata
    const budgets = this.#namespaces.getOrInsertComputed(namespace, () => new Map())
    const selector = selectorOf(spec.selector)
    budgets.set(objectKey(metadata), {
      selector,
      allowed: status?.disruptionsAllowed ?? 0,
      disrupted: status?.disruptedPods ?? {}
    })
  }

  delete({ metadata }: PodDisruptionBudget): void {
    const budgets = this.#namespaces.get(metadata.namespace ?? '')
    if (budgets?.delete(objectKey(metadata)) === true && budgets.size === 0)
      this.#namespaces.delete(metadata.namespace ?? '')
  }

  /** The pods whose eviction would violate a budget, if all these pods were evicted in this order. */
  unspared(pods: readonly PodInfo[]): ReadonlySet<PodInfo> {
    const violating = new Set<PodInfo>()
    if (this.#namespaces.size === 0) return violating
    const remaining = new Map<Budget, number>()
    for (const pod of pods) {
      for (const budget of this.#namespaces.get(pod.namespace)?.values() ?? []) {
        if (!covers(budget, pod)) continue
        const allowed = (remaining.get(budget) ?? budget.allowed) - 1
        remaining.set(budget, allowed)
        if (allowed < 0) violating.add(pod)
      }
    }
    return violating
  }
}

/** As in upstream's preemption, an empty selector matches no pods here, although it matches all pods for evictions. */
function covers({ selector, disrupted }: Budget, { labels, pod }: PodInfo): boolean {
  if (selector.requirements.length === 0 || !matchesLabels(selector, labels)) return false
  return getOwn(disrupted, pod.metadata.name ?? '') === undefined && Object.keys(labels).length > 0
}

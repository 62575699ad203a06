// PodDisruptionBudgets, which limit the evictions from a Deployment or StatefulSet.

import { resources } from '../../../../../kubernetes/client/index.js'
import type { PodDisruptionBudget } from '../../../../../kubernetes/kinds/index.js'
import { isBeingDeleted, matchesLabels, selectorOf } from '../../../../../kubernetes/object/index.js'
import { describeMismatch, isReady, type ManagedKind } from './managed-kind.js'

const availableMax = 4

export const budgets: ManagedKind<PodDisruptionBudget> = {
  resource: resources.podDisruptionBudgets,
  name: 'budget',
  make(name, randomBelow) {
    const user = name.slice(0, name.lastIndexOf('-'))
    return {
      spec: {
        minAvailable: randomBelow(availableMax),
        selector: { matchLabels: { app: `${user}-${randomBelow(2) === 0 ? '0' : 'named'}` } }
      }
    }
  },
  patch: randomBelow => ({ spec: { minAvailable: randomBelow(availableMax) } }),
  findProblems(budget, { pods }) {
    const { selector, minAvailable } = budget.spec
    const selected = pods.filter(
      pod => matchesLabels(selectorOf(selector), pod.metadata.labels) && !isBeingDeleted(pod)
    )
    // As upstream, a pod whose eviction was admitted but never carried out counts as disrupted for two minutes. That
    // exceeds the recovery limit, so such pods are not counted as healthy.
    const { currentHealthy, disruptionsAllowed, disruptedPods = {} } = budget.status ?? {}
    const healthy = selected.filter(
      pod => isReady(pod) && !Object.hasOwn(disruptedPods, pod.metadata.name ?? '')
    ).length
    const allowed = Math.max(0, healthy - Number(minAvailable))
    return describeMismatch(
      budget,
      `${currentHealthy} healthy, ${disruptionsAllowed} to spare`,
      `${healthy} healthy, ${allowed} to spare`
    )
  }
}

// Pure selection of the pods to preempt for a critical pod, following upstream (pkg/kubelet/preemption). Pods of a
// higher QoS class are spared if the pods of the lower classes free enough. Within a class, the pod that covers most of
// the remaining shortage is chosen first, and a tie goes to the smaller pod.

import type { Pod } from '../../kinds/index.js'
import { amountOf, podRequests, type Resources } from '../../scheduler/index.js'
import type { ResourceShortage } from './predicates.js'

/** The status reason and messages of a pod that is preempted for a critical pod. */
export const preemptionFailure = {
  reason: 'Preempting',
  message: 'Preempted in order to admit critical pod',
  disruption: 'Pod was preempted by Kubelet to accommodate a critical pod.'
} as const
const criticalPriority = 2_000_000_000

export const isCritical = ({ spec }: Pod): boolean => (spec.priority ?? 0) >= criticalPriority

interface Candidate {
  readonly pod: Pod
  readonly requests: Resources
}

/** The amount of each resource that still has to be freed. */
type Deficits = ReadonlyMap<string, number>

export type PreemptionResult =
  { readonly ok: true; readonly pods: readonly Pod[] } | { readonly ok: false; readonly message: string }

export function selectPodsToPreempt(
  critical: Pod,
  others: readonly Pod[],
  shortages: readonly ResourceShortage[]
): PreemptionResult {
  const deficits: Deficits = new Map(
    shortages.map(({ resource, requested, used, capacity }) => [resource, requested - (capacity - used)])
  )
  const classes = ['BestEffort', 'Burstable', 'Guaranteed'].map(qosClass =>
    others
      .filter(pod => (pod.status?.qosClass ?? 'BestEffort') === qosClass && isPreemptable(pod, critical))
      .map(pod => ({ pod, requests: podRequests(pod.spec).requests }))
  )
  const [bestEffort = [], burstable = [], guaranteed = []] = classes
  const missing = remainingDeficits(deficits, classes.flat())
  if (missing.size > 0) {
    const text = [...missing].map(([name, amount]) => `(res: ${name}, q: ${amount}), `).join('')
    return {
      ok: false,
      message: `preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: [${text}]`
    }
  }
  const guaranteedVictims = selectFewest(guaranteed, remainingDeficits(deficits, [...bestEffort, ...burstable]))
  const burstableVictims = selectFewest(burstable, remainingDeficits(deficits, [...bestEffort, ...guaranteedVictims]))
  const bestEffortVictims = selectFewest(
    bestEffort,
    remainingDeficits(deficits, [...burstableVictims, ...guaranteedVictims])
  )
  return { ok: true, pods: [...bestEffortVictims, ...burstableVictims, ...guaranteedVictims].map(({ pod }) => pod) }
}

const isPreemptable = (pod: Pod, critical: Pod): boolean =>
  !isCritical(pod) || (pod.spec.priority ?? 0) < (critical.spec.priority ?? 0)

function selectFewest(candidates: readonly Candidate[], deficits: Deficits): Candidate[] {
  const remaining = [...candidates]
  const chosen: Candidate[] = []
  for (let rest = deficits; rest.size > 0; rest = remainingDeficits(rest, chosen.slice(-1))) {
    let best: Candidate | undefined
    for (const candidate of remaining) if (best === undefined || isBetter(candidate, best, rest)) best = candidate
    if (best === undefined) break
    remaining.splice(remaining.indexOf(best), 1)
    chosen.push(best)
  }
  return chosen
}

function isBetter(a: Candidate, b: Candidate, deficits: Deficits): boolean {
  const difference = distance(a, deficits) - distance(b, deficits)
  if (difference !== 0) return difference < 0
  return a.requests.memory === b.requests.memory
    ? a.requests.milliCpu < b.requests.milliCpu
    : a.requests.memory < b.requests.memory
}

/** Measures the deficit that would remain after preempting the candidate. Every resource has the same weight. */
function distance({ requests }: Candidate, deficits: Deficits): number {
  let sum = 0
  for (const [name, amount] of deficits) sum += (Math.max(0, amount - requestedAmount(requests, name)) / amount) ** 2
  return sum
}

function remainingDeficits(deficits: Deficits, candidates: readonly Candidate[]): Deficits {
  const rest = new Map<string, number>()
  for (const [name, amount] of deficits) {
    const deficit = candidates.reduce((sum, { requests }) => sum - requestedAmount(requests, name), amount)
    if (deficit > 0) rest.set(name, deficit)
  }
  return rest
}

const requestedAmount = (requests: Resources, name: string): number => (name === 'pods' ? 1 : amountOf(requests, name))

// Pure selection of the pods to preempt for a critical pod, following upstream (pkg/kubelet/preemption). Guaranteed
// pods are spared if Burstable pods free enough, and Burstable pods are spared if BestEffort pods free enough. Within a
// QoS class, as few pods as possible are chosen, and small pods are preferred.

import type { Pod } from '../../kinds/index.js'
import { amountOf, podRequests, type Resources } from '../../scheduler/index.js'
import type { Shortage } from './predicates.js'

/** The status reason and messages of a pod that is preempted for a critical pod. */
export const preemption = {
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
type Lacks = ReadonlyMap<string, number>

export type Chosen = { readonly ok: true; readonly pods: readonly Pod[] } | { readonly ok: false; readonly message: string }

export function preempted(critical: Pod, others: readonly Pod[], shortages: readonly Shortage[]): Chosen {
  const lacks: Lacks = new Map(shortages.map(({ resource, requested, used, capacity }) => [resource, requested - (capacity - used)]))
  const classes = ['BestEffort', 'Burstable', 'Guaranteed'].map(quality =>
    others
      .filter(pod => (pod.status?.qosClass ?? 'BestEffort') === quality && yields(pod, critical))
      .map(pod => ({ pod, requests: podRequests(pod.spec).requests }))
  )
  const [bestEffort = [], burstable = [], guaranteed = []] = classes
  const missing = without(lacks, classes.flat())
  if (missing.size > 0) {
    const text = [...missing].map(([name, amount]) => `(res: ${name}, q: ${amount}), `).join('')
    return {
      ok: false,
      message: `preemption: error finding a set of pods to preempt: no set of running pods found to reclaim resources: [${text}]`
    }
  }
  const third = fewest(guaranteed, without(lacks, [...bestEffort, ...burstable]))
  const second = fewest(burstable, without(lacks, [...bestEffort, ...third]))
  const first = fewest(bestEffort, without(lacks, [...second, ...third]))
  return { ok: true, pods: [...first, ...second, ...third].map(({ pod }) => pod) }
}

const yields = (pod: Pod, critical: Pod): boolean => !isCritical(pod) || (pod.spec.priority ?? 0) < (critical.spec.priority ?? 0)

function fewest(candidates: readonly Candidate[], lacks: Lacks): Candidate[] {
  const left = [...candidates]
  const chosen: Candidate[] = []
  for (let rest = lacks; rest.size > 0; rest = without(rest, chosen.slice(-1))) {
    let best: Candidate | undefined
    for (const one of left) if (best === undefined || isBetter(one, best, rest)) best = one
    if (best === undefined) break
    left.splice(left.indexOf(best), 1)
    chosen.push(best)
  }
  return chosen
}

function isBetter(a: Candidate, b: Candidate, lacks: Lacks): boolean {
  const difference = distance(a, lacks) - distance(b, lacks)
  if (difference !== 0) return difference < 0
  return a.requests.memory === b.requests.memory ? a.requests.milliCpu < b.requests.milliCpu : a.requests.memory < b.requests.memory
}

/** Measures the deficit that would remain after preempting the candidate. Every resource has the same weight. */
function distance({ requests }: Candidate, lacks: Lacks): number {
  let sum = 0
  for (const [name, amount] of lacks) sum += (Math.max(0, amount - needOf(requests, name)) / amount) ** 2
  return sum
}

function without(lacks: Lacks, candidates: readonly Candidate[]): Lacks {
  const rest = new Map<string, number>()
  for (const [name, amount] of lacks) {
    const left = candidates.reduce((sum, { requests }) => sum - needOf(requests, name), amount)
    if (left > 0) rest.set(name, left)
  }
  return rest
}

const needOf = (requests: Resources, name: string): number => (name === 'pods' ? 1 : amountOf(requests, name))

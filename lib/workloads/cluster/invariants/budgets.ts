// Checks that evictions never take more pods than a PodDisruptionBudget allows.
//
// The controller computes `disruptionsAllowed` from a possibly stale view of the pods, and must subtract the evictions
// since then. So each value must be justified by some past state of the pods, without the pods evicted so far. That
// state must be no older than the one that justified the previous value. Each eviction must also decrement
// `disruptionsAllowed` in its own transaction.

import type { Pod, PodDisruptionBudget } from '../../../kubernetes/kinds/index.js'
import { isConditionTrue, matchesLabels, parseTime, selectorOf } from '../../../kubernetes/object/index.js'
import { getOwn } from '../../../runtime/std/index.js'
import type { RunViolation } from '../../run.js'
import type { Changes, Keeping } from './promise.js'

export const spared = 'evictions leave as many healthy pods as their budget asks for'

/** As upstream, an admitted eviction stops counting against the budget if the pod is not deleted within this time. */
const confirmedWithinMs = 120_000

interface Charge {
  readonly revision: number
  readonly budget: string
  readonly uid: string
}

export const keepBudgets: Keeping = history => {
  const budgets = new Map<string, { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[]>()
  for (const { key, revision, state } of history.objects<PodDisruptionBudget>('poddisruptionbudgets')) {
    const known = budgets.get(key) ?? []
    budgets.set(key, known)
    known.push({ revision, state })
  }
  return [...budgets].flatMap(([key, states]) => judge(history, key, states))
}

function judge(
  history: Changes,
  key: string,
  states: readonly { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[]
): RunViolation[] {
  const violations: RunViolation[] = []
  const pods = history.objects<Pod>('pods')
  const view = new PodView(pods)
  const charges = chargesOf(key, states, pods)
  let before: PodDisruptionBudget | undefined
  for (const { revision, state } of states) {
    const { disruptionsAllowed = 0, disruptedPods = {} } = state?.status ?? {}
    const old = before?.metadata.uid === state?.metadata.uid ? before : undefined
    before = state
    if (state === undefined || state.status === undefined) continue
    const isCharge = Object.keys(disruptedPods).some(name => getOwn(old?.status?.disruptedPods, name) !== getOwn(disruptedPods, name))
    if (isCharge) {
      const had = old?.status?.disruptionsAllowed ?? 0
      if (had < 1 || disruptionsAllowed !== had - 1)
        violations.push({ guarantee: spared, excerpt: `${key} at ${revision}: ${had} to spare, after an eviction ${disruptionsAllowed}` })
      continue
    }
    if (disruptionsAllowed === 0 || old?.status?.disruptionsAllowed === disruptionsAllowed) continue
    const evicted = new Set(charges.filter(charge => charge.revision <= revision).map(({ uid }) => uid))
    const wanted = Number(state.spec.minAvailable) + disruptionsAllowed
    const { matchLabels = {} } = state.spec.selector ?? {}
    let healthy = 0
    const isTrue = view.advance(revision, all => {
      healthy = 0
      for (const pod of all) if (!evicted.has(pod.metadata.uid ?? '') && isHealthy(pod, matchLabels)) healthy++
      return healthy >= wanted
    })
    if (!isTrue)
      violations.push({
        guarantee: spared,
        excerpt: `${key} at ${revision}: ${disruptionsAllowed} to spare, with ${healthy} healthy pods and minAvailable ${state.spec.minAvailable}`
      })
  }
  return violations
}

const isHealthy = ({ metadata, status }: Pod, labels: Readonly<Record<string, string>>): boolean =>
  metadata.deletionTimestamp === undefined &&
  isConditionTrue(status?.conditions, 'Ready') &&
  matchesLabels(selectorOf({ matchLabels: labels }), metadata.labels)

/** Returns the evictions that were counted against the budget and that deleted their pod within the timeout. */
function chargesOf(
  key: string,
  states: readonly { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[],
  pods: ReturnType<typeof podsOf>
): readonly Charge[] {
  const namespace = key.split('/')[1]
  const ends = new Map<string, number>() // Maps a pod's uid to the time when its deletion was requested.
  for (const { state } of pods) {
    const endMs = parseTime(state?.metadata.deletionTimestamp ?? '')
    const { uid = '' } = state?.metadata ?? {}
    // `deletionTimestamp` is the end of the grace period, so subtract the period to get the time of the request.
    if (endMs !== undefined && !ends.has(uid)) ends.set(uid, endMs - (state?.metadata.deletionGracePeriodSeconds ?? 0) * 1000)
  }
  const charges: Charge[] = []
  const current = new Map<string, string>() // Maps a pod's key to its current uid.
  let at = 0
  let known: Readonly<Record<string, string>> = {}
  for (const { revision, state } of states) {
    for (let next = pods[at]; next !== undefined && next.revision <= revision; next = pods[++at]) {
      if (next.state !== undefined) current.set(next.key, next.state.metadata.uid ?? '')
    }
    const { disruptedPods = {} } = state?.status ?? {}
    for (const [name, time] of Object.entries(disruptedPods)) {
      if (getOwn(known, name) === time) continue
      const uid = current.get(`pods/${namespace}/${name}`) ?? ''
      if ((ends.get(uid) ?? Number.POSITIVE_INFINITY) - (parseTime(time) ?? 0) < confirmedWithinMs)
        charges.push({ revision, budget: key, uid })
    }
    known = disruptedPods
  }
  return charges
}

const podsOf = (history: Changes) => history.objects<Pod>('pods')

/** Replays the pod changes one at a time, to reconstruct past states. */
class PodView {
  readonly #changes: ReturnType<typeof podsOf>
  readonly #pods = new Map<string, Pod>()
  #at = 0

  constructor(changes: ReturnType<typeof podsOf>) {
    this.#changes = changes
  }

  /** Advances to the first state that satisfies `suits`, but not beyond `revision`. Returns false if there is no such state. */
  advance(revision: number, suits: (pods: Iterable<Pod>) => boolean): boolean {
    while (!suits(this.#pods.values())) {
      const next = this.#changes[this.#at]
      if (next === undefined || next.revision > revision) return false
      this.#at++
      if (next.state === undefined) this.#pods.delete(next.key)
      else this.#pods.set(next.key, next.state)
    }
    return true
  }
}

// Checks that evictions never take more pods than a PodDisruptionBudget allows.
//
// The controller computes `disruptionsAllowed` from a possibly stale view of the pods, and must subtract the evictions
// since then. So each value must be justified by some past state of the pods, without the pods evicted so far. That
// state must be no older than the one that justified the previous value. Each eviction must also decrement
// `disruptionsAllowed` in its own transaction.

import type { Pod, PodDisruptionBudget } from '../../../../../kubernetes/kinds/index.js'
import { isConditionTrue, matchesLabels, parseTime, selectorOf } from '../../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../../runtime/std/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import type { InvariantCheck, ObjectHistory } from './invariant-check.js'

export const disruptionBudgetGuarantee = 'evictions leave as many healthy pods as their budget asks for'

/** As upstream, an admitted eviction stops counting against the budget if the pod is not deleted within this time. */
const evictionTimeoutMs = 120_000

interface AdmittedEviction {
  readonly revision: number
  readonly budget: string
  readonly uid: string
}

export const checkDisruptionBudgets: InvariantCheck = (history, { firstOverlap = Number.POSITIVE_INFINITY }) => {
  const budgets = new Map<string, { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[]>()
  for (const { key, revision, state } of history.objects<PodDisruptionBudget>('poddisruptionbudgets')) {
    const versions = budgets.getOrInsert(key, [])
    versions.push({ revision, state })
  }
  return [...budgets].flatMap(([key, states]) => checkBudget(history, key, states, firstOverlap))
}

function checkBudget(
  history: ObjectHistory,
  key: string,
  states: readonly { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[],
  firstOverlap: number
): RunViolation[] {
  const violations: RunViolation[] = []
  const pods = history.objects<Pod>('pods')
  const view = new PodReplay(pods)
  const evictions = admittedEvictionsOf(key, states, pods)
  let before: PodDisruptionBudget | undefined
  for (const { revision, state } of states) {
    const { disruptionsAllowed = 0, disruptedPods = {} } = state?.status ?? {}
    const old = before?.metadata.uid === state?.metadata.uid ? before : undefined
    before = state
    if (state === undefined || state.status === undefined) continue
    const isEviction = Object.keys(disruptedPods).some(
      name => getOwn(old?.status?.disruptedPods, name) !== getOwn(disruptedPods, name)
    )
    if (isEviction) {
      const previouslyAllowed = old?.status?.disruptionsAllowed ?? 0
      if (previouslyAllowed < 1 || disruptionsAllowed !== previouslyAllowed - 1)
        violations.push({
          guarantee: disruptionBudgetGuarantee,
          excerpt: `${key} at ${revision}: ${previouslyAllowed} to spare, after an eviction ${disruptionsAllowed}`
        })
      continue
    }
    // Two controllers have different views, so one can write a value from an older state than the other's.
    if (revision > firstOverlap) continue
    if (disruptionsAllowed === 0 || old?.status?.disruptionsAllowed === disruptionsAllowed) continue
    const evicted = new Set(evictions.filter(eviction => eviction.revision <= revision).map(({ uid }) => uid))
    const requiredHealthy = Number(state.spec.minAvailable) + disruptionsAllowed
    const { matchLabels = {} } = state.spec.selector ?? {}
    let healthy = 0
    const isJustified = view.advance(revision, all => {
      healthy = 0
      for (const pod of all) if (!evicted.has(pod.metadata.uid ?? '') && isHealthy(pod, matchLabels)) healthy++
      return healthy >= requiredHealthy
    })
    if (!isJustified)
      violations.push({
        guarantee: disruptionBudgetGuarantee,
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
function admittedEvictionsOf(
  key: string,
  states: readonly { readonly revision: number; readonly state: PodDisruptionBudget | undefined }[],
  pods: ReturnType<typeof podsOf>
): readonly AdmittedEviction[] {
  const namespace = key.split('/')[1]
  const deletionTimes = new Map<string, number>() // Maps a pod's uid to the time when its deletion was requested.
  for (const { state } of pods) {
    const endMs = parseTime(state?.metadata.deletionTimestamp ?? '')
    const { uid = '' } = state?.metadata ?? {}
    // `deletionTimestamp` is the end of the grace period, so subtract the period to get the time of the request.
    if (endMs !== undefined && !deletionTimes.has(uid))
      deletionTimes.set(uid, endMs - (state?.metadata.deletionGracePeriodSeconds ?? 0) * 1000)
  }
  const evictions: AdmittedEviction[] = []
  const current = new Map<string, string>() // Maps a pod's key to its current uid.
  let podIndex = 0
  let previousDisrupted: Readonly<Record<string, string>> = {}
  for (const { revision, state } of states) {
    for (let next = pods[podIndex]; next !== undefined && next.revision <= revision; next = pods[++podIndex]) {
      if (next.state !== undefined) current.set(next.key, next.state.metadata.uid ?? '')
    }
    const { disruptedPods = {} } = state?.status ?? {}
    for (const [name, time] of Object.entries(disruptedPods)) {
      if (getOwn(previousDisrupted, name) === time) continue
      const uid = current.get(`pods/${namespace}/${name}`) ?? ''
      if ((deletionTimes.get(uid) ?? Number.POSITIVE_INFINITY) - (parseTime(time) ?? 0) < evictionTimeoutMs)
        evictions.push({ revision, budget: key, uid })
    }
    previousDisrupted = disruptedPods
  }
  return evictions
}

const podsOf = (history: ObjectHistory) => history.objects<Pod>('pods')

/** Replays the pod changes one at a time, to reconstruct past states. */
class PodReplay {
  readonly #changes: ReturnType<typeof podsOf>
  readonly #pods = new Map<string, Pod>()
  #index = 0

  constructor(changes: ReturnType<typeof podsOf>) {
    this.#changes = changes
  }

  /**
   * Advances to the first state that satisfies `predicate`, but not beyond `revision`. Returns false if there is no
   * such state.
   */
  advance(revision: number, predicate: (pods: Iterable<Pod>) => boolean): boolean {
    while (!predicate(this.#pods.values())) {
      const next = this.#changes[this.#index]
      if (next === undefined || next.revision > revision) return false
      this.#index++
      if (next.state === undefined) this.#pods.delete(next.key)
      else this.#pods.set(next.key, next.state)
    }
    return true
  }
}

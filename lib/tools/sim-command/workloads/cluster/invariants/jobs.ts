// Checks that a Job counts each pod once, and that a finished Job is kept for its TTL.

import type { Job, Pod } from '../../../../../kubernetes/kinds/index.js'
import { controllerOf, findCondition, parseTime } from '../../../../../kubernetes/object/index.js'
import type { RunViolation } from '../../run-options-and-result.js'
import { completions, isComplete } from '../managed-kinds/index.js'
import type { InvariantCheck } from './invariant-check.js'

export const jobCountGuarantee = 'a job counts each pod that succeeded once, and is complete when enough have'
export const jobTtlGuarantee = 'a job that is over stays for as long as it says'

export const checkJobCounts: InvariantCheck = (history, { firstOverlap = Number.POSITIVE_INFINITY }) => {
  const succeeded = new Map<string, Set<string>>() // Maps a Job's uid to the uids of its succeeded pods.
  for (const { state: pod } of history.objects<Pod>('pods')) {
    const owner = pod === undefined ? undefined : controllerOf(pod)
    if (pod?.status?.phase !== 'Succeeded' || owner?.kind !== 'Job') continue
    succeeded.getOrInsertComputed(owner.uid, () => new Set()).add(pod.metadata.uid ?? '')
  }
  const violations = new Map<string, RunViolation>()
  for (const { key, revision, state: job } of history.objects<Job>('jobs')) {
    const counted = job?.status?.succeeded ?? 0
    const { uid = '' } = job?.metadata ?? {}
    const seen = succeeded.get(uid)?.size ?? 0
    // A second controller does not know which pods the first has counted, and may count them again from a stale cache.
    if (
      job === undefined ||
      ((counted <= seen || revision > firstOverlap) && (!isComplete(job) || counted >= completions))
    )
      continue
    violations.set(uid, {
      guarantee: jobCountGuarantee,
      excerpt: `${key} at ${revision}: counted ${counted}, succeeded ${seen}`
    })
  }
  return [...violations.values()]
}

/**
 * Checks that no Job is deleted before its TTL expires. Users never delete Jobs with a TTL, so every deletion is the
 * controller's.
 */
export const checkJobTtl: InvariantCheck = history => {
  const violations: RunViolation[] = []
  const checkedUids = new Set<string>()
  for (const { key, revision, state: job } of history.objects<Job>('jobs')) {
    const { uid = '', deletionTimestamp } = job?.metadata ?? {}
    const { ttlSecondsAfterFinished: seconds } = job?.spec ?? {}
    if (job === undefined || seconds === undefined || deletionTimestamp === undefined || checkedUids.has(uid)) continue
    checkedUids.add(uid)
    const end = ['Complete', 'Failed']
      .map(type => findCondition(job.status?.conditions, type))
      .find(condition => condition?.status === 'True')
    const expiresAtMs =
      end === undefined ? Number.POSITIVE_INFINITY : (parseTime(end.lastTransitionTime ?? '') ?? 0) + seconds * 1000
    if ((parseTime(deletionTimestamp) ?? 0) >= expiresAtMs) continue
    const excerpt = `${key} at ${revision}: finished at ${end?.lastTransitionTime}, TTL ${seconds} s, deleted at ${deletionTimestamp}`
    violations.push({ guarantee: jobTtlGuarantee, excerpt })
  }
  return violations
}

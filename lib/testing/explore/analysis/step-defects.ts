// Finds the bugs that one phase of a run shows by itself, without a comparison. The user's steps, the edits of
// `--fields` and upgrades all get these checks.

import { firstNames } from '../../../runtime/std/index.js'
import type { Reference } from './fault-free-reference.js'
import type { NormalizedRun } from './normalized-run.js'
import { describeFailingRequest } from './offending-write.js'
import { type Symptom, symptomId } from './oracle.js'
import { stuckFinalizersOf } from './oracles/state-mismatch.js'
import { findOutdatedPods } from './outdated-pods.js'
import { hasSpdyFallback } from './rbac-usage.js'
import type { RunPhase } from './recorded-run.js'
import { resourceWithSubresource } from './request-classification.js'

type DefectCheck = (normalized: NormalizedRun, phase: RunPhase) => Symptom[]

/**
 * A heartbeat in a status is slower than this. A loop is limited only by the client, whose default is at least 5
 * requests a second.
 */
const loopWritesPerSecondMin = 2
const loopWritesMin = 25
const keysListedMax = 3
const unfinishedWork = { rank: 'effect', mayHeal: true, mayNeedApplication: true } as const

export const findStuckFinalizers: DefectCheck = (normalized, phase) =>
  [...normalized.state(phase)].flatMap(([key, { objects }]) => {
    const [finalizer] = stuckFinalizersOf(objects)
    if (finalizer === undefined) return []
    const line = [`finalizer ${finalizer} is stuck`, describeFailingRequest(normalized, phase) ?? []].flat().join(': ')
    return {
      ...unfinishedWork,
      id: symptomId('stuck', key),
      oracle: 'finalizer',
      title: `${key} is never deleted`,
      line
    }
  })

const findDeniedRequests: DefectCheck = (normalized, { requests, commands }) =>
  requests.flatMap(entry => {
    if (entry.denied === undefined || hasSpdyFallback(entry, [...requests, ...commands])) return []
    const [verb, resource] = [entry.denied.verb, resourceWithSubresource(entry.denied)]
    const title = `The operator's roles do not allow it to ${verb} ${resource}`
    const line = `${normalized.formatRequest(entry)} is denied`
    return { id: symptomId('denied', verb, resource), oracle: 'refusal', rank: 'deaf', mayHeal: false, title, line }
  })

/** A loop that changes only masked fields does not keep a step from ending. */
const findWriteLoops: DefectCheck = (normalized, { changes, ms }) => {
  const writes = new Map<string, string[]>()
  for (const change of changes) {
    const write = normalized.unignoredWriteOf(change)
    if (write !== undefined) writes.getOrInsert(normalized.formatRequest(write), []).push(write.name)
  }
  return [...writes].flatMap(([write, names]) => {
    if (names.length / new Set(names).size < Math.max(loopWritesMin, (loopWritesPerSecondMin * ms) / 1_000)) return []
    const line = `${write}: ${names.length} times in ${Math.ceil(ms / 1_000)} s`
    return {
      ...unfinishedWork,
      id: symptomId('restless', write),
      oracle: 'restless',
      title: 'The operator never stops writing',
      line
    }
  })
}

const findOldConfiguration: DefectCheck = (normalized, phase) =>
  findOutdatedPods(normalized, phase).map(({ pod, source, keys, through }) => {
    const commandReason =
      phase.commands.length > 0 ? 'The operator ran a command in a pod, which may have applied the change.' : undefined
    const excuse =
      through === 'a volume'
        ? 'The files in the pod change, so this is correct if its program reloads them.'
        : commandReason
    const title = `${pod} ${excuse ? 'is not restarted after a change of' : 'still runs with the old'} ${source}`
    const line = `the pod reads ${firstNames(keys, keysListedMax)} through ${through}, and was not restarted`
    return { ...unfinishedWork, id: symptomId('old-config', source), oracle: 'update', excuse, title, line }
  })

export const findDefects: DefectCheck = (normalized, phase) =>
  [findDeniedRequests, findWriteLoops, findOldConfiguration].flatMap(check => check(normalized, phase))

/** Leaves out notes, and the defects that are already reported for the reference. */
export function findNewDefects({ steps }: Reference, normalized: NormalizedRun, phase: RunPhase): Symptom[] {
  const bugsIn: DefectCheck = (...args) => findDefects(...args).filter(({ excuse }) => excuse === undefined)
  const isKnown = ({ id }: Symptom): boolean =>
    steps.values().some(({ samples: [first] }) => bugsIn(first.normalized, first.step).some(other => other.id === id))
  return bugsIn(normalized, phase).filter(defect => !isKnown(defect))
}

// Finds the bugs that every run has, and that a comparison with the reference therefore cannot show.

import { addToMultimap, firstNames } from '../../runtime/std/index.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import type { Finding } from './findings.js'
import type { NormalizedRun } from './normalized-run.js'
import { describeFailingRequest } from './offending-write.js'
import { symptomId } from './oracle.js'
import { stuckFinalizersOf } from './oracles/state-mismatch.js'
import { findOutdatedPods } from './outdated-pods.js'
import { hasSpdyFallback } from './rbac-usage.js'
import type { RecordedRun, RecordedStep } from './recorded-run.js'
import { resourceWithSubresource } from './request-classification.js'

type Defect = Pick<Finding, 'id' | 'oracle' | 'title' | 'lines' | 'why'>
type DefectCheck = (normalized: NormalizedRun, step: RecordedStep) => Defect[]

/** A heartbeat in a status is slower than this. A loop is limited only by the client, whose default is at least 5 requests a second. */
const loopWritesPerSecondMin = 2
const loopWritesMin = 25

const findStuckFinalizers: DefectCheck = (normalized, step) =>
  [...(step.role === 'delete' ? normalized.state(step) : [])].flatMap(([key, { objects }]) => {
    const [finalizer] = stuckFinalizersOf(objects)
    const lines = [`finalizer ${finalizer} is stuck`, describeFailingRequest(normalized, step) ?? []].flat()
    return finalizer === undefined ? [] : { id: symptomId('stuck', key), oracle: 'finalizer', title: `${key} is never deleted`, lines }
  })

const findDeniedRequests: DefectCheck = (normalized, { requests, commands }) =>
  requests.flatMap(entry => {
    if (entry.denied === undefined || hasSpdyFallback(entry, [...requests, ...commands])) return []
    const [verb, resource] = [entry.denied.verb, resourceWithSubresource(entry.denied)]
    const title = `The operator's roles do not allow it to ${verb} ${resource}`
    return { id: symptomId('denied', verb, resource), oracle: 'refusal', title, lines: [`${normalized.formatRequest(entry)} is denied`] }
  })

/** A loop that only renews a timestamp or a counter does not keep a step from ending. */
const findWriteLoops: DefectCheck = (normalized, { requests, ms }) => {
  const writes = new Map<string, string[]>()
  for (const entry of requests) if (entry.changed) addToMultimap(writes, normalized.formatRequest(entry), entry.name)
  return [...writes].flatMap(([write, names]) => {
    if (names.length / new Set(names).size < Math.max(loopWritesMin, (loopWritesPerSecondMin * ms) / 1_000)) return []
    const lines = [`${write}: ${names.length} times in ${Math.ceil(ms / 1_000)} s`]
    return { id: symptomId('restless', write), oracle: 'restless', title: 'The operator never stops writing', lines }
  })
}

const keysListedMax = 3

/** A defect with a reason is a note. */
const findOldConfiguration: DefectCheck = (normalized, step) =>
  findOutdatedPods(normalized, step).map(({ pod, source, keys, through }) => {
    const why =
      through === 'a volume'
        ? 'The files in the pod change, so this is correct if its program reloads them.'
        : step.commands.length > 0 && 'The operator ran a command in a pod, which may have applied the change.'
    return {
      ...{ id: symptomId(why ? 'note:old-config' : 'old-config', source), oracle: 'update', ...(why && { why }) },
      title: `${pod} ${why ? 'is not restarted after a change of' : 'still runs with the old'} ${source}`,
      lines: [`the pod reads ${firstNames(keys, keysListedMax)} through ${through}, and was not restarted`]
    }
  })

/**
 * `patientRuns` are runs without faults that waited for the full `--patience` after their last step. A defect stays unconfirmed until there
 * is one for its step.
 */
export function findReferenceDefects(reference: Reference, patientRuns: readonly RecordedRun[]): Finding[] {
  const findings = new Map<string, Finding>()
  const steps = reference.runs[0]?.steps ?? []
  for (const { name } of steps) {
    // A finalizer may wait for an object that a later step deletes.
    const isLastDeletion = name === steps.findLast(({ role }) => role === 'delete')?.name
    const checks = [findDeniedRequests, findWriteLoops, findOldConfiguration, ...(isLastDeletion ? [findStuckFinalizers] : [])]
    const runs = [...patientRuns.filter(run => run.steps.at(-1)?.name === name), ...reference.runs]
    const [first = [], ...others] = runs.map(run =>
      run.steps.filter(step => step.name === name).flatMap(step => checks.flatMap(check => check(normalizeRun(reference, run), step)))
    )
    for (const defect of first) {
      if (findings.has(defect.id) || !others.every(defects => defects.some(({ id }) => id === defect.id))) continue
      findings.set(defect.id, {
        ...{ ...defect, ids: [defect.id], step: name, run: runs[0] as RecordedRun, otherPlans: [] },
        verdict:
          defect.why !== undefined
            ? 'note'
            : defect.oracle === 'refusal' || runs.length > reference.runs.length
              ? 'finding'
              : 'unconfirmed',
        ...{ withFault: { times: 0, of: 0 }, withoutFault: { times: runs.length, of: runs.length } },
        mayNeedApplication: defect.oracle !== 'refusal'
      })
    }
  }
  return [...findings.values()]
}

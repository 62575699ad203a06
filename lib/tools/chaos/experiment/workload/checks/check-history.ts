// Decides what a workload's history shows. An anomaly that the workload does not tolerate fails the check, unless
// kabuki itself can have caused it.

import { formatCount } from '../../../../../runtime/std/index.js'
import { formatValue, wordsOf } from '../command-output.js'
import { isSuccessful, type Operation } from '../history.js'
import type { WorkloadReport } from '../workload-report.js'
import { type CheckResult, countByText, isTolerated, namesListedMax, type RecordedRun } from './anomalies.js'
import { checkOutages, findFailovers, findOutages } from './availability.js'
import { checkRegister } from './check-register.js'
import { checkSet } from './check-set.js'
import { coverageWarnings, findMissingEvidence } from './coverage.js'
import { findHarmlessPowerLoss, findImitatedServers, findMissedSyncs } from './fidelity.js'

const anomaliesListedMax = 100

/** Leaves out what differs between failures with one cause: the value, IDs and exact times. */
const reasonOf = ({ failure, value }: Operation): string =>
  (value === null ? failure : failure.replaceAll(value, '$$VALUE')).replace(/\b(\d+\.\d{4,}|[\da-f]{16,})…?/g, '…')

/** Returns the report, and the operations to mark in a timeline. */
export function checkHistory(run: RecordedRun): {
  readonly report: WorkloadReport
  readonly marked: readonly Operation[]
} {
  const { workload, history, faults, servers = [] } = run
  const [checked, outages] = [checkData(run), findOutages(run)]
  const all = [...checked.anomalies, ...checkOutages(run, outages)]
  const untolerated = all.filter(anomaly => !isTolerated(workload, anomaly))
  const excuse = findImitatedServers(servers) || (untolerated.length > 0 ? findMissedSyncs(servers, faults) : '')
  const violations = excuse === '' ? untolerated : []
  const doubt = excuse || checked.doubt || findMissingEvidence(run) || findHarmlessPowerLoss(servers, faults)
  const result = violations.length > 0 ? 'failed' : doubt === '' ? 'passed' : 'unknown'
  const counted = history.filter(({ kind, isFinal }) => kind === 'read' || !isFinal)
  const count = (kind: Operation['kind'], ...outcomes: Operation['outcome'][]): number =>
    counted.filter(operation => operation.kind === kind && outcomes.includes(operation.outcome)).length
  const isSet = workload.check === 'set'
  const marked = all.filter(({ name }) => !isSet || name === 'lost').flatMap(({ operations }) => operations)
  const success = isSet
    ? `all ${count('write', 'ok')} acknowledged writes were read back`
    : `all ${counted.filter(isSuccessful).length} successful operations fit one order`
  const failures = counted.filter(
    operation => operation.invokedMs >= 0 && !isSuccessful(operation) && operation.found === undefined
  )
  const report: WorkloadReport = {
    check: workload.check,
    consumes: workload.consumes,
    result,
    summary:
      violations.map(({ description }) => description).join('; ') ||
      doubt ||
      (marked.length === 0 ? success : 'the workload tolerates every anomaly that was found'),
    ...(doubt !== '' && { doubt }),
    nodes: [...new Set(history.map(({ node }) => node))],
    writes: {
      acknowledged: count('write', 'ok'),
      indeterminate: count('write', 'info'),
      failed: count('write', 'fail'),
      lost: isSet ? marked.length : 0
    },
    reads: { succeeded: count('read', 'ok'), failed: count('read', 'fail', 'info') },
    observed: all.map(anomaly => ({
      name: anomaly.name,
      count: anomaly.count,
      description: anomaly.description,
      isTolerated: !untolerated.includes(anomaly)
    })),
    anomalies: violations
      .flatMap(({ name, operations }) =>
        operations.slice(0, anomaliesListedMax).map(({ kind, value, node, invokedMs }) => ({
          name,
          kind,
          value: value && formatValue(value),
          node,
          atMs: Math.round(invokedMs)
        }))
      )
      .slice(0, anomaliesListedMax),
    unexpected: violations.flatMap(({ values = [] }) => values.slice(0, anomaliesListedMax)),
    outages,
    failovers: findFailovers(run),
    failures: countByText(failures.map(reasonOf))
      .slice(0, namesListedMax)
      .map(([reason, times]) => ({ reason, count: times })),
    warnings: [...checked.warnings, ...(result === 'passed' ? coverageWarnings(run) : [])]
  }
  return { report, marked }
}

/**
 * A command that exits with 0 has acknowledged its write, but new words in its output could be an error message. There
 * is no verdict if it depends on such writes, unless the writes after healing print those words too.
 */
function checkData(run: RecordedRun): CheckResult {
  const { workload, history } = run
  const check = workload.check === 'set' ? checkSet : checkRegister
  const isViolated = ({ anomalies }: CheckResult): boolean => anomalies.some(anomaly => !isTolerated(workload, anomaly))
  const unusual = history.filter(operation => operation.unusualOutput !== undefined && isSuccessful(operation))
  const finalWords = wordsOf(history.findLast(({ kind }) => kind === 'write')?.unusualOutput ?? '')
  const doubtful = new Set(unusual.filter(({ unusualOutput = '' }) => wordsOf(unusualOutput) !== finalWords))
  const [result, [example]] = [check(run), doubtful]
  if (example === undefined || !isViolated(result)) return result
  const lenient = check({
    ...run,
    history: history.map(write => (doubtful.has(write) ? { ...write, outcome: 'info' } : write))
  })
  if (isViolated(lenient)) return result
  const advice = 'If that means success, add `>/dev/null 2>&1` to `write`. Otherwise, make it exit with another code'
  return {
    ...lenient,
    doubt: `data was lost if ${formatCount(doubtful.size, 'write')} with new output succeeded. For example, ${example.unusualOutput}. ${advice}`
  }
}

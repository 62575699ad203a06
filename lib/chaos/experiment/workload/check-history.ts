// Decides what a workload's history shows. Times are measured from the first step, so those of the baseline are negative.
//
// A violation always fails the check. A pass also needs a final read, enough successful operations, and writes near a fault.

import { type RegisterOperation, searchRegister } from '../../../checkers/index.js'
import { firstNames, formatCount } from '../../../runtime/std/index.js'
import type { DataWorkload } from '../experiment.js'
import { type FaultPeriod, formatSeconds } from '../timeline.js'
import { excerptOf } from './command-output.js'
import type { FinalRead } from './final-read.js'
import { isAcknowledgedWrite, isSuccessful, type Operation, operationLimitMessage, operationsMax } from './history.js'

export interface WorkloadReport {
  readonly check: DataWorkload['check']
  /** `unknown` means that there is no verdict, and `summary` says why. */
  readonly result: 'passed' | 'failed' | 'unknown'
  readonly summary: string
  readonly nodes: readonly string[]
  readonly writes: { readonly acknowledged: number; readonly indeterminate: number; readonly lost: number }
  readonly reads: { readonly succeeded: number; readonly failed: number }
  /** The first lost writes, or the read that is not linearizable. */
  readonly anomalies: readonly {
    readonly kind: Operation['kind']
    readonly value: string | null
    readonly node: string
    readonly atMs: number
  }[]
  /** The first values that the final read returned although they were never written. */
  readonly unexpected: readonly string[]
  /** The most frequent reasons why operations failed. */
  readonly failures: readonly { readonly reason: string; readonly count: number }[]
  readonly warnings: readonly string[]
}

interface RecordedRun {
  readonly workload: DataWorkload
  readonly history: readonly Operation[]
  readonly finalRead: FinalRead
  readonly faults: readonly FaultPeriod[]
  /** The limit of the search for a linearization. */
  readonly stepsMax?: number
}

type Verdict = Pick<WorkloadReport, 'result' | 'summary'> & { readonly anomalies: readonly Operation[] }

const successesMin = 10
const anomaliesListedMax = 100
const namesListedMax = 3
/** A write puts a fault to the test if it is acknowledged during the fault, or at most this long before it. */
const nearFaultMs = 5_000
/** A fault can take this long to start, so a shorter one counts as instant. */
const lastingFaultMsMin = 500

const unknown = (summary: string): Verdict => ({ result: 'unknown', summary, anomalies: [] })

/** Returns the report, and all the operations that violate the check. */
export function checkHistory(run: RecordedRun): { readonly report: WorkloadReport; readonly anomalies: readonly Operation[] } {
  const { workload, history, finalRead } = run
  const verdict = workload.check === 'set' ? checkSet(run) : checkRegister(run)
  const gap = verdict.result === 'passed' ? findMissingEvidence(run) : ''
  const { result, summary, anomalies } = gap === '' ? verdict : unknown(gap)
  const count = (kind: Operation['kind'], isOk: boolean): number =>
    history.filter(operation => operation.kind === kind && isSuccessful(operation) === isOk).length
  const failures = history.filter(operation => operation.invokedMs >= 0 && !isSuccessful(operation))
  const report: WorkloadReport = {
    check: workload.check,
    result,
    summary,
    nodes: [...new Set(history.map(({ node }) => node))],
    writes: { acknowledged: count('write', true), indeterminate: count('write', false), lost: finalRead.missing.length },
    reads: { succeeded: count('read', true), failed: count('read', false) },
    anomalies: anomalies
      .slice(0, anomaliesListedMax)
      .map(({ kind, value, node, invokedMs }) => ({ kind, value: value && excerptOf(value), node, atMs: Math.round(invokedMs) })),
    unexpected: finalRead.unexpected.slice(0, anomaliesListedMax).map(excerptOf),
    failures: countByText(failures.map(({ failure, value }) => (value === null ? failure : failure.replaceAll(value, '$$VALUE'))))
      .slice(0, namesListedMax)
      .map(([reason, times]) => ({ reason, count: times })),
    warnings: [...finalRead.warnings, ...(result === 'passed' ? coverageWarnings(run) : [])]
  }
  return { report, anomalies }
}

/** Returns each distinct text with its count, the most frequent first. */
function countByText(texts: readonly string[]): [string, number][] {
  const counts = new Map<string, number>()
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1)
  return [...counts].sort((a, b) => b[1] - a[1])
}

function checkSet({ history, finalRead: { missing, unexpected }, faults }: RecordedRun): Verdict {
  const acknowledged = history.filter(isAcknowledgedWrite)
  const missingValues = new Set<string | null>(missing)
  const lost = acknowledged.filter(({ value }) => missingValues.has(value))
  const findings: string[] = []
  if (lost.length > 0) {
    findings.push(
      `${lost.length} of ${acknowledged.length} acknowledged writes ${lost.length === 1 ? 'was' : 'were'} lost, ${describeTimes(lost, faults)}`
    )
  }
  if (unexpected.length > 0)
    findings.push(
      `the final read returned ${formatCount(unexpected.length, 'value')} that no client wrote: ${firstNames(unexpected.map(excerptOf), namesListedMax)}`
    )
  if (findings.length > 0) return { result: 'failed', summary: findings.join('; '), anomalies: lost }
  return { result: 'passed', summary: `all ${acknowledged.length} acknowledged writes were read back`, anomalies: [] }
}

const relations = ['before', 'during', 'after', 'without'] as const

/** Relates an operation to a fault. A write is lost after it was made, so the next fault matters more than the previous one. */
function relateToFault({ kind, returnedMs }: Operation, faults: readonly FaultPeriod[]): readonly [(typeof relations)[number], string] {
  const started = faults.filter(({ atMs }) => atMs <= returnedMs)
  const [active, previous, next] = [started.findLast(({ untilMs }) => returnedMs <= untilMs), started.at(-1), faults[started.length]]
  if (active !== undefined) return ['during', active.description]
  if (next !== undefined && (kind === 'write' || previous === undefined)) return ['before', next.description]
  return previous === undefined ? ['without', 'any fault'] : ['after', previous.description]
}

/** Returns text such as `all during the partition of redis-0`. */
function describeTimes(writes: readonly Operation[], faults: readonly FaultPeriod[]): string {
  const related = writes.map(write => relateToFault(write, faults))
  const groups = countByText(related.map(([, fault]) => fault)).map(([fault, count]) => {
    const found = relations.filter(relation => related.some(pair => pair[0] === relation && pair[1] === fault))
    const amount = count < writes.length ? `${count} ` : count > 1 ? 'all ' : ''
    return `${amount}${found[0] === 'before' ? 'written ' : ''}${found.join(' or ')} ${fault}`
  })
  return firstNames(groups, namesListedMax)
}

const isEmptyRead = (operation: Operation): boolean => isSuccessful(operation) && operation.value === null

function checkRegister({ workload, history, faults, stepsMax }: RecordedRun): Verdict {
  // After a pipe or a redirection, a failed read can look exactly like the read of an empty register.
  const checked = /[|>]/.test(workload.read) ? history.filter(operation => !isEmptyRead(operation)) : history
  const operations = checked.map(toRegisterOperation)
  const { verdict, stuck } = searchRegister(operations, null, stepsMax)
  if (verdict === 'unknown')
    return unknown(`the checker gave up on ${operations.length} operations: use fewer \`clients\`, or raise \`every\``)
  if (verdict === 'violated') {
    const operation = checked[operations.indexOf(stuck as RegisterOperation)] as Operation
    const { kind, node, value, invokedMs } = operation
    const action = `${kind === 'read' ? 'read' : 'wrote'} ${excerptOf(value ?? 'nothing')}`
    const summary = `at ${formatSeconds(invokedMs)}, ${relateToFault(operation, faults).join(' ')}, a client on ${node} ${action}, ${explainViolation(operation, checked)}`
    return { result: 'failed', summary, anomalies: [operation] }
  }
  if (checked.length < history.length)
    return unknown(
      `${formatCount(history.length - checked.length, 'read')} printed no value, so either it was lost or \`read\` hides errors: remove its pipes and redirections`
    )
  return { result: 'passed', summary: `all ${history.filter(isSuccessful).length} successful operations fit one order`, anomalies: [] }
}

const toRegisterOperation = ({ node, kind, value, invokedMs, returnedMs, failure }: Operation): RegisterOperation => ({
  client: node,
  key: '',
  kind,
  value,
  expected: null,
  invokedUs: invokedMs * 1000,
  returnedUs: failure === '' ? returnedMs * 1000 : Number.POSITIVE_INFINITY,
  outcome: failure === '' ? 'ok' : 'unknown'
})

function explainViolation({ value, invokedMs }: Operation, history: readonly Operation[]): string {
  if (value !== null && !history.some(other => other.kind === 'write' && other.value === value)) return 'which no client wrote'
  const earlier = history.filter(other => isSuccessful(other) && other.returnedMs < invokedMs)
  const storedMs = value === null ? Number.NEGATIVE_INFINITY : earlier.find(other => other.value === value)?.returnedMs
  const newer = earlier.findLast(other => storedMs !== undefined && other.invokedMs > storedMs && other.value !== value)
  if (newer === undefined) return 'which fits no order of the operations'
  return `although the newer value ${newer.value} was ${newer.kind === 'read' ? 'read' : 'acknowledged'} at ${formatSeconds(newer.returnedMs)}`
}

/** Returns the reason why a history without violations proves too little, or an empty string. */
function findMissingEvidence(run: RecordedRun): string {
  const { workload, history, finalRead, faults } = run
  if (finalRead.failure !== '') return finalRead.failure
  if (history.length >= operationsMax) return operationLimitMessage
  const kinds = workload.check === 'set' ? ['write'] : ['write', 'read']
  for (const kind of kinds) {
    const all = history.filter(operation => operation.kind === kind && operation.invokedMs >= 0)
    const [count, countMin] = [all.filter(isSuccessful).length, successesMin / kinds.length]
    if (count < countMin)
      return `only ${count} of ${formatCount(all.length, kind)} succeeded, and a verdict needs ${countMin}: add the step \`wait: { writes: ${successesMin} }\``
  }
  const injected = faults.filter(({ isOtherStep }) => isOtherStep !== true)
  const relevant = injected.length > 0 ? injected : faults
  const untested = untestedFaults({ ...run, faults: relevant })
  return relevant.length > 0 && untested.length === relevant.length ? describeUntested(untested) : ''
}

function untestedFaults({ history, faults }: RecordedRun): FaultPeriod[] {
  const times = history.filter(isAcknowledgedWrite).map(({ returnedMs }) => returnedMs)
  return faults.filter(({ atMs, untilMs }) => !times.some(timeMs => timeMs >= atMs - nearFaultMs && timeMs <= untilMs))
}

const describeUntested = (faults: readonly FaultPeriod[]): string =>
  `no write was acknowledged during or just before ${firstNames(
    faults.map(({ description }) => description),
    namesListedMax
  )}: put \`wait: { writes: ${successesMin} }\` before it`

function isIsolatedFromClients({ isolated = [], atMs, untilMs }: FaultPeriod, history: readonly Operation[]): boolean {
  const local = history.filter(({ node }) => isolated.includes(node))
  if (local.length === 0) return isolated.some(name => name.startsWith('pod/'))
  return !local.some(
    operation => isSuccessful(operation) && operation.invokedMs > atMs + lastingFaultMsMin && operation.returnedMs < untilMs
  )
}

function coverageWarnings(run: RecordedRun): string[] {
  const untested = untestedFaults(run)
  const unusual = run.history.filter(({ hasUnusualOutput }) => hasUnusualOutput)
  const warnings = untested.length > 0 ? [describeUntested(untested)] : []
  const missed = run.faults.find(
    ({ atMs, untilMs }) =>
      untilMs - atMs >= lastingFaultMsMin && !run.history.some(({ invokedMs, returnedMs }) => invokedMs <= untilMs && returnedMs >= atMs)
  )
  if (missed !== undefined) warnings.push(`no operation ran during ${missed.description}: lower \`every\``)
  if (run.faults.filter(({ isPowerLoss }) => isPowerLoss).length === 1)
    warnings.push(
      'a database that syncs late, but several times a second, can pass one power loss by chance: repeat the fault, and lower `every`'
    )
  const unreached = run.faults.find(fault => isIsolatedFromClients(fault, run.history))
  if (unreached !== undefined)
    warnings.push(
      `no operation succeeded on the isolated side of ${unreached.description}, which also cuts off clients and DNS. To test for a split brain, name the other servers as a second target`
    )
  if (unusual[0] !== undefined)
    warnings.push(
      `${formatCount(unusual.length, 'command')} counted as failed because of unusual output. For example, ${unusual[0].failure}. If that is no error, discard it`
    )
  return warnings
}

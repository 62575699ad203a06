// Finds the anomalies in the history of a register, whose operations must be linearizable.

import { formatCount } from '../../../../../runtime/std/index.js'
import { type RegisterOperation, searchRegister } from '../../../../checkers/index.js'
import { plainClock, type RunClock, toClusterMs } from '../../../probe/index.js'
import { formatSeconds } from '../../timeline.js'
import { formatValue } from '../command-output.js'
import { isFinalRead, isSuccessful, type Operation } from '../history.js'
import { type Anomaly, type AnomalyName, type CheckResult, type RecordedRun, relateToFault } from './anomalies.js'
import { judgeFailedFinalRead } from './failed-final-read.js'

const isEmptyRead = (operation: Operation): boolean => isSuccessful(operation) && operation.value === null

export function checkRegister(run: RecordedRun): CheckResult {
  const { workload, history, faults, stepsMax, clock = plainClock } = run
  const anomalies: Anomaly[] = []
  const add = (name: AnomalyName, operations: readonly Operation[], explanation: string): void => {
    if (operations[0] === undefined) return
    const { kind, node, value, invokedMs } = operations[0]
    const action = `${kind === 'read' ? 'read' : 'wrote'} ${value === null ? 'nothing' : formatValue(value)}`
    const description = `at ${formatSeconds(toClusterMs(clock, invokedMs))}, ${relateToFault(operations[0], faults).join(' ')}, a client on ${node} ${action}, ${explanation}`
    anomalies.push({ name, count: operations.length, description, operations })
  }
  const outcomes = new Map(history.flatMap(({ kind, value, outcome }) => (kind === 'write' ? [[value, outcome]] : [])))
  const readsOf = (outcome: Operation['outcome'] | undefined): Operation[] =>
    history.filter(({ kind, value }) => kind === 'read' && value !== null && outcomes.get(value) === outcome)
  add('never-written', readsOf(undefined), 'which no client wrote')
  add('failed', readsOf('fail'), 'whose write had failed')
  // After a pipe or a redirection, a failed read can look exactly like the read of an empty register.
  const hidden = /[|>]/.test(workload.read) ? history.filter(isEmptyRead) : []
  const skipped = new Set([...hidden, ...anomalies.flatMap(({ operations }) => operations)])
  const doubts =
    hidden.length === 0
      ? []
      : [
          `${formatCount(hidden.length, 'read')} printed no value, so either it was lost or \`read\` hides errors: remove its pipes and redirections`
        ]
  const search = (name: AnomalyName, isIncluded: (read: Operation) => boolean): void => {
    const checked = history.filter(
      operation => operation.kind === 'write' || (isIncluded(operation) && !skipped.has(operation))
    )
    const operations = checked.map(toRegisterOperation)
    const { verdict, stuck } = searchRegister(operations, null, stepsMax)
    if (verdict === 'unknown')
      doubts.unshift(
        `the checker gave up on ${operations.length} operations: use fewer \`clients\`, or raise \`every\``
      )
    const operation = verdict === 'violated' ? checked[operations.indexOf(stuck as RegisterOperation)] : undefined
    if (operation !== undefined) add(name, [operation], explainViolation(operation, checked, clock))
  }
  search('stale', () => true)
  if (anomalies.at(-1)?.name === 'stale') search('lost', isFinalRead)
  const end = history.some(read => isFinalRead(read) && isSuccessful(read)) ? undefined : judgeFailedFinalRead(run, '')
  const isAlsoLost = ({ name, operations }: Anomaly): boolean =>
    name === 'stale' && operations[0]?.isFinal === true && anomalies.at(-1)?.name === 'lost'
  return {
    anomalies: [...anomalies.filter(anomaly => !isAlsoLost(anomaly)), ...(end?.anomalies ?? [])],
    doubt: doubts[0] ?? (end?.doubt || findMissingKey(run)),
    warnings: []
  }
}

const registerOutcomes = { ok: 'ok', fail: 'failed', info: 'unknown' } as const

const toRegisterOperation = ({ node, kind, value, invokedMs, returnedMs, outcome }: Operation): RegisterOperation => ({
  client: node,
  key: '',
  kind,
  value,
  expected: null,
  invokedUs: invokedMs * 1000,
  returnedUs: outcome === 'info' ? Number.POSITIVE_INFINITY : returnedMs * 1000,
  outcome: registerOutcomes[outcome]
})

function explainViolation({ value, invokedMs }: Operation, history: readonly Operation[], clock: RunClock): string {
  const earlier = history.filter(other => isSuccessful(other) && other.returnedMs < invokedMs)
  const storedMs = value === null ? Number.NEGATIVE_INFINITY : earlier.find(other => other.value === value)?.returnedMs
  const newer = earlier.findLast(other => storedMs !== undefined && other.invokedMs > storedMs && other.value !== value)
  if (newer === undefined) return 'which fits no order of the operations'
  return `although the newer value ${newer.value} was ${newer.kind === 'read' ? 'read' : 'acknowledged'} at ${formatSeconds(toClusterMs(clock, newer.returnedMs))}`
}

function findMissingKey({ history, initialReadFailure }: RecordedRun): string {
  const count = history.filter(({ kind, failure }) => kind === 'read' && failure === initialReadFailure).length
  if (initialReadFailure === '' || count === 0) return ''
  return `${formatCount(count, 'read')} failed in the same way as before the first write (${initialReadFailure}), so the value may have been lost: make \`read\` succeed for a missing key`
}

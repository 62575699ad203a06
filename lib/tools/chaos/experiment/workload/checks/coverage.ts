// Says what a history without anomalies does not prove. A pass needs enough successful operations, writes near each
// fault, and the failovers that the experiment relies on.

import { firstLines, firstNames, formatCount } from '../../../../../runtime/std/index.js'
import type { FaultPeriod } from '../../timeline.js'
import { wordsOf } from '../command-output.js'
import { isAcknowledgedWrite, isSuccessful, type Operation, operationLimitMessage, operationsMax } from '../history.js'
import { namesListedMax, type RecordedRun } from './anomalies.js'

const successesMin = 10
/** A write puts a fault to the test if it is acknowledged during the fault, or at most this long before it. */
const nearFaultMs = 5_000
/** A fault can take this long to start, so a shorter one counts as instant. */
const lastingFaultMsMin = 500

/** Returns the reason why a history without violations proves too little, or an empty string. */
export function findMissingEvidence(run: RecordedRun): string {
  const { workload, history, faults } = run
  const invalid = history.find(({ clientError }) => clientError === 'invalid-response')
  if (invalid !== undefined) return invalid.failure
  if (history.length >= operationsMax) return operationLimitMessage
  const kinds = workload.check === 'set' ? ['write'] : ['write', 'read']
  for (const kind of kinds) {
    const all = history.filter(
      operation => operation.kind === kind && operation.invokedMs >= 0 && !(operation.isFinal && kind === 'write')
    )
    const [count, countMin] = [all.filter(isSuccessful).length, successesMin / kinds.length]
    if (count < countMin)
      return `only ${count} of ${formatCount(all.length, kind)} succeeded, and a verdict needs ${countMin}: add the step \`wait: { writes: ${successesMin} }\``
  }
  const early = faults.find(({ isFailoverMissing }) => isFailoverMissing)
  if (early !== undefined)
    return `${early.description} ended before a failover was seen, so a loss in one could not show: make the fault last longer, or see "Failovers" in docs/reference/workloads.md if you expect none`
  const injected = faults.filter(({ isOtherStep }) => isOtherStep !== true)
  const relevant = injected.length > 0 ? injected : faults
  const untested = untestedFaults({ ...run, faults: relevant })
  // Without faults, other steps disrupt the application. Not each of them does.
  if (untested.length > 0 && (injected.length > 0 || untested.length === relevant.length))
    return describeUntested(untested)
  const missed = injected.find(fault => isBetweenOperations(fault, history))
  return missed === undefined ? '' : `no operation ran during ${missed.description}: lower \`every\``
}

function isBetweenOperations({ atMs, untilMs }: FaultPeriod, history: readonly Operation[]): boolean {
  const overlaps = ({ invokedMs, returnedMs, found }: Operation): boolean =>
    found === undefined && invokedMs <= untilMs && returnedMs >= atMs
  return untilMs - atMs >= lastingFaultMsMin && !history.some(overlaps)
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
  const local = history.filter(({ node, found }) => found === undefined && isolated.includes(node))
  if (local.length === 0) return isolated.some(name => name.startsWith('pod/'))
  return !local.some(
    operation =>
      isSuccessful(operation) && operation.invokedMs > atMs + lastingFaultMsMin && operation.returnedMs < untilMs
  )
}

const wordingsListedMax = 5

export function coverageWarnings(run: RecordedRun): string[] {
  const untested = untestedFaults(run)
  const unusual = run.history.filter(({ unusualOutput, outcome }) => unusualOutput !== undefined && outcome !== 'ok')
  const warnings = untested.length > 0 ? [describeUntested(untested)] : []
  if (run.faults.filter(({ unpowered }) => unpowered !== undefined).length === 1)
    warnings.push(
      'a database that syncs late, but several times a second, can pass one power loss by chance: repeat the fault, and lower `every`'
    )
  const unreached = run.faults.find(fault => isIsolatedFromClients(fault, run.history))
  if (unreached !== undefined)
    warnings.push(
      `no operation succeeded on the isolated side of ${unreached.description}. To test for a split brain, name the other servers as a second target`
    )
  // Each wording is quoted, because a real error must not hide other output that only looks like one.
  const examples = [...new Map(unusual.map(({ failure }) => [wordsOf(failure), failure])).values()]
  if (unusual.length > 0)
    warnings.push(
      `${formatCount(unusual.length, 'command')} counted as failed because of their output: ${firstLines(examples, wordingsListedMax).join('; ')}. If that is no error, lost data can go unnoticed: discard that output`
    )
  return warnings
}

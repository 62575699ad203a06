// Finds the anomalies in the history of a set or a queue.

import { firstNames, formatCount, formatDuration } from '../../../../../runtime/std/index.js'
import { formatValue } from '../command-output.js'
import { isFinalRead, isSetRead, isSuccessful, type Operation, type SetRead } from '../history.js'
import { QueueDrain } from '../queue-drain.js'
import { ReadAgreement } from '../read-agreement.js'
import {
  type Anomaly,
  type AnomalyName,
  type CheckResult,
  describeTimes,
  namesListedMax,
  type RecordedRun
} from './anomalies.js'
import { judgeFailedFinalRead, lateOperations } from './failed-final-read.js'
import { ValueTable } from './value-table.js'

/** A value that none of the `reads` returned is gone. There are none if the final state is unknown. */
interface FinalState extends Partial<Omit<CheckResult, 'warnings'>> {
  readonly reads?: readonly SetRead[]
}

const anomalyOf = (
  name: AnomalyName,
  operations: readonly Operation[],
  describe: (count: number) => string
): Anomaly[] =>
  operations.length === 0
    ? []
    : [{ name, count: operations.length, description: describe(operations.length), operations }]

const isLost = (count: number, write: Operation): boolean => count === 0 && isSuccessful(write)

export function checkSet(run: RecordedRun): CheckResult {
  const { history, faults, workload } = run
  const table = new ValueTable(history)
  const reads = history.filter(isSetRead).filter(read => workload.consumes || isSuccessful(read))
  const {
    reads: final,
    anomalies = [],
    doubt = ''
  } = (workload.consumes ? drainedState : settledState)(run, table, reads)
  const [returned, acknowledged] = [table.countReturned(reads), table.writes.filter(isSuccessful)]
  const gone = new Set(final && table.select(table.countReturned(final), count => count === 0))
  const lost = [...gone].filter(isSuccessful)
  const stale =
    final === undefined || workload.consumes
      ? []
      : table.select(table.countMissed(reads), (count, write) => count > 0 && !gone.has(write))
  const duplicated = workload.consumes
    ? table.select(returned, count => count > 1)
    : table.select(table.countReturned(reads, true), count => count > 0)
  const failed = table.select(returned, (count, { outcome }) => count > 0 && outcome === 'fail')
  const dirty = table.select(returned, (count, write) => count > 0 && write.outcome === 'info' && gone.has(write))
  const mayBePaged = !workload.consumes && !faults.some(({ unpowered }) => unpowered !== undefined)
  const areOldest = mayBePaged && lost.length > 0 && lost.every((write, index) => write === acknowledged[index])
  return {
    anomalies: [
      ...anomalyOf(
        'lost',
        lost,
        count =>
          `${count} of ${acknowledged.length} acknowledged writes ${count === 1 ? 'was' : 'were'} lost, ${describeTimes(lost, faults)}`
      ),
      ...anomalies,
      ...findNeverWritten(table, reads, final ?? []),
      ...anomalyOf(
        'failed',
        failed,
        count =>
          `reads returned ${formatCount(count, 'value')} whose write had failed, ${describeTimes(failed, faults)}`
      ),
      ...anomalyOf(
        'duplicated',
        duplicated,
        count => `reads returned ${formatCount(count, 'value')} more than once, ${describeTimes(duplicated, faults)}`
      ),
      ...anomalyOf(
        'stale',
        stale,
        count => `stale reads lacked ${formatCount(count, 'acknowledged write')} that other reads returned`
      ),
      ...anomalyOf(
        'dirty',
        dirty,
        count => `dirty reads returned ${formatCount(count, 'unacknowledged write')} that later disappeared`
      )
    ],
    doubt,
    warnings: areOldest
      ? ['the lost writes are the oldest ones, so check that `read` prints all values and not only recent ones']
      : []
  }
}

function findNeverWritten(table: ValueTable, reads: readonly SetRead[], final: readonly SetRead[]): Anomaly[] {
  const lasting = table.neverWrittenIn(final)
  const values = (lasting.length > 0 ? lasting : table.neverWrittenIn(reads)).map(formatValue)
  const subject = lasting.length > 0 ? 'the final read' : 'earlier reads'
  const description = `${subject} returned ${formatCount(values.length, 'value')} that no client wrote: ${firstNames(values, namesListedMax)}`
  return values.length === 0
    ? []
    : [
        {
          name: 'never-written',
          count: values.length,
          description,
          operations: [],
          values,
          isMinor: lasting.length === 0
        }
      ]
}

function drainedState(run: RecordedRun, table: ValueTable, reads: readonly SetRead[]): FinalState {
  const drain = new QueueDrain(run.workload.settleMs, run.initialReadFailure)
  for (const operation of run.history) drain.add(operation)
  if (!drain.isSettled)
    return judgeFailedFinalRead(
      run,
      drain.isEmpty ? 'it lacks the newest values' : 'the queue is not empty yet: raise `within`'
    )
  const missing = table.select(table.countReturned(reads), isLost)
  if (missing.length === 0 || drain.interruption === '') return { reads }
  return {
    doubt: `a failed read may have consumed the ${formatCount(missing.length, 'missing value')}: ${drain.interruption}`
  }
}

function settledState(run: RecordedRun, table: ValueTable, reads: readonly SetRead[]): FinalState {
  const { history, workload } = run
  const agreement = new ReadAgreement(workload.settleMs)
  for (const operation of history) if (operation.isFinal) agreement.add(operation)
  const last = agreement.isSettled ? agreement.reads : lateOperations(history).filter(isSetRead).filter(isSuccessful)
  const [size, otherSize] = new Set(last.map(({ found }) => found.written.length))
  // After a real loss, each marker makes the set larger. In a page of the newest values, it displaces another value.
  if (size !== undefined && otherSize === undefined && new Set(last.map(({ found }) => found.written.at(-1))).size > 2)
    return {
      doubt: `the final read stays at ${formatCount(size, 'value')} as more are written: make \`read\` print all pages`
    }
  if (!agreement.isSettled) return unsettledState(run, table, agreement, last)
  const final = reads.filter(isFinalRead)
  const late = final.filter(
    read => agreement.isMarked(read) && read.invokedMs >= (final[0] as SetRead).invokedMs + workload.settleMs
  )
  const hasRelapsed =
    table.select(table.countChanges(late), (count, write) => count > 1 && isSuccessful(write)).length > 0
  const failed = history.filter(
    read => isFinalRead(read) && !isSuccessful(read) && read.invokedMs > (last[0] as SetRead).invokedMs
  )
  if (hasRelapsed && workload.tolerate?.includes('divergent') !== true)
    return {
      reads: last,
      doubt: `only some final reads were correct after ${formatDuration(workload.settleMs)}, so the replicas may disagree: raise \`settle\` if they need longer`
    }
  if (failed.length <= 1) return { reads: last }
  return {
    reads: last,
    doubt: `some final reads kept failing, so a replica may not have been checked (${failed[0]?.failure}): make the steps wait until every replica is ready`
  }
}

/** `late` has the successful reads from the second half of the time. */
function unsettledState(
  run: RecordedRun,
  table: ValueTable,
  agreement: ReadAgreement,
  late: readonly SetRead[]
): FinalState {
  const { history, workload } = run
  const changes = table.countChanges(late)
  const disputed = table.select(changes, count => count > 1)
  const within = formatDuration(workload.withinMs + workload.settleMs)
  const [divergence] = anomalyOf(
    'divergent',
    disputed,
    count => `the replicas still disagree about ${formatCount(count, 'value')} ${within} after healing`
  )
  if (divergence !== undefined)
    return { reads: late, anomalies: [{ ...divergence, isMinor: !disputed.some(isSuccessful) }] }
  const [first] = late
  if (first !== undefined && !agreement.reads.includes(first))
    return judgeFailedFinalRead(run, 'its results keep changing, so the replicas may disagree')
  // Without a marker, the reads may come from a stale replica or return only a first page. Neither makes a set shrink.
  const hasShrunk =
    late.length > 2 &&
    history.some(({ found }) => (found?.written.length ?? 0) > (late.at(-1) as SetRead).found.written.length)
  const isWritable = lateOperations(history).some(operation => operation.kind === 'write' && isSuccessful(operation))
  if (hasShrunk && isWritable && table.select(table.countReturned(late), isLost).length > 0) return { reads: late }
  return judgeFailedFinalRead(run, 'it lacks the newest values, so it prints only a first page, or new writes are lost')
}

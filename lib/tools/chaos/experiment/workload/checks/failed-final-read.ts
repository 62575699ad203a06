// Judges a history that ends without a final read that can be trusted.
//
// Losing a whole table is no milder than losing one write. So reads that worked before the faults, and end with an
// error for as long as they are retried, fail the run. Only a client that gives no response at all leaves it without a
// verdict.

import { formatDuration } from '../../../../../runtime/std/index.js'
import { isAcknowledgedWrite, isFinalRead, isSuccessful, type Operation } from '../history.js'
import type { CheckResult, RecordedRun } from './anomalies.js'

const hasData = (read: Operation): boolean => isSuccessful(read) && read.found?.written.length !== 0

/** Returns the operations in the second half of the time after healing. */
export function lateOperations(history: readonly Operation[]): Operation[] {
  const final = history.filter(({ isFinal }) => isFinal)
  const middleMs = ((final[0]?.invokedMs ?? 0) + (final.at(-1)?.returnedMs ?? 0)) / 2
  return final.filter(({ returnedMs }) => returnedMs >= middleMs)
}

/** `otherwise` is the reason if the last operations succeeded. */
export function judgeFailedFinalRead({ workload, history, faults }: RecordedRun, otherwise: string): CheckResult {
  const [late, within] = [lateOperations(history), formatDuration(workload.withinMs + workload.settleMs)]
  const [reads, marker] = [late.filter(isFinalRead), late.findLast(({ kind }) => kind === 'write')]
  const reason = reads.at(-1)?.failure || (marker?.failure ? `it needs a new write, but ${marker.failure}` : otherwise)
  const lastCalmRead = history.findLast(
    ({ kind, returnedMs }) => kind === 'read' && returnedMs < (faults[0]?.atMs ?? 0)
  )
  const attempts = reads.length > 0 ? reads : late // A queue is read only after a new write.
  const isUnreadable =
    faults.length > 0 &&
    (lastCalmRead === undefined || isSuccessful(lastCalmRead)) &&
    attempts.length > 1 &&
    !attempts.some(hasData) &&
    attempts.at(-1)?.clientError === undefined &&
    workload.tolerate?.includes('lost') !== true
  if (!isUnreadable)
    return { anomalies: [], doubt: `the final read did not succeed within ${within}: ${reason}`, warnings: [] }
  const count = history.filter(isAcknowledgedWrite).length
  const description = `the data of ${count} acknowledged writes was lost, or still unreadable ${within} after healing (\`within\`): ${reason}`
  return { anomalies: [{ name: 'unreadable', count, description, operations: [] }], doubt: '', warnings: [] }
}

// Explains why the fault of a plan did not fire.

import type { Plan, PlanKind } from './fault-plan.js'
import { describeRequest } from './fault-plans/draft-plan.js'
import type { RecordedRun } from './recorded-run.js'

const reasons: Readonly<Partial<Record<PlanKind | 'event' | 'write', string>>> = {
  event: 'the watch had no event to delay',
  write: 'no write was held while the cache was stale',
  late: 'nothing changed while the watch was delayed',
  gap: 'the step changed nothing that the watch covers, or could not finish without the operator',
  down: 'the step changed nothing while the operator was down, or needs its webhook',
  break: 'the operator had no open watch, or the step changed nothing',
  silent: 'the operator had no open watch',
  conflict: 'the write got no conflict, because it has no resource version or a webhook protects its object',
  overlap: 'the step could not finish while the write was held',
  'old-list': 'the restarted operator asked for no list that may be stale',
  leader: 'the second process never took the lease',
  drift: 'the child was gone, or the API rejected the change'
}

/** Returns undefined if the fault fired. */
export function describeMissedFault(
  { kind, step, write }: Plan,
  { fired, steps, hasHitTarget }: RecordedRun
): string | undefined {
  if (fired !== undefined) return fired.missed && reasons[fired.missed]
  const last = steps.at(-1)
  const wrongState = `step ${last?.name} ended in another state than the reference, before the fault`
  if (last?.name !== step || !last.isAtRest || last.restart !== undefined) return wrongState
  return write === undefined || hasHitTarget
    ? (reasons[kind] ?? wrongState)
    : `this time, the operator did not make ${describeRequest(write)}`
}

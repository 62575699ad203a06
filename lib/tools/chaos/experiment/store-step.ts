// Performs a `store` step. It passes once the operation is complete, and fails if the store rejects it.

import { formatDuration } from '../../../runtime/std/index.js'
import type { StoreOperation, StoreOperationResult } from '../../../store/operations/index.js'
import { awaitResult, type ExperimentHost, sleep, startDeadline, type Task } from './cluster-interface.js'
import type { ConditionResult } from './expected-condition.js'
import type { ActionStep } from './experiment.js'

type StoreStep = Extract<ActionStep, { verb: 'store' }>

const pollMs = 200

/** Whether the step can start a machine, which the cluster does not know before. */
export const mayAddMembers = (step: ActionStep): boolean =>
  step.verb === 'store' && ['add', 'replace'].includes(step.operation.action)

export function* operateStore(host: ExperimentHost, step: StoreStep): Task<ConditionResult> {
  const isOver = startDeadline(host, step.withinMs)
  let operation: StoreOperation = step.operation
  let progress = 'the store has not responded'
  do {
    const pending = host.operateStore(operation)
    while (!pending.done && !isOver()) yield
    if (!pending.done) break
    const result = yield* awaitResult(pending, `${step.path}.store`)
    if (!result.ok) return { holds: false, text: result.error }
    if (result.remainder === undefined) return { holds: true, text: describeResult(result) }
    operation = result.remainder.operation
    progress = result.remainder.progress
    yield* sleep(host, pollMs)
  } while (!isOver())
  return { holds: false, text: `not finished after ${formatDuration(step.withinMs)}: ${progress}` }
}

function describeResult({ members, restored }: Extract<StoreOperationResult, { ok: true }>): string {
  if (members !== undefined) return `the members are ${members.map(({ address }) => address).join(', ')}`
  if (restored === undefined) return 'the backup is saved'
  return `the revision went from ${restored.previousRevision ?? 'an unknown one'} to ${restored.revision}`
}

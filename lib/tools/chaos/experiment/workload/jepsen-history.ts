// Converts a workload's history to the operations of Jepsen, so that other checkers can read it.

import type { DataWorkload } from '../experiment.js'
import type { Timeline } from '../timeline.js'
import type { Operation } from './history.js'

/**
 * Jepsen gives a client a new process number after an indeterminate operation. This is more than the number of clients.
 */
const processStride = 100

const toValue = (text: string | null): unknown => (text !== null && /^\d{1,15}$/.test(text) ? Number(text) : text)

type WorkloadKind = Pick<DataWorkload, 'check' | 'consumes'>

/** The fields of a Jepsen operation that say what happened. */
interface Step {
  readonly type: 'invoke' | Operation['outcome']
  readonly f: string
  readonly value: unknown
}

const foundValuesOf = ({ found }: Operation): unknown[] =>
  found === undefined ? [] : [...found.written, ...found.other.map(toValue)]

function functionOf(operation: Operation, { check, consumes }: WorkloadKind): string {
  const { kind, outcome } = operation
  if (!consumes) return kind === 'write' && check === 'set' ? 'add' : kind
  if (kind === 'write') return 'enqueue'
  // Jepsen's `total-queue` throws at an indeterminate drain, and ignores the values of a failed one.
  const hasNoEffect = outcome === 'fail' && foundValuesOf(operation).length === 0
  return outcome === 'ok' || hasNoEffect ? 'drain' : 'dequeue'
}

function invocationOf(operation: Operation, f: string): Step {
  return { type: 'invoke', f, value: operation.kind === 'write' ? toValue(operation.value) : null }
}

/**
 * An interrupted drain becomes a successful dequeue for each value that it returned, and a last one that has its
 * outcome.
 */
function* completionOf(operation: Operation, f: string): Generator<Step> {
  const { kind, outcome, found, value } = operation
  if (f === 'dequeue')
    for (const consumed of foundValuesOf(operation)) {
      yield { type: 'ok', f, value: consumed }
      yield invocationOf(operation, f)
    }
  if (kind === 'read' && outcome !== 'ok') yield { type: outcome, f, value: null }
  else yield { type: outcome, f, value: found === undefined ? toValue(value) : foundValuesOf(operation) }
}

/**
 * Yields each invocation and completion, and each start and stop of a fault. Times are nanoseconds from the first of
 * them.
 */
export function* toJepsenHistory({ operations, faults }: Timeline, workload: WorkloadKind): Generator<object> {
  const times = [
    ...operations.flatMap(({ invokedMs, returnedMs }) => [invokedMs, returnedMs]),
    ...faults.flatMap(({ atMs, untilMs }) => [atMs, untilMs])
  ]
  const timeOf = (event = 0): number => times[event] as number
  const events = times.map((_, event) => event).sort((a, b) => timeOf(a) - timeOf(b))
  const processes = new Map<number, number>()
  let index = 0
  for (const event of events) {
    const time = Math.round(1e6 * (timeOf(event) - timeOf(events[0])))
    const isStart = event % 2 === 0
    const operation = operations[event >> 1]
    if (operation === undefined) {
      const value = faults[(event >> 1) - operations.length]?.description
      yield { index: index++, time, type: 'info', process: 'nemesis', f: isStart ? 'start' : 'stop', value }
      continue
    }
    const { client, node, outcome, failure } = operation
    const process = processes.get(client) ?? client
    if (!isStart && outcome === 'info') processes.set(client, process + processStride)
    const f = functionOf(operation, workload)
    const steps = isStart ? [invocationOf(operation, f)] : completionOf(operation, f)
    for (const { type, value } of steps) {
      const hasError = type === outcome && failure !== ''
      yield { index: index++, time, type, process, f, value, node, ...(hasError && { error: failure }) }
    }
  }
}

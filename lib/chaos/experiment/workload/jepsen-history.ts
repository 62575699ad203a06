// Converts a workload's history to the operations of Jepsen, so that other checkers can read it.

import type { DataWorkload } from '../experiment.js'
import type { Timeline } from '../timeline.js'
import type { Operation } from './history.js'

/** Jepsen gives a client a new process number after an indeterminate operation. This is more than the number of clients. */
const processStride = 100

const toValue = (text: string | null): unknown => (text !== null && /^\d{1,15}$/.test(text) ? Number(text) : text)

function readValueOf({ found, value, outcome }: Operation, redact: (text: string) => string): unknown {
  if (outcome !== 'ok') return null
  return found === undefined ? toValue(value) : [...found.written, ...found.other.map(redact).map(toValue)]
}

/** Yields each invocation and completion, and each start and stop of a fault. Times are nanoseconds from the first of them. */
export function* toJepsenHistory(
  { operations, faults }: Timeline,
  { check, consumes }: Pick<DataWorkload, 'check' | 'consumes'>,
  redact: (text: string) => string
): Generator<object> {
  const names = consumes ? { write: 'enqueue', read: 'drain' } : { write: check === 'set' ? 'add' : 'write', read: 'read' }
  const times = [
    ...operations.flatMap(({ invokedMs, returnedMs }) => [invokedMs, returnedMs]),
    ...faults.flatMap(({ atMs, untilMs }) => [atMs, untilMs])
  ]
  const timeOf = (event = 0): number => times[event] as number
  const events = times.map((_, event) => event).sort((a, b) => timeOf(a) - timeOf(b))
  const processes = new Map<number, number>()
  for (const [index, event] of events.entries()) {
    const [time, isStart, operation] = [Math.round(1e6 * (timeOf(event) - timeOf(events[0]))), event % 2 === 0, operations[event >> 1]]
    if (operation === undefined) {
      const value = faults[(event >> 1) - operations.length]?.description
      yield { index, time, type: 'info', process: 'nemesis', f: isStart ? 'start' : 'stop', value }
      continue
    }
    const { kind, client, node, outcome, failure } = operation
    const process = processes.get(client) ?? client
    if (!isStart && outcome === 'info') processes.set(client, process + processStride)
    const value = kind === 'write' ? toValue(operation.value) : isStart ? null : readValueOf(operation, redact)
    yield {
      index,
      time,
      type: isStart ? 'invoke' : outcome,
      process,
      f: names[kind],
      value,
      node,
      ...(!isStart && failure !== '' && { error: redact(failure) })
    }
  }
}

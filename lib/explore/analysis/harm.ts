// Finds the operator's write that caused a difference, or the write from the reference that is missing and would have prevented it.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import { isExtra } from './differences.js'
import type { Difference, StepContext } from './oracle.js'
import type { Reading } from './reading.js'
import { type Phase, phasesOf } from './run.js'
import { fieldsOf } from './state.js'

const failuresMin = 3

export function harmOf({ reading, phase, expected }: StepContext, difference: Difference): string | undefined {
  const { key, path } = difference
  const [{ reading: usual, step }] = expected.samples
  const orElse = (write: HistoryEntry | undefined) => keepsFailing(reading, phase) ?? neverCame(usual, write)
  if (path !== undefined) {
    // If the reference also passed through this value, the problem is the missing write that would have replaced it.
    const isOnTheWay = writeThatSet(usual, step, key, path, difference.actual) !== undefined
    const write = isOnTheWay ? undefined : writeThatSet(reading, phase, key, path, difference.actual)
    return didIt(reading, write) ?? orElse(writeThatSet(usual, step, key, path, difference.expected))
  }
  const made = (by: Reading, within: Phase) =>
    [...by.lives.values()].findLast(life => life.key === key && life.born?.phase === within && life.ended?.phase !== within)?.creation
  const deleted = (by: Reading, within: Phase) => {
    const life = by.endedIn(within).findLast(one => one.key === key)
    return life?.deletion ?? by.writerOf(life?.ended?.revision ?? 0)
  }
  return isExtra(difference)
    ? (didIt(reading, made(reading, phase)) ?? orElse(deleted(usual, step)))
    : (didIt(reading, deleted(reading, phase)) ?? orElse(made(usual, step)))
}

/** Describes the request that the operator is stuck on: its last failed one, if that failed repeatedly with no success since. */
export function keepsFailing(reading: Reading, { requests }: Phase): string | undefined {
  const last = requests.findLast(({ code, fault }) => code >= 400 && fault === undefined)
  if (last === undefined) return undefined
  const text = reading.textOf(last)
  const tries = requests.slice(requests.findLastIndex(({ changed }) => changed) + 1).filter(one => reading.textOf(one) === text)
  return tries.length >= failuresMin && tries.every(({ code }) => code >= 400) ? `${text} keeps failing with ${last.code}` : undefined
}

export const didIt = (reading: Reading, write: HistoryEntry | undefined): string | undefined => write && reading.textOf(write)

export const neverCame = (reading: Reading, write: HistoryEntry | undefined): string | undefined =>
  write && `missing write: ${reading.textOf(write)}`

/** Finds the operator's last write in the phase that set the field to this value. Creating an object without the field does not count. */
function writeThatSet(reading: Reading, phase: Phase, key: string, path: string, value: string | undefined): HistoryEntry | undefined {
  const living = new Set(phase.objects.map(({ metadata }) => metadata.uid ?? ''))
  const changes = phasesOf(reading.run)
    .flatMap(one => one.changes)
    .filter(({ object, revision }) => revision <= (phase.changes.at(-1)?.revision ?? 0) && reading.names.key(object) === key)
  const values = changes.map(({ object }) => fieldsOf(object, text => reading.names.text(text, living)).get(path))
  const last = changes.findLast(
    ({ type }, at) => values[at] === value && (type === 'created' ? value !== undefined : values[at - 1] !== value)
  )
  return last !== undefined && phase.changes.includes(last) ? reading.writerOf(last.revision) : undefined
}

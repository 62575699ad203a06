// Explains records that a reader has picked, such as those behind a sentence of the timeline, and lists direct causes.

import type { Cause } from '../../../runtime/trace/index.js'
import { CauseFinder } from './causes.js'
import { Chain, type Step } from './chain.js'
import type { ComponentState } from './components.js'
import { type Change, type History, isWrite, type Recorded } from './history.js'
import { type Found, recordsIn } from './lookup.js'

export type ChainRecord = Found['record']

/** A decision can lead to another decision, but not to many in a row. */
const decisionDepthMax = 4

/** Returns the records with everything that led to them, each cause before its effects. */
export function stepsLeadingTo(
  history: History,
  records: readonly Recorded[],
  components: readonly ComponentState[]
): Step[] {
  const chain = new Chain(history, new CauseFinder(history, components))
  for (const record of records) chain.addCauses(lastStepsOf(record), { ...record, position: record.position + 1 })
  return chain.steps('')
}

/** Returns the ID of an entry that can be a step of a chain. Any other entry's chain ends with its causes. */
function lastStepsOf({ entry }: Recorded): readonly Cause[] {
  if (entry.type === 'write') return [entry.revision]
  if (entry.type === 'decision') return [entry.id]
  if (entry.type === 'fault') return [{ type: 'fault', id: entry.id }]
  return entry.type === 'component' ? (entry.causes ?? []) : []
}

/**
 * Returns the revisions of the writes that a change gives as its causes, directly or through its author's decisions.
 */
export function causeRevisionsOf(history: History, change: Change, depth = decisionDepthMax): number[] {
  const finder = new CauseFinder(history, [])
  const lookups = (change.entry.why?.causes ?? []).map(cause => finder.find(cause, change))
  const revisions: number[] = []
  for (const { record } of recordsIn(lookups)) {
    if (isWrite(record)) revisions.push(record.entry.revision)
    else if (record.entry.type === 'decision' && depth > 0)
      revisions.push(...causeRevisionsOf(history, record as Change, depth - 1))
  }
  return revisions
}

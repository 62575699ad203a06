// Explains records that a reader has picked, such as those behind a sentence of the timeline, and lists direct causes.

import { CauseFinder } from './causes.js'
import { Chain, type Step } from './chain.js'
import type { ComponentState } from './components.js'
import { type Change, type History, isWrite } from './history.js'
import { type Found, recordsIn } from './lookup.js'

export type ChainRecord = Found['record']

/** A decision can lead to another decision, but not to many in a row. */
const decisionDepthMax = 4

/** Returns the records with everything that led to them, each cause before its effects. */
export function stepsLeadingTo(
  history: History,
  records: readonly ChainRecord[],
  components: readonly ComponentState[]
): Step[] {
  const chain = new Chain(history, new CauseFinder(history, components))
  for (const record of records) chain.add({ record })
  return chain.steps('')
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

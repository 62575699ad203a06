// Explains records that a reader has picked, such as those behind a sentence of the timeline, and lists direct causes.

import type { Cause } from '../../../runtime/trace/index.js'
import { CauseFinder } from './causes.js'
import { Chain, type Step } from './chain.js'
import type { ComponentState } from './components.js'
import { type Change, type History, isWrite, type Recorded, type Write } from './history.js'
import { notableDecisionsOf } from './importance.js'
import { type Found, recordsIn } from './lookup.js'

export type ChainRecord = Found['record']

/** A decision can lead to another decision, but not to many in a row. */
const decisionDepthMax = 4
const restoredObjectsMax = 12

/** Returns the records with everything that led to them, each cause before its effects. */
export function stepsLeadingTo(
  history: History,
  records: readonly Recorded[],
  components: readonly ComponentState[]
): Step[] {
  const chain = new Chain(history, new CauseFinder(history, components))
  for (const record of records) {
    const write = isWrite(record) ? history.timelines.find(record.entry.revision, record.position) : undefined
    if (write !== undefined) chain.add({ record: write })
    else chain.addCauses(lastStepsOf(history, record), { ...record, position: record.position + 1 })
  }
  return chain.steps('')
}

/** Returns the ID of an entry that can be a step of a chain. Any other entry's chain ends with its causes. */
function lastStepsOf(history: History, record: Recorded): readonly Cause[] {
  const { entry } = record
  if (entry.type === 'restore') {
    const decisions = notableDecisionsOf(history, record).slice(0, restoredObjectsMax)
    return [{ type: 'fault', id: entry.id }, ...decisions.map(decision => decision.entry.id)]
  }
  if (entry.type === 'decision') return [entry.id]
  if (entry.type === 'fault') return [{ type: 'fault', id: entry.id }]
  return entry.type === 'component' ? (entry.causes ?? []) : []
}

/** Returns the writes that a change gives as its causes, directly or through its author's decisions. */
export function causingWritesOf(history: History, change: Change, depth = decisionDepthMax): Write[] {
  const finder = new CauseFinder(history, [])
  const lookups = (change.entry.why?.causes ?? []).map(cause => finder.find(cause, change))
  return recordsIn(lookups).flatMap(({ record }) => {
    if (isWrite(record)) return [record]
    return record.entry.type === 'decision' && depth > 0 ? causingWritesOf(history, record as Change, depth - 1) : []
  })
}

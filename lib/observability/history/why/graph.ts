// Links every change in the history to its direct causes, for tools that show all chains at once.

import { CauseFinder } from './causes.js'
import type { ComponentState } from './components.js'
import { type Change, type History, isWrite } from './history.js'
import { isImportant } from './importance.js'
import type { ChainRecord } from './records.js'
import { authorOf, describeChange, describeFault } from './sentences.js'

export interface GraphStep {
  readonly record: ChainRecord
  readonly text: string
  readonly author: string
  /** The important causes come first. */
  readonly causes: readonly ChainRecord[]
  /** What the record cannot say about this step's causes. */
  readonly gap: string | undefined
}

const isChange = (record: ChainRecord): record is Change => record.entry.type !== 'fault'

/** Returns a step for each fault, for each change that `isWanted` selects, and for whatever caused those. */
export function buildCauseGraph(
  history: History,
  components: readonly ComponentState[],
  isWanted: (change: Change) => boolean
): Map<ChainRecord, GraphStep> {
  const finder = new CauseFinder(history, components)
  const faults = history.faults.during({
    fromMs: 0,
    toMs: Number.POSITIVE_INFINITY,
    position: Number.POSITIVE_INFINITY
  })
  const changes = [...history.objects()].flatMap(object => history.changesOf(object).filter(isWanted))
  const records = new Set<ChainRecord>([...faults.map(({ fault }) => fault), ...changes])
  const graph = new Map<ChainRecord, GraphStep>()
  for (const record of records) {
    const step = isChange(record)
      ? stepOf(history, finder, record)
      : { record, text: describeFault(record), author: 'You', causes: [], gap: undefined }
    graph.set(record, step)
    for (const cause of step.causes) records.add(cause)
  }
  return graph
}

function stepOf(history: History, finder: CauseFinder, record: Change): GraphStep {
  const lookups = (record.entry.why?.causes ?? []).map(cause => finder.find(cause, record))
  const found = new Set(
    lookups.flatMap(lookup => (typeof lookup === 'string' ? [] : lookup.map(cause => cause.record)))
  )
  const isMinor = (cause: ChainRecord): boolean =>
    isWrite(cause) && cause.entry.why?.reason === undefined && !isImportant(history, cause)
  const causes = [...found].sort((a, b) => Number(isMinor(a)) - Number(isMinor(b)))
  const gap = lookups.find(lookup => typeof lookup === 'string')
  return { record, text: describeChange(history, record, ''), author: authorOf(record), causes, gap }
}

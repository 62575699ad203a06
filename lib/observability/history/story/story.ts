// A story tells a cluster's recorded history in sentences. Each sentence is an entry of that history, or several
// entries of one kind, at the recorded time. Nothing is inferred from the states of actors or objects.
//
// Each entry is told once, so keeping a story up to date costs only as much as the new entries.

import type { HistoryEntry } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { type History, isWrite, type Recorded } from '../why/index.js'
import { tellAction, tellFault } from './action-sentences.js'
import { tellComponent, tellDecision, tellLease } from './component-sentences.js'
import { tellRestore } from './restore-sentences.js'
import { type Sentence, SentenceList, type Statement } from './sentence.js'
import { StoryContext } from './story-context.js'
import { reportsIn } from './user-actor-sentences.js'
import { tellObject } from './workload-sentences.js'

interface Progress {
  readonly sentences: SentenceList
  /** The number of entries that have been told. */
  count: number
}

/** A history that loses entries gets a new index, and with it a new story. */
const progressByIndex = new WeakMap<History, Progress>()

/** Returns the sentences, oldest first. They reach back further than the cluster's states do. */
export function storyOf(history: ClusterHistory): readonly Sentence[] {
  const causes = history.causes.at()
  const progress = progressByIndex.getOrInsertComputed(causes, () => ({ sentences: new SentenceList(), count: 0 }))
  const context = new StoryContext(history)
  for (const record of causes.records(progress.count)) {
    const statement = tell(record, context)
    if (statement !== undefined) progress.sentences.add(record, statement, history.time)
  }
  progress.count = causes.length
  const reports = reportsIn(history)
  const { all } = progress.sentences
  return reports.length === 0 ? all : [...all, ...reports].sort((a, b) => a.atUs - b.atUs)
}

const hasType = <Type extends HistoryEntry['type']>(
  record: Recorded,
  type: Type
): record is Recorded<Extract<HistoryEntry, { readonly type: Type }>> => record.entry.type === type

function tell(record: Recorded, context: StoryContext): Statement | undefined {
  if (isWrite(record)) return (record.entry.resource === 'leases' ? tellLease : tellObject)(record, context)
  if (hasType(record, 'decision')) return tellDecision(record, context)
  if (hasType(record, 'component')) return tellComponent(record, context)
  if (hasType(record, 'fault')) return tellFault(record, context)
  if (hasType(record, 'restore')) return tellRestore(record, context)
  return hasType(record, 'action') ? tellAction(record) : undefined
}

// Says what a restore has done to one object. The store reports no such change, so it is derived from the object's
// writes that the restore has removed or brought back.

import type { Change, Decision, History, Write } from './history.js'
import type { Restore } from './timelines.js'

export interface RestoredObject {
  /** The oldest recorded write to the object. */
  readonly first: Write
  /** Its last write that the store had before the restore, and the last one that it has afterwards. */
  readonly before: Write | undefined
  readonly after: Write | undefined
  readonly undone: readonly Write[]
}

/** Without a write, the object is as it was before its first one. */
const exists = (last: Write | undefined, first: Write): boolean =>
  last === undefined ? first.entry.previous !== 0 : !last.entry.changes.includes('deleted')

const idOfRestoreDecision = ({ entry }: Restore, object: string): string => `${entry.id} ${object}`

/** Whether a restore has kept the object and undone some of its writes, which may have been heartbeats. */
export const isRollback = ({ entry }: Decision): boolean => entry.action === rollback.action

export const isRevival = ({ entry }: Decision): boolean => entry.action === revival.action

export function decisionOfRestore(
  restore: Restore,
  object: RestoredObject,
  lostRevision: number
): Decision | undefined {
  const { id, revision, backupTerm } = restore.entry
  const change = backupTerm === undefined ? foreignChange : changeOf(object)
  if (change === undefined) return undefined
  const name = object.first.entry.object
  const silence = revision < lostRevision ? '. No watch reports that, so each cache misses it until it lists again' : ''
  const why = { author: 'The restore', reason: change.reason + silence, causes: [{ type: 'fault', id } as const] }
  const isRemoval = change === removal || undefined
  return {
    ...restore,
    entry: { type: 'decision', id: idOfRestoreDecision(restore, name), object: name, action: change.action, why },
    isRemoval,
    undone: object.undone
  }
}

/** Returns what the last restore that affected an object did to it. The default position is the end. */
export function lastRestoreOf(
  history: History,
  object: string,
  position = Number.POSITIVE_INFINITY
): Decision | undefined {
  if (history.timelines.lastRestore === undefined) return undefined
  const isRestore = (change: Change): change is Decision => 'undone' in change && change.position < position
  return history.changesOf(object).findLast(isRestore)
}

/** Returns the last write that a restore has undone, among those that changed one of these aspects. */
export const lastUndone = ({ undone = [] }: Decision, aspects: readonly string[]): Write | undefined =>
  undone.findLast(({ entry }) => entry.changes.some(aspect => aspects.includes(aspect)))

const removal = { action: 'removed {} from the store', reason: 'the backup did not have it' }
const revival = { action: 'brought back {}', reason: 'the backup still had it' }
const rollback = { action: 'undid the latest changes of {}', reason: 'the backup did not have them' }
const replay = { action: 'brought back changes of {}', reason: 'the backup had them' }
const foreignChange = { action: 'replaced the data that held {}', reason: 'the backup was from another cluster' }

function changeOf({ first, before, after }: RestoredObject): typeof removal | undefined {
  if (before === after) return undefined
  const existed = exists(before, first)
  if (existed !== exists(after, first)) return existed ? removal : revival
  if (!existed) return undefined
  return (before?.position ?? -1) > (after?.position ?? -1) ? rollback : replay
}

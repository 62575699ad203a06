// Decides which changes of an object are important, and which of them a question about the object means.

import { type Change, type Decision, type History, isWrite, type Recorded, type Write } from './history.js'
import { findLastPodLoss } from './lost-pods.js'
import { parseObjectName } from './names.js'
import { isRollback, lastRestoreOf, lastUndone } from './restores.js'

const alwaysImportant = new Set(
  'created deleted terminating owner spec edits replicas template suspended node restarts holder NoExecute unschedulable Progressing Complete Failed'
    .split(' ')
    .concat(['MemoryPressure', 'DiskPressure', 'PIDPressure'])
)
const healthConditions = ['Ready', 'Available']

/** Returns the aspects that a write changed in a way that people notice. */
export function importantAspects(history: History, write: Write): string[] {
  const { object, changes, state = {} } = write.entry
  const before = history.previous(write)?.entry.state
  const isPod = parseObjectName(object).kind === 'Pod'
  return changes.filter(aspect => {
    // A new object that is not ready yet has lost nothing.
    if (healthConditions.includes(aspect))
      return state[aspect] === 'True' || before === undefined || before[aspect] !== undefined
    if (aspect === 'phase') return !isPod || state.phase === 'Failed' || state.phase === 'Succeeded'
    return alwaysImportant.has(aspect)
  })
}

/** Kinds such as ConfigMap have no aspects, so every write to them counts. */
export function isImportant(history: History, write: Write): boolean {
  const { object, subresource, state = {} } = write.entry
  if (importantAspects(history, write).length > 0) return true
  return (
    subresource === undefined &&
    state.spec === undefined &&
    !['Pod', 'Node', 'Lease'].includes(parseObjectName(object).kind)
  )
}

const changes = ({ entry }: Write, ...aspects: readonly string[]): boolean =>
  entry.changes.some(aspect => aspects.includes(aspect))
/** Deleting a pod without a grace period takes two writes, which are one step. */
export const isSameRequest = ({ entry: first }: Write, { entry: second }: Write): boolean =>
  second.previous === first.revision &&
  first.from === second.from &&
  first.user === second.user &&
  first.changes.includes('terminating')

const isHealthy = ({ entry }: Write): boolean => healthConditions.some(type => entry.state?.[type] === 'True')

const healthTaints = ['node.kubernetes.io/unreachable', 'node.kubernetes.io/not-ready']

/** Whether a write only removes the taint of a node that is ready again. */
function followsRecovery(history: History, write: Write): boolean {
  const taintsOf = (version: Write | undefined): string[] => version?.entry.state?.NoExecute?.split(',') ?? []
  const before = taintsOf(history.previous(write))
  const kept = before.filter(key => !healthTaints.includes(key))
  const isOnlyTaint = importantAspects(history, write).join() === 'NoExecute'
  return isOnlyTaint && isHealthy(write) && taintsOf(write).join() === kept.join()
}

/**
 * Returns the changes to explain. That is the last important one, with these additions:
 * - What happens after a deletion has begun only follows from it.
 * - A recovery is explained together with the loss that it ends.
 * - The health of a workload is explained together with the last change of its spec, and the last pod that it has lost
 * since.
 * - A restore is explained together with the change that it has undone. If that was a change of the spec, the restore
 * counts as the last such change.
 */
export function changesToExplain(history: History, object: string): Change[] {
  const changes = storedChangesToExplain(history, object)
  const restore = lastRestoreOf(history, object)
  if (restore === undefined) return changes
  const undone = undoneChangeOf(history, restore)
  if (undone === undefined && isRollback(restore)) return changes
  const writes = history.changesOf(object).filter(isWrite)
  const laterWrites = writes.filter(write => write.position > restore.position && isSubstantial(history, write))
  const hasSpec = writes.some(({ entry }) => entry.state?.spec !== undefined)
  const hasSetSpec = hasSpec && (!isRollback(restore) || (undone !== undefined && isRequest(undone)))
  if (laterWrites.some(write => (hasSetSpec ? isRequest(write) : isImportant(history, write)))) return changes
  const later = changes.filter(({ position }) => position > restore.position)
  return [...(undone === undefined ? [] : [undone]), restore, ...later]
}

function storedChangesToExplain(history: History, object: string): Change[] {
  const own = ownChangesToExplain(history, object)
  const loss = findLastPodLoss(history, object)
  // The chain of a Job's end has the pods that mattered.
  const isOutdated = (change: Change): boolean =>
    isWrite(change) &&
    (changes(change, 'deleted', 'terminating', 'Failed', 'Complete') ||
      (isSpecChange(change) && change.position > (loss?.position ?? 0)))
  return loss === undefined || own.some(isOutdated) ? own : [...own, loss]
}

const isSpecChange = (write: Write): boolean => changes(write, 'spec', 'created') && !changes(write, 'annotations')

/** A write to only labels or annotations is not substantial. */
export const isSubstantial = (history: History, write: Write): boolean =>
  write.entry.fields !== undefined || importantAspects(history, write).length > 0

/** Returns all important writes to an object, and the decisions about it. */
export const importantChanges = (history: History, object: string): Change[] =>
  history.changesOf(object).filter(change => !isWrite(change) || isImportant(history, change))

const isRequest = (write: Write): boolean => isSpecChange(write) || changes(write, 'deleted', 'terminating')

/** Returns the most telling of the important writes that a restore has undone. */
function undoneChangeOf(history: History, restore: Decision): Write | undefined {
  const important = restore.undone?.filter(write => isImportant(history, write)) ?? []
  return important.findLast(isRequest) ?? lastUndone(restore, ['replicas']) ?? important.at(-1)
}

const routineKinds = new Set(['Event', 'Lease', 'Endpoints', 'EndpointSlice', 'IPAddress'])

/** Returns what a restore has done to the objects that people notice, without the heartbeats that it has undone. */
export function notableDecisionsOf(history: History, restore: Pick<Recorded, 'position'>): Decision[] {
  const isNotable = (decision: Decision): boolean => {
    if (routineKinds.has(parseObjectName(decision.entry.object).kind)) return false
    return !isRollback(decision) || undoneChangeOf(history, decision) !== undefined
  }
  return history.decisionsOf(restore).filter(isNotable)
}

function ownChangesToExplain(history: History, object: string): Change[] {
  const lineage = [...history.lineage(history.lastWriteOf(object))]
  const deletion = lineage.filter(write => changes(write, 'deleted', 'terminating'))
  if (deletion[0] !== undefined)
    return deletion.filter(write => write === deletion[0] || !isSameRequest(write, deletion[0] as Write))
  const last = lineage.find(write => isImportant(history, write) && !followsRecovery(history, write))
  const decision = history.changesOf(object).findLast(change => !isWrite(change) && change.undone === undefined)
  // A write that only changed labels or annotations does not outdate a decision.
  const outdating = lineage.find(write => write.position <= (last?.position ?? -1) && isSubstantial(history, write))
  const isDecisionLater =
    decision !== undefined && decision.position > (outdating ?? lineage.at(-1) ?? { position: -1 }).position
  const latest = isDecisionLater ? [decision] : []
  if (last === undefined) return latest.length > 0 ? latest : lineage.slice(0, 1)
  const specChange = last.entry.state?.spec === undefined ? undefined : lineage.find(isSpecChange)
  if (specChange !== undefined)
    return isHealthy(last) && last.entry.state?.Progressing === undefined
      ? [specChange, ...latest]
      : [specChange, last, ...latest]
  if (!isHealthy(last) || !changes(last, ...healthConditions)) return [last, ...latest]
  const earlier = lineage.slice(lineage.indexOf(last) + 1)
  const loss = earlier.find(
    (write, index) => !isHealthy(write) && earlier[index + 1] !== undefined && isHealthy(earlier[index + 1] as Write)
  )
  const restart = earlier.find(write => changes(write, 'restarts'))
  const setback = restart !== undefined && restart.position > (loss?.position ?? -1) ? restart : loss
  return [...(setback === undefined ? [] : [setback]), last, ...latest]
}

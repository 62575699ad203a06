// Finds the changes of leadership of the components that elect a leader.

import { type Change, type History, isWrite } from './history.js'

/** The components whose last change of leader can be explained, and the objects that record those changes. */
export const leaderSubjects: ReadonlyMap<string, string> = new Map([
  ['store', 'store'],
  ['scheduler', 'Lease.coordination.k8s.io/kube-system/kube-scheduler'],
  ['controller-manager', 'Lease.coordination.k8s.io/kube-system/kube-controller-manager']
])

/** Returns each election, takeover and release, oldest first. */
export const takeoversOf = (history: History, object: string): Change[] =>
  history.changesOf(object).filter(change => object === 'store' || (isWrite(change) && change.entry.changes.length > 0))

/** Returns each report of a leader that it has stopped leading, oldest first. */
export const resignationsOf = (history: History, object: string): Change[] =>
  history.changesOf(object === 'store' ? 'store resignations' : object).filter(change => !isWrite(change))

export const leadershipChangesOf = (history: History, object: string): Change[] =>
  [...takeoversOf(history, object), ...resignationsOf(history, object)].sort((a, b) => a.position - b.position)

/** Returns the last change of leader, and the last report of a leader that it has stopped, if that is more recent. */
export function lastLeadershipChanges(history: History, object: string): Change[] {
  const takeover = takeoversOf(history, object).at(-1)
  const resignation = resignationsOf(history, object).at(-1)
  const isLater = resignation !== undefined && resignation.position > (takeover?.position ?? -1)
  return [...(takeover === undefined ? [] : [takeover]), ...(isLater ? [resignation] : [])]
}

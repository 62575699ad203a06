// Finds the changes of leadership of the components that elect a leader.

import { type FaultSpan, stops } from './fault-spans.js'
import { type Change, type History, isWrite } from './history.js'
import { actorOfRecord, type Found } from './lookup.js'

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
  [...takeoversOf(history, object), ...resignationsOf(history, object)].sort(byPosition)

/** Returns the last change of leader, and the last report of a leader that it has stopped, if that is more recent. */
export function lastLeadershipChanges(history: History, object: string): Change[] {
  const takeover = takeoversOf(history, object).at(-1)
  const resignation = resignationsOf(history, object).at(-1)
  const isLater = resignation !== undefined && resignation.position > (takeover?.position ?? -1)
  return [...(takeover === undefined ? [] : [takeover]), ...(isLater ? [resignation] : [])]
}

/**
 * Returns what ended the term of a component's last leader: its release of the Lease, its resignation, or a fault that
 * killed it. That fault may be long over, while the candidates still wait for the Lease to expire.
 */
export function findLeaderLoss(history: History, component: string, only?: string): Found['record'][] {
  const object = leaderSubjects.get(component)
  const takeover = object === undefined ? undefined : takeoversOf(history, object).at(-1)
  if (object === undefined || takeover === undefined) return []
  const leader = actorOfRecord(takeover)
  if (only !== undefined && leader !== only) return []
  if (isWrite(takeover) && takeover.entry.state?.holder === undefined) return [takeover]
  const resignation = resignationsOf(history, object).find(
    ({ address, position }) => address === leader && position > takeover.position
  )
  const kill = history.faults.all.find(
    span => span.effect === 'down' && stops(span, leader) && !precedes(span, takeover)
  )
  const [first] = [resignation, kill?.fault].filter(record => record !== undefined).sort(byPosition)
  return first === undefined ? [] : [first]
}

const precedes = ({ fault, toMs }: FaultSpan, { position, clusterMs }: Change): boolean =>
  fault.position < position && toMs <= clusterMs

const byPosition = (a: Found['record'], b: Found['record']): number => a.position - b.position

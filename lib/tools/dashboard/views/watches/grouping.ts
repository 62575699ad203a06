// Groups the watchers of one API server that are alike, so that a thousand of them take one row and an exception has
// its own. The groups depend on the whole record and not on the displayed time, so they stay in place during playback.

import { actorNameOf, machineOf } from '../../../../observability/history/story/index.js'
import { compareNatural } from '../formatting.js'
import type { FanOut, Receiver } from './fan-out.js'
import { pluralOf } from './watch-query.js'
import type { Watcher } from './watch-streams.js'

/** This many alike watchers still have a row each, unless they are filtered out. */
const singlesMax = 3
/** An arrival stands out if it takes this many times as long as nine in ten of its group. */
const outlierFactor = 3
const usualShare = 0.9

export const roleOf = ({ name, isExternal }: Watcher): string => (isExternal ? name : actorNameOf(name))

export const formatNumber = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, ',')

/** Names one watcher, or several with the same role, as in `1,000 kube-proxies`. */
export function nameGroup(watchers: readonly Watcher[]): string {
  const [first] = watchers as [Watcher]
  const role = roleOf(first)
  // Only one instance of a controller works at a time, so its machine is left out.
  if (watchers.length === 1) return role.endsWith('-controller') ? role : first.name
  return `${formatNumber(watchers.length)} ${first.isExternal ? `watches of ${role}` : pluralOf(role)}`
}

/** Returns the groups in the order of their rows: by arrival, then those without one, and last the filtered ones. */
export function groupWatchers(fanOut: FanOut, receivers: readonly Receiver[], untilUs: number): Receiver[][] {
  const alike = new Map<string, Receiver[]>()
  for (const receiver of receivers) {
    const { watcher } = receiver
    alike
      .getOrInsert(`${roleOf(watcher)} ${watcher.isExternal} ${fateOf(fanOut, receiver, untilUs)}`, [])
      .push(receiver)
  }
  const groups = [...alike.values()].flatMap(group => splitOutliers(group, fanOut.committedUs)).flatMap(splitFew)
  return groups.sort(compareGroups)
}

function fateOf(fanOut: FanOut, receiver: Receiver, untilUs: number): string {
  const { filter, arrival } = receiver
  if (filter !== undefined) return `filtered ${selectorNameOf(filter)}`
  const obstacle = fanOut.obstacleAt(receiver, fanOut.committedUs)?.text
  const end = arrival === undefined ? fanOut.progressAt(receiver, untilUs).state : `${arrival.how} ${arrival.from}`
  return `${obstacle} ${receiver.loss !== undefined} ${end}`
}

/** Returns a filter without its value, such as `spec.nodeName=`. */
export const selectorNameOf = (filter: string): string => /^the namespace |^[^=]*=+/.exec(filter)?.[0] ?? filter

const arrivalUsOf = ({ arrival }: Receiver): number => arrival?.atUs ?? Number.MAX_VALUE

function splitOutliers(group: readonly Receiver[], committedUs: number): Receiver[][] {
  const sorted = group.toSorted(compareReceivers)
  const usual = sorted[Math.floor(usualShare * (sorted.length - 1))]?.arrival
  if (usual === undefined || usual.how === 'bound') return [sorted]
  const limitUs = committedUs + outlierFactor * (usual.atUs - committedUs)
  const count = sorted.findIndex(receiver => arrivalUsOf(receiver) > limitUs)
  return count < 0 ? [sorted] : [sorted.slice(0, count), sorted.slice(count)]
}

const splitFew = (group: Receiver[]): Receiver[][] =>
  group.length > singlesMax || group[0]?.filter !== undefined ? [group] : group.map(receiver => [receiver])

const compareReceivers = (a: Receiver, b: Receiver): number =>
  arrivalUsOf(a) - arrivalUsOf(b) ||
  compareNatural(machineOf(a.watcher.name), machineOf(b.watcher.name)) ||
  compareNatural(a.watcher.name, b.watcher.name)

function compareGroups([a]: Receiver[], [b]: Receiver[]): number {
  if (a === undefined || b === undefined) return 0
  return Number(a.filter !== undefined) - Number(b.filter !== undefined) || compareReceivers(a, b)
}

// Says what stood between a sender and a receiver at a moment. Each sentence rests on a record of an actor's state, of
// the network or of a fault.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { formatDurationUs, machineOf } from '../../../../observability/history/story/index.js'
import type { NetworkRecord } from '../../../../runtime/trace/index.js'

export interface Obstacle {
  readonly what: 'down' | 'paused' | 'cut' | 'slow' | 'rule' | 'lost' | 'closed' | 'past'
  /** A clause about the receiver, such as `it is paused`. Receivers in the same trouble have the same text. */
  readonly text: string
  /** The same clause in the past tense. */
  readonly past: string
}

export const obstacleOf = (what: Obstacle['what'], subject: string, predicate: string): Obstacle => ({
  what,
  text: `${subject} is ${predicate}`,
  past: `${subject} was ${predicate}`
})

export const closedWatch = obstacleOf('closed', 'it', 'waiting to reopen its watch')
export const lostMessage: Obstacle = { what: 'lost', text: 'the message was lost', past: 'the first message was lost' }

/** Cutting off one machine of a large cluster cuts thousands of links. */
const cutSets = new WeakMap<NetworkRecord, ReadonlySet<string>>()

const linkOf = (from: string, to: string): string => `${machineOf(from)}>${machineOf(to)}`

export function isCut(history: ClusterHistory, from: string, to: string, us: number): boolean {
  const network = history.networkAt(us)
  const cuts = cutSets.getOrInsertComputed(network, () => new Set(network.cuts))
  return cuts.has(linkOf(from, to)) || cuts.has(linkOf(to, from))
}

/** `subject` names the actor in the sentence. */
export function stopOf(history: ClusterHistory, address: string, subject: string, us: number): Obstacle | undefined {
  const state = history.actorAt(address, us)?.state ?? 'running'
  return state === 'running' ? undefined : obstacleOf(state, subject, state)
}

/** `sender` names the sender in the sentence. */
export function linkObstacleOf(
  history: ClusterHistory,
  from: string,
  to: string,
  sender: string,
  us: number
): Obstacle | undefined {
  if (isCut(history, from, to, us)) return obstacleOf('cut', 'it', `cut off from ${sender}`)
  const { slowMs } = history.networkAt(us)
  const delayMs = slowMs[linkOf(from, to)]
  if (delayMs === undefined) return undefined
  return obstacleOf('slow', 'its link', `slowed to ${formatDurationUs(delayMs * 1000)}`)
}

/** A period during which links lost messages. They are given as `from>to`, where `*` stands for any machine. */
export interface LossPeriod {
  readonly id: string
  readonly fromUs: number
  toUs: number
  readonly links: readonly string[]
}

export function lossPeriodsOf(history: ClusterHistory): LossPeriod[] {
  const periods: LossPeriod[] = []
  for (const { atUs, entry } of history.causes.records) {
    if (entry.type !== 'fault' || entry.action !== 'lose') continue
    const previous = periods.findLast(({ id }) => id === entry.id)
    if (previous !== undefined) previous.toUs = Math.min(previous.toUs, atUs)
    if (entry.phase !== 'ended')
      periods.push({ id: entry.id, fromUs: atUs, toUs: Number.POSITIVE_INFINITY, links: entry.targets })
  }
  return periods
}

/** A connection sends a dropped message again, so a lossy link only makes it slow. */
export function lossObstacleOf(
  losses: readonly LossPeriod[],
  from: string,
  to: string,
  us: number
): Obstacle | undefined {
  if (machineOf(from) === machineOf(to)) return undefined
  const names = [linkOf(from, to), `${machineOf(from)}>*`, `*>${machineOf(to)}`, '*>*']
  const isLossy = losses.some(
    ({ fromUs, toUs, links }) => fromUs <= us && us < toUs && names.some(name => links.includes(name))
  )
  return isLossy ? obstacleOf('slow', 'its link', 'losing messages') : undefined
}

/** A period during which a rule for the API was active, with the actors whose requests or watches it has affected. */
export interface RulePeriod {
  readonly id: string
  readonly fromUs: number
  toUs: number
  readonly clients: Set<string>
}

export function rulePeriodsOf(history: ClusterHistory): RulePeriod[] {
  const periods: RulePeriod[] = []
  for (const { atUs, entry } of history.causes.records) {
    if (entry.type !== 'hit' && entry.type !== 'fault') continue
    const period = periods.findLast(({ id }) => id === entry.id)
    if (entry.type === 'hit') period?.clients.add(entry.client)
    else if (entry.phase === 'ended' && period !== undefined) period.toUs = Math.min(period.toUs, atUs)
    else if (entry.phase === 'began' && entry.effect === 'api')
      periods.push({ id: entry.id, fromUs: atUs, toUs: Number.POSITIVE_INFINITY, clients: new Set() })
  }
  return periods
}

export function ruleObstacleOf(rules: readonly RulePeriod[], client: string, us: number): Obstacle | undefined {
  const rule = rules.find(({ fromUs, toUs, clients }) => fromUs <= us && us < toUs && clients.has(client))
  return rule && obstacleOf('rule', 'it', `affected by the fault ${rule.id}`)
}

// Follows one write from the store through each API server to each watcher, and says where it stood at a moment.
//
// A receiver is behind only if the record shows that: the write arrived later, or something stood in its way and no
// message is missing. In every other case without an arrival, the answer is that it was not recorded.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { machineOf } from '../../../../observability/history/story/index.js'
import { compareNatural } from '../formatting.js'
import { type Arrival, type Delivery, findDelivery, hasGap, type Sought, storeCarrierOf } from './arrivals.js'
import {
  closedWatch,
  isCut,
  type LossPeriod,
  linkObstacleOf,
  lossObstacleOf,
  lostMessage,
  type Obstacle,
  obstacleOf,
  type RulePeriod,
  ruleObstacleOf,
  stopOf
} from './obstacles.js'
import { filterOf } from './watch-query.js'
import { endOf, isApiserver, streamAt, type Watcher, type WatchIndex } from './watch-streams.js'
import type { Write } from './writes.js'

export interface Receiver extends Delivery {
  readonly watcher: Watcher
  /** The API server or the store member that it watched when the write was committed. */
  readonly source: string
  /** The part of its query that keeps the write from it. */
  readonly filter: string | undefined
  /** Whether the record has enough to tell that it selects the write. */
  readonly isSelectionKnown: boolean
  /** When it stopped watching. */
  readonly endUs: number
}

export type Progress =
  | { readonly state: 'received'; readonly arrival: Arrival }
  | { readonly state: 'filtered'; readonly filter: string }
  /** On its way, a write has no obstacle. */
  | { readonly state: 'behind' | 'unrecorded'; readonly obstacle: Obstacle | undefined }
  | { readonly state: 'gone' }

/** An API server records a write at most this long after the store has sent it to another. */
const recordingDelayUsMax = 60_000_000

export class FanOut {
  readonly write: Write
  /** When the store first sent the write, or else when it was recorded. */
  readonly committedUs: number
  /** The store member that sent it first. */
  readonly member: string | undefined
  readonly servers: readonly Receiver[]
  readonly watchers: readonly Receiver[]
  readonly #history: ClusterHistory
  readonly #index: WatchIndex
  readonly #rules: readonly RulePeriod[]
  readonly #losses: readonly LossPeriod[]

  constructor(
    history: ClusterHistory,
    index: WatchIndex,
    rules: readonly RulePeriod[],
    losses: readonly LossPeriod[],
    write: Write
  ) {
    this.#history = history
    this.#index = index
    this.#rules = rules
    this.#losses = losses
    this.write = write
    const watchers = index.watchersOf(write.resource).filter(watcher => this.#wasWatching(watcher))
    const servers = this.#serverAddresses(watchers).map(address => index.storeWatcherOf(address, write.key))
    const { revision } = write
    const isCarrier = storeCarrierOf(history, write)
    // The first search finds the time of the commit. The second can then ignore the gaps before it.
    const early = { revision, sinceUs: write.atUs - recordingDelayUsMax, isCarrier }
    const messages = servers.flatMap(server => messagesWithWrite(findDelivery(history, server, early)))
    const [first] = messages.sort((a, b) => a.sentUs - b.sentUs)
    this.committedUs = Math.min(write.atUs, first?.sentUs ?? write.atUs)
    this.member = first?.from
    this.servers = servers.map(server => this.#receiverOf(server, { revision, sinceUs: this.committedUs, isCarrier }))
    // An API server sends an event to its watchers in the turn in which it gets it, unless a rule holds it back.
    const inputs = new Set(this.servers.flatMap(({ arrival }) => arrival?.message?.id ?? []))
    const sought: Sought = { revision, sinceUs: this.committedUs, isCarrier: ({ cause }) => inputs.has(cause) }
    this.watchers = watchers.map(watcher => this.#receiverOf(watcher, sought))
  }

  /** Whether messages that may have had the write are missing from the record. */
  hasGapUntil(us: number): boolean {
    return hasGap(this.#history, this.committedUs, us)
  }

  progressAt(receiver: Receiver, us: number): Progress {
    const { arrival, filter, endUs } = receiver
    if (filter !== undefined) return { state: 'filtered', filter }
    if (arrival !== undefined && arrival.how !== 'bound')
      return arrival.atUs <= us ? { state: 'received', arrival } : this.#behindAt(receiver, us)
    if (!receiver.isSelectionKnown) return { state: 'unrecorded', obstacle: undefined }
    if (arrival !== undefined && arrival.atUs <= us) return { state: 'received', arrival }
    if (endUs <= us) return { state: 'gone' }
    const obstacle = this.obstacleAt(receiver, us)
    const isProven = obstacle !== undefined && (this.#isComplete(receiver, us) || this.#wasStopped(receiver, us))
    return { state: isProven ? 'behind' : 'unrecorded', obstacle }
  }

  /** Returns the receivers from which an obstacle has kept the write. */
  behindAt(receivers: readonly Receiver[], us: number): Receiver[] {
    return receivers.filter(receiver => {
      const progress = this.progressAt(receiver, us)
      return progress.state === 'behind' && progress.obstacle !== undefined
    })
  }

  /** Returns what kept the write from a receiver that did not have it at a moment. */
  obstacleAt(receiver: Receiver, us: number): Obstacle | undefined {
    const { watcher, loss, arrival } = receiver
    const present = this.#presentObstacle(watcher, us)
    if (present !== undefined) return present
    if (loss !== undefined && loss.sentUs <= us) return lostMessage
    const { endedUs = Number.POSITIVE_INFINITY, cancelledUs = endedUs } = streamAt(watcher, us) ?? {}
    if (Math.min(endedUs, cancelledUs) <= us) return closedWatch
    // A message that was sent over a slow link stays slow, and a watcher needs time to recover from an outage.
    const earlier = this.#presentObstacle(watcher, this.committedUs)
    const isUnderWay = arrival?.how === 'event' && arrival.sentUs <= us
    if (earlier === undefined || (isUnderWay && earlier.what !== 'slow')) return undefined
    return { ...earlier, what: 'past', text: earlier.past }
  }

  /** Returns what held up a write that has arrived. */
  delayOf(receiver: Receiver): Obstacle | undefined {
    return this.obstacleAt(receiver, Math.max(this.committedUs, receiver.loss?.sentUs ?? 0))
  }

  #behindAt(receiver: Receiver, us: number): Progress {
    return { state: 'behind', obstacle: this.obstacleAt(receiver, us) }
  }

  #presentObstacle(watcher: Watcher, us: number): Obstacle | undefined {
    const history = this.#history
    const { name, isExternal } = watcher
    const source = streamAt(watcher, us)?.server
    const stop = stopOf(history, name, 'it', us)
    if (stop !== undefined || source === undefined) return stop
    if (!isApiserver(source)) return this.#storeObstacle(source, name, us)
    const link = isExternal ? undefined : this.#linkObstacle(source, name, 'its API server', us)
    const server = this.servers.find(({ watcher }) => watcher.name === source)
    return (
      (link?.what === 'cut' ? link : undefined) ??
      (server && this.#serverObstacle(server, us)) ??
      link ??
      ruleObstacleOf(this.#rules, name, us)
    )
  }

  #linkObstacle(from: string, to: string, sender: string, us: number): Obstacle | undefined {
    return linkObstacleOf(this.#history, from, to, sender, us) ?? lossObstacleOf(this.#losses, from, to, us)
  }

  #storeObstacle(member: string, server: string, us: number): Obstacle | undefined {
    const history = this.#history
    const direct =
      stopOf(history, member, 'its store member', us) ?? this.#linkObstacle(member, server, 'the store', us)
    if (direct !== undefined || this.member === undefined || !isCut(history, this.member, member, us)) return direct
    return obstacleOf('cut', 'it', `cut off from the store on ${machineOf(this.member)}`)
  }

  #serverObstacle(server: Receiver, us: number): Obstacle | undefined {
    const { watcher, arrival } = server
    const stop = stopOf(this.#history, watcher.name, 'its API server', us)
    if (stop !== undefined || (arrival !== undefined && arrival.atUs <= us)) return stop
    const obstacle = this.obstacleAt(server, us)
    if (obstacle === undefined) return undefined
    return obstacleOf(obstacle.what, 'its API server', obstacle.what === 'cut' ? 'cut off' : 'behind')
  }

  /** Whether the record would show it if the write had arrived by this time. */
  #isComplete({ watcher, unreadUs }: Receiver, us: number): boolean {
    return unreadUs > us && !this.hasGapUntil(us) && !this.#index.hasUnassigned(watcher.name, this.committedUs, us)
  }

  /** An actor that has not run since the commit cannot have the write, whatever is missing from the record. */
  #wasStopped({ watcher }: Receiver, us: number): boolean {
    const record = this.#history.actorAt(watcher.name, us)
    return record !== undefined && record.state !== 'running' && record.atUs <= this.committedUs
  }

  #wasWatching(watcher: Watcher): boolean {
    const { revision, atUs, object } = this.write
    const { query, streams } = watcher
    const group = object.apiVersion.includes('/') ? object.apiVersion.split('/')[0] : ''
    // Two groups serve the same Events.
    if (query.group !== undefined && query.group !== group && object.kind !== 'Event') return false
    if (endOf(this.#history, watcher) < atUs) return false
    return streams.some(({ afterRevision, openedUs }) =>
      afterRevision > 0 ? afterRevision < revision : openedUs <= atUs
    )
  }

  #serverAddresses(watchers: readonly Watcher[]): string[] {
    const running = this.#history.actorsAt(this.write.atUs).map(({ address }) => address)
    const used = watchers.flatMap(({ streams }) => streams.map(({ server }) => server))
    return [...new Set([...running, ...used].filter(isApiserver))].sort(compareNatural)
  }

  #receiverOf(watcher: Watcher, sought: Sought): Receiver {
    const { write } = this
    const { query } = watcher
    const delivery = findDelivery(this.#history, watcher, sought)
    const isServer = query.resource === ''
    const filter = isServer || delivery.isNamed ? undefined : filterOf(query, write)
    // Without the earlier version, the object may have just stopped matching.
    const dependsOnBefore = !write.isBeforeKnown && (query.labels !== undefined || query.isOwnershipOnly)
    const isDoubtful = filter === undefined ? query.isIncomplete : dependsOnBefore
    const isSelectionKnown = delivery.isNamed || !isDoubtful
    // A message of an HTTP stream may have been meant for another one, which no rule held.
    const mayBeHeld =
      watcher.isExternal && this.#rules.some(({ fromUs, toUs }) => fromUs <= write.atUs && write.atUs < toUs)
    const hasArrival = isSelectionKnown && filter === undefined && !mayBeHeld
    return {
      ...delivery,
      arrival: hasArrival ? delivery.arrival : undefined,
      watcher,
      source: streamAt(watcher, this.committedUs)?.server ?? '',
      filter: isSelectionKnown ? filter : undefined,
      isSelectionKnown,
      endUs: isServer ? Number.POSITIVE_INFINITY : endOf(this.#history, watcher)
    }
  }
}

const messagesWithWrite = ({ arrival, loss }: Delivery) =>
  [arrival?.how === 'event' ? arrival.message : undefined, loss].flatMap(message => message ?? [])

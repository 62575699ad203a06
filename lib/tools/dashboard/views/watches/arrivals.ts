// Finds in the recorded messages when a write reached a watcher.
//
// A stream carries its events in order, so the first message that goes up to the write's revision or beyond it has the
// write. If an earlier message may be missing from the record, that only shows that the watcher had it by then.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { deliveredRevisionOf, watchRevisionsOf } from '../messages/message-revision-links.js'
import { isProgressOnly } from './store-streams.js'
import { isStoreMember, type Watcher, type WatchStream } from './watch-streams.js'
import type { Write } from './writes.js'

export interface Arrival {
  /** `bound` means that the watcher had the write by this time, and that the record does not say since when. */
  readonly how: 'event' | 'list' | 'bound'
  readonly from: string
  readonly sentUs: number
  readonly atUs: number
  readonly message: MessageRecord | undefined
}

export interface Delivery {
  readonly arrival: Arrival | undefined
  /** The first message with the write that was lost. */
  readonly loss: MessageRecord | undefined
  /** Whether a message names the write's revision. The watcher then selects it, whatever else the record says. */
  readonly isNamed: boolean
  /** The time of the first message that may have had the write, and whose contents were not recorded. */
  readonly unreadUs: number
}

export interface Sought {
  readonly revision: number
  /** No message that was sent before this time has the write. */
  readonly sinceUs: number
  /** Recognizes a message that has the write, although its contents were not recorded. */
  readonly isCarrier: (message: MessageRecord) => boolean
}

export const hasGap = ({ gaps }: ClusterHistory, fromUs: number, toUs: number): boolean =>
  gaps.some(({ sinceUs, atUs }) => sinceUs <= toUs && atUs >= fromUs)

export function findDelivery(history: ClusterHistory, watcher: Watcher, sought: Sought): Delivery {
  const deliveries = watcher.streams.map(stream => searchStream(history, watcher, stream, sought))
  const arrivals = deliveries.flatMap(({ arrival }) => arrival ?? [])
  return {
    arrival: arrivals.sort((a, b) => a.atUs - b.atUs)[0],
    loss: deliveries.find(({ loss }) => loss !== undefined)?.loss,
    isNamed: deliveries.some(({ isNamed }) => isNamed),
    unreadUs: Math.min(...deliveries.map(({ unreadUs }) => unreadUs))
  }
}

const nothing: Delivery = { arrival: undefined, loss: undefined, isNamed: false, unreadUs: Number.POSITIVE_INFINITY }

function searchStream(history: ClusterHistory, watcher: Watcher, stream: WatchStream, sought: Sought): Delivery {
  if (stream.afterRevision >= sought.revision) return { ...nothing, arrival: arrivalBefore(history, stream, sought) }
  const delivery = searchBatches(history, watcher, stream, sought)
  const report = stream.reports.find(({ revision }) => revision >= sought.revision)
  if (report === undefined || delivery.arrival?.how === 'event' || delivery.loss !== undefined) return delivery
  if (delivery.arrival !== undefined && delivery.arrival.atUs < report.atUs) return delivery
  // The server only knows what it has sent.
  if (!canReceive(history, watcher, stream.server, sought.sinceUs, report.atUs)) return delivery
  return { ...delivery, arrival: boundAt(stream.server, report.atUs) }
}

function searchBatches(history: ClusterHistory, watcher: Watcher, stream: WatchStream, sought: Sought): Delivery {
  const { batches, server: from, cancelledUs = Number.POSITIVE_INFINITY } = stream
  let unreadUs = Number.POSITIVE_INFINITY
  for (const message of batches) {
    const { sentUs, atUs, text } = message
    if (sentUs < sought.sinceUs || text === 'none' || isProgressOnly(message)) continue
    if (watcher.isExternal && sentUs < stream.openedUs && stream.request !== undefined) continue
    const revision = deliveredRevisionOf(message) ?? watchRevisionsOf(message)?.last
    const isCarrier = (revision === undefined || revision >= sought.revision) && sought.isCarrier(message)
    if (revision === undefined && !isCarrier) unreadUs = Math.min(unreadUs, atUs)
    if (!isCarrier && (revision ?? 0) < sought.revision) continue
    const isBookmark = /^revision \d+: BOOKMARK/.test(text)
    const isNamed = revision === sought.revision && !isBookmark && !watcher.isExternal
    const found = { ...nothing, isNamed, unreadUs }
    if (isDropped(stream, message)) return isBookmark ? found : { ...found, loss: message }
    if (atUs > cancelledUs || followsGap(stream, message)) return found
    const isFirst = unreadUs > atUs && !hasGap(history, sought.sinceUs, atUs)
    const hasWrite = !isBookmark && (revision === sought.revision || isCarrier || isFirst)
    return { ...found, arrival: hasWrite ? { how: 'event', from, sentUs, atUs, message } : boundAt(from, atUs) }
  }
  return { ...nothing, unreadUs }
}

const isDropped = ({ acceptedUs }: WatchStream, { isLost, atUs }: MessageRecord): boolean =>
  isLost === true || atUs < acceptedUs

/** A consumer rejects a message if an earlier one of the stream has not arrived. */
function followsGap(stream: WatchStream, { sentUs, atUs }: MessageRecord): boolean {
  const hasArrived = (message: MessageRecord): boolean => !isDropped(stream, message) && message.atUs <= atUs
  const missing = stream.batches.filter(other => other.sentUs < sentUs && other.text !== 'none' && !hasArrived(other))
  // A link can also duplicate a message, and one copy is enough.
  return missing.some(({ text }) => text === '' || !stream.batches.some(copy => copy.text === text && hasArrived(copy)))
}

/** A watcher that asks for the changes after the write has it already, usually from the list that it has just read. */
function arrivalBefore(history: ClusterHistory, { server, openedUs, request }: WatchStream, sought: Sought): Arrival {
  const response = history.message(request?.cause ?? 0)
  if (response?.kind !== 'answer' || hasGap(history, sought.sinceUs, openedUs)) return boundAt(server, openedUs)
  const { from, sentUs, atUs } = response
  return { how: 'list', from, sentUs, atUs, message: response }
}

const boundAt = (from: string, atUs: number): Arrival => ({
  how: 'bound',
  from,
  sentUs: atUs,
  atUs,
  message: undefined
})

function canReceive(history: ClusterHistory, { name, isExternal }: Watcher, server: string, ...times: number[]) {
  if (isExternal) return true
  const link = [server, name].map(address => address.split('/')[0]).join('>')
  return times.every(us => history.actorAt(name, us)?.state !== 'paused' && !history.networkAt(us).cuts.includes(link))
}

/** The store sends its response to a write and its watch events within this time of each other. */
const sendingUsMax = 1_000
/** The turn in which an API server handles that response takes at most this long. */
const turnUsMax = 100_000

/**
 * Recognizes the messages in which the store sent a write, for the time before a dashboard was open. An API server
 * records a write when it handles the store's response, and the member sends its events right after that response.
 */
export function storeCarrierOf(history: ClusterHistory, { recorded }: Write): Sought['isCarrier'] {
  if (recorded === undefined) return () => false
  const nearby = history.messagesBetween(recorded.atUs - turnUsMax, recorded.atUs)
  const response = nearby.findLast(({ to, atUs }) => to === recorded.address && atUs <= recorded.atUs)
  const isResponse = response?.kind === 'answer' && isStoreMember(response.from)
  if (!isResponse || history.message(response.cause)?.type !== 'txn') return () => false
  if (hasGap(history, response.sentUs, recorded.atUs)) return () => false
  return ({ from, sentUs }) =>
    from === response.from && sentUs >= response.sentUs && sentUs <= response.sentUs + sendingUsMax
}

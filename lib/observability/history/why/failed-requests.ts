// Looks up why a request got no response, or an error for which its server named no cause.

import type { RequestCause, ServiceCause } from '../../../runtime/trace/index.js'
import { type FaultSpan, type Period, stops } from './fault-spans.js'
import { blocksDisk, blocksMessages, isStrong, shortensTimeouts, strongest } from './fault-strength.js'
import { isWrite, type Recorded } from './history.js'
import {
  actorOfRecord,
  addressesOf,
  type CauseSource,
  describeGap,
  type Found,
  faultsOf,
  type Lookup,
  periodBefore,
  recordsIn
} from './lookup.js'
import { describeActor, describeObject, machineOf } from './names.js'

/** A server records a stall when the request ends there, which can be just after the client has given up. */
const stallDelayMsMax = 1_000

/** What the servers have recorded comes first, and then the faults on each part of the request's path in turn. */
export function findRequestFailure(source: CauseSource, cause: RequestCause, effect: Recorded): Lookup {
  const { servers, forMs } = cause
  const client = actorOfRecord(effect)
  const period = periodBefore(effect, forMs)
  const spans = source.history.faults.during(period)
  const stalls = causesOfStalls(source, cause, client, period)
  const blocking = servers.flatMap(server => faultsOnPath(source, cause, { client, server }, period))
  const found = [...stalls, ...faultsOf(stalls.length > 0 ? blocking.filter(isCertain) : blocking)]
  if (found.length > 0) return found
  const onTimers = spans.filter(span => [client, ...servers].some(end => shortensTimeouts(span, end, period)))
  const remaining = onTimers.length > 0 ? onTimers : servers.flatMap(server => againstLeader(source, server, period))
  if (remaining.length > 0) return faultsOf(remaining)
  return describeGap(source, effect, `why the requests of ${describeActor(client)} failed`)
}

const isCertain = ({ effect }: FaultSpan): boolean => effect !== 'degraded'

function causesOfStalls(source: CauseSource, { resource }: RequestCause, client: string, period: Period): Found[] {
  const { history } = source
  // Releases before 0.8.0 recorded only that a fault of the API had affected the client.
  if (resource === undefined) {
    const hasHit = ({ hits }: FaultSpan): boolean => (hits.get(client) ?? period.position) < period.position
    return faultsOf(history.faults.during(period).filter(hasHit))
  }
  const stalls = history
    .stallsOf(client)
    .filter(({ entry }) => entry.resource === resource)
    .filter(({ clusterMs }) => clusterMs >= period.fromMs && clusterMs <= period.toMs + stallDelayMsMax)
  const last = stalls.at(-1)
  return last === undefined ? [] : recordsIn(last.entry.causes.map(cause => source.find(cause, last)))
}

function faultsOnPath(
  source: CauseSource,
  { hasResponded }: RequestCause,
  { client, server }: { readonly client: string; readonly server: string },
  period: Period
): readonly FaultSpan[] {
  const { history } = source
  const isInTheWay = (span: FaultSpan): boolean =>
    stops(span, server) || (hasResponded !== true && blocksMessages(history, span, client, server, period))
  const direct = history.faults.during(period).filter(isInTheWay)
  return direct.some(isCertain) ? strongest(direct) : [...direct, ...againstQuorum(source, server, period)]
}

const disables = ({ history }: CauseSource, span: FaultSpan, server: string, member: string, period: Period): boolean =>
  stops(span, member) || blocksMessages(history, span, server, member, period) || blocksDisk(span, member, period)

/** Returns the faults on the store's members, if together they leave a server without a majority. */
export function againstQuorum(source: CauseSource, server: string, period: Period): FaultSpan[] {
  const members = addressesOf(source, 'store')
  const membersOf = (span: FaultSpan): string[] =>
    members.filter(member => disables(source, span, server, member, period))
  const breakQuorum = (spans: readonly FaultSpan[]): boolean =>
    members.length - new Set(spans.flatMap(membersOf)).size <= members.length / 2
  const spans = source.history.faults.during(period).filter(span => membersOf(span).length > 0)
  return [spans.filter(isCertain), spans].find(breakQuorum) ?? []
}

/** A store with a majority still fails the requests that reach a failing leader, or the server's own member. */
function againstLeader(source: CauseSource, server: string, period: Period): readonly FaultSpan[] {
  const { history } = source
  const leader = history.changesOf('store').findLast(({ clusterMs }) => clusterMs <= period.fromMs)?.address
  const members = addressesOf(source, 'store').filter(
    member => member === leader || machineOf(member) === machineOf(server)
  )
  const spans = history.faults.during(period)
  return strongest(spans.filter(span => members.some(member => disables(source, span, server, member, period))))
}

/** Looks up why a Service had no endpoint, or why the pod behind it did not respond. */
export function findServiceFailure(source: CauseSource, cause: ServiceCause, effect: Recorded): Lookup {
  const { history } = source
  const { object, pod, forMs } = cause
  if (pod === undefined) {
    const last = history.changesOf(object).findLast(({ position }) => position < effect.position)
    if (last !== undefined && !isWrite(last)) return [{ record: last }]
    return source.find({ type: 'object', object }, effect)
  }
  const period = periodBefore(effect, forMs)
  const client = actorOfRecord(effect)
  const shim = `${history.lastWriteOf(pod)?.entry.state?.node}/shim`
  const isInTheWay = (span: FaultSpan): boolean =>
    stops(span, shim) ||
    blocksMessages(history, span, client, shim, period) ||
    (span.pods.includes(pod) && blocksPod(span, client, period))
  const blocking = strongest(history.faults.during(period).filter(isInTheWay))
  if (blocking.length > 0) return faultsOf(blocking)
  return describeGap(source, effect, `why the call to ${describeObject(pod, '')} failed`)
}

function blocksPod(span: FaultSpan, client: string, period: Period): boolean {
  if (span.effect === 'down' || span.effect === 'paused') return true
  if (span.effect !== 'cut' && span.effect !== 'degraded') return false
  const ends = [...span.targets].flatMap(link => link.split('>'))
  return isStrong(span, period) && ends.some(end => end === '*' || end === machineOf(client))
}

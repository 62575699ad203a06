// Finds out whether a component can do its work now: it may be down, paused, cut off, not the leader, or behind.

import type { CacheLookup, ComponentState, PresentLookup } from './components.js'
import { affectsMachine, disturbsLink, type Fault, type FaultSpan, stops } from './fault-spans.js'
import type { History, Recorded, Write } from './history.js'
import { isSubstantial } from './importance.js'
import { findLeaderLoss } from './leaders.js'
import type { Found } from './lookup.js'
import { actorOf, describeActor, isController, machineOf, parseObjectName } from './names.js'
import { withoutRemovedMembers } from './store-members.js'

export interface ClusterView {
  readonly history: History
  readonly components: readonly ComponentState[]
  readonly cachesOf: CacheLookup
  readonly present?: PresentLookup | undefined
  /** The time on the cluster's clock. */
  readonly nowMs: number
}

/** Why a component cannot work. */
export interface Obstacle {
  readonly text: string
  /** The faults behind it, or the changes that lead to them. */
  readonly origins: readonly Found['record'][]
}

/** A watch usually delivers a change within milliseconds. */
const watchLagMsMax = 2_000
const restartDelayMsMax = 10_000

const faultsOf = (spans: readonly FaultSpan[]): Fault[] => spans.map(({ fault }) => fault)

/** `write` is the change that the component has to act on, if there is one. */
export function findObstacle(view: ClusterView, component: string, write: Write | undefined): Obstacle | undefined {
  if (component.includes('/')) return obstacleOfActor(view, component, write)
  const elected = isController(component) ? 'controller-manager' : component
  const candidates = view.components.filter(({ actor }) => actor === elected)
  const replicas = withoutRemovedMembers(view.history, candidates)
  if (elected === 'apiserver')
    return replicas.some(({ state }) => state === 'running') ? undefined : noReplica(view, elected, replicas)
  // A paused leader still believes that it leads after another one has taken over.
  const leaders = replicas.filter(({ isLeader }) => isLeader)
  const leader = leaders.find(({ state }) => state === 'running') ?? leaders[0]
  if (leader === undefined) return noReplica(view, elected, replicas)
  if (elected === component || leader.state !== 'running') return obstacleOfActor(view, leader.address, write)
  return obstacleOfActor(view, `${machineOf(leader.address)}/${component}`, write)
}

/** Describes the replicas that act as the leader at once, if several do. Raft lets only one store member commit. */
export function findRivalLeaders({ components }: ClusterView, component: string): Obstacle | undefined {
  const leaders = components.filter(
    ({ actor, state, isLeader }) => actor === component && isLeader && state === 'running'
  )
  if (component === 'store' || leaders.length < 2) return undefined
  const names = leaders.map(({ address }) => address).join(' and ')
  const text = `${names} act as the leader at the same time. One that has lost the Lease works until its renew deadline has passed.`
  return { text, origins: [] }
}

function noReplica(view: ClusterView, actor: string, replicas: readonly ComponentState[]): Obstacle {
  const [only, second] = replicas
  if (only === undefined) return { text: `This cluster runs no ${actor}.`, origins: [] }
  if (second === undefined && only.state !== 'running') return stoppedActor(view, only)
  const separates = (span: FaultSpan, address: string): boolean =>
    actor === 'store' && span.effect === 'cut' && replicas.some(other => disturbsLink(span, address, other.address))
  const faults = faultsOf(
    view.history.faults.active.filter(span =>
      replicas.some(({ address }) => stops(span, address) || separates(span, address))
    )
  )
  const running = replicas.filter(({ state }) => state === 'running')
  const blocks = actor === 'store' ? [] : running.flatMap(({ address }) => obstaclesToLease(view, address))
  return {
    text: running.length > 0 ? `No ${actor} is the leader at the moment.` : `No ${actor} is running.`,
    origins: [...new Set([...findLeaderLoss(view.history, actor), ...faults, ...blocks])]
  }
}

/** Returns what keeps a running candidate from writing its Lease. */
function obstaclesToLease(view: ClusterView, candidate: string): Obstacle['origins'] {
  return (disconnection(view, candidate) ?? findObstacle(view, 'store', undefined))?.origins ?? []
}

function stoppedActor(
  { history, nowMs }: ClusterView,
  { address, state }: Pick<ComponentState, 'address' | 'state'>
): Obstacle {
  const stopping = history.faults.active.filter(span => stops(span, address))
  // A store member exits when a sync fails.
  const isFailingDisk = (span: FaultSpan): boolean =>
    actorOf(address) === 'store' && span.fault.entry.action === 'fail-disk' && affectsMachine(span, 'disk', address)
  const causes = stopping.length > 0 ? stopping : history.faults.active.filter(isFailingDisk)
  const text = `${describeActor(address)} is ${state}.`
  if (causes.length > 0) return { text, origins: faultsOf(causes) }
  // A supervisor restarts a killed actor after a delay, although the fault is over. That delay grows with each exit.
  const sinceMs = history.lives.lastStart(address, history.length)?.clusterMs ?? nowMs - restartDelayMsMax
  const lastKill = history.faults.all.findLast(span => stops(span, address) && span.toMs > sinceMs)
  const isLeaderLoss = lastKill === undefined || lastKill.effect === 'paused'
  const loss = isLeaderLoss ? findLeaderLoss(history, actorOf(address), address) : []
  const recentLoss = loss.filter(({ clusterMs }) => clusterMs >= sinceMs)
  return { text, origins: recentLoss.length > 0 || lastKill === undefined ? recentLoss : [lastKill.fault] }
}

function obstacleOfActor(view: ClusterView, address: string, write: Write | undefined): Obstacle | undefined {
  const { history, components } = view
  const component = components.find(candidate => candidate.address === address)
  const stopping = history.faults.active.find(span => stops(span, address))
  // A controller that is not needed yet has no actor, and neither has the kubelet of a real machine.
  if (component === undefined)
    return stopping && stoppedActor(view, { address, state: stopping.effect === 'paused' ? 'paused' : 'down' })
  if (component.state !== 'running') return stoppedActor(view, component)
  if (actorOf(address) === 'store' || actorOf(address) === 'apiserver') return undefined
  return (
    disconnection(view, address) ?? (write && (skippedChange(view, address, write) ?? watchLag(view, address, write)))
  )
}

function disconnection({ history, components }: ClusterView, address: string): Obstacle | undefined {
  const servers = components.filter(({ actor }) => actor === 'apiserver')
  const blocks = (span: FaultSpan, server: string): boolean =>
    stops(span, server) || (span.effect === 'cut' && disturbsLink(span, address, server))
  const blocking = servers.map(server => history.faults.active.filter(span => blocks(span, server.address)))
  if (servers.length === 0 || blocking.some(spans => spans.length === 0)) return undefined
  return { text: `${describeActor(address)} cannot reach any API server.`, origins: faultsOf(blocking.flat()) }
}

function watchLag({ history, cachesOf, nowMs }: ClusterView, address: string, write: Write): Obstacle | undefined {
  const { object, revision } = write.entry
  if (nowMs - write.clusterMs < watchLagMsMax) return undefined
  const kind = object.slice(0, object.indexOf('/'))
  // A cache with a selector may never receive this object, unless it holds the pods of a kubelet or a scheduler.
  const cache = cachesOf(address)?.find(cache => cache.kind === kind && cache.namespace === undefined)
  if (cache === undefined || cache.revision >= revision || (cache.selector !== '' && kind !== 'Pod')) return undefined
  const position = `Its watch of ${write.entry.resource} is at revision ${cache.revision}, and the change has ${revision}.`
  const text = `${describeActor(address)} has not seen the last change of ${parseObjectName(object).name} yet. ${position}`
  return { text, origins: faultsOf(history.faults.active.filter(({ hits }) => hits.has(address))) }
}

/** A watch from before a restore skips the revisions that it has seen already, although they now name other writes. */
function skippedChange({ history, nowMs }: ClusterView, address: string, write: Write): Obstacle | undefined {
  const { lastRestore, lostRevision } = history.timelines
  const { object, revision } = write.entry
  if (lastRestore === undefined || write.position < lastRestore.position || revision > lostRevision) return undefined
  if (nowMs - write.clusterMs < watchLagMsMax || !isSubstantial(history, write)) return undefined
  const { namespace, name } = parseObjectName(object)
  const isReaction = ({ entry }: Recorded): boolean =>
    entry.type === 'write' &&
    actorOf(entry.from ?? '') === actorOf(address) &&
    entry.object.includes(`/${namespace}/${name}`)
  if (history.records(write.position).some(isReaction)) return undefined
  const reason = `It has revision ${revision}, and a watch from before the restore skips those up to ${lostRevision}.`
  const fault = history.faults.find(lastRestore.entry.id, lastRestore.position)
  const text = `${describeActor(address)} has not reacted to the last change of ${name}. ${reason}`
  return { text, origins: fault === undefined ? [] : [fault] }
}

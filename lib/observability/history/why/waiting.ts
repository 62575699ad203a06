// Explains what an object is waiting for. The component that holds back has published its reason. If that component
// cannot work, its published reason may be out of date, and its condition is the answer instead.

import type { Cause, FaultEffect, HoldEntry } from '../../../runtime/trace/index.js'
import { type ClusterView, findObstacle, type Obstacle } from './availability.js'
import { type Change, isWrite, type ObjectState, type Recorded, type Write } from './history.js'
import { describeLine, nearestInLine } from './lines.js'
import { actorOf, describeActor, fillIn, nodeNamed, parseObjectName } from './names.js'
import { overloadWaitsOf } from './pod-overloads.js'
import { needsOf } from './responsibility.js'
import { describeChange, toSentence } from './sentences.js'

export interface Waiting {
  readonly object: string
  readonly text: string
  /** The component that has to act, if there is one. */
  readonly component?: string | undefined
  readonly origins: Obstacle['origins']
  /** The record of a published reason, and the causes that it gives. */
  readonly hold?: { readonly record: Recorded; readonly causes: readonly Cause[] }
}

const objectsMax = 6

export function findWaiting(view: ClusterView, subject: string): Waiting[] {
  const waiting = overloadWaitsOf(view, subject)
  const objects = new Set([subject])
  for (const object of objects) {
    const { found, waitsFor } = waitingOf(view, object, subject)
    for (const item of found) if (!waiting.some(({ text }) => text === item.text)) waiting.push(item)
    const dependent = found.some(hasCause) ? undefined : findHeldDependent(view, object)
    for (const other of [...waitsFor, ...(dependent === undefined ? [] : [dependent])])
      if (objects.size < objectsMax) objects.add(other)
  }
  return waiting
}

const hasCause = ({ origins, hold }: Waiting): boolean => origins.length > 0 || (hold?.causes.length ?? 0) > 0

/** Returns a dependent on which a request of its owner's controller fails, such as a pod that keeps its finalizer. */
function findHeldDependent(view: ClusterView, owner: string): string | undefined {
  const { history } = view
  const { kind, namespace, name } = parseObjectName(owner)
  const controllers = needsOf(owner, stateOf(view, owner) ?? {}, undefined).map(({ component }) => component)
  const isHeld = ({ entry }: Recorded<HoldEntry>): boolean =>
    entry.line === undefined && controllers.includes(entry.holder)
  for (const object of history.objects()) {
    if (history.lastWriteOf(object)?.entry.state?.owner !== `${kind}/${name}`) continue
    if (parseObjectName(object).namespace === namespace && history.holdsOn(object).some(isHeld)) return object
  }
  return undefined
}

/** Returns what an object itself waits for, without following that to other objects. */
export const findOwnWaiting = (view: ClusterView, object: string): Waiting[] => [
  ...(object.startsWith('Pod/') ? overloadWaitsOf(view, object) : []),
  ...waitingOf(view, object, object).found
]

function waitingOf(view: ClusterView, object: string, subject: string): { found: Waiting[]; waitsFor: string[] } {
  const { history } = view
  const last = history.lastWriteOf(object)
  const found: Waiting[] = []
  const waitsFor: string[] = []
  if (last?.entry.changes.includes('deleted') === true) return { found, waitsFor }
  const state = stateOf(view, object)
  const node = state?.node === undefined ? undefined : nodeNamed(state.node)
  const nodeState = node === undefined ? undefined : stateOf(view, node)
  const holds = nearestInLine(holdsOn(view, object, state?.node)).filter(
    ({ entry }) => findObstacle(view, entry.holder, undefined) === undefined
  )
  const blocked = new Set<string>()
  for (const { component, text, unless } of state === undefined ? [] : needsOf(object, state, nodeState)) {
    if (unless !== undefined && blocked.has(unless)) continue
    const obstacle = component === undefined ? undefined : findObstacle(view, component, lastRequestOf(view, last))
    if (obstacle !== undefined) blocked.add(component ?? '')
    const isHeld = obstacle === undefined && holds.some(({ entry }) => entry.holder === component)
    // A published reason says more than the need, except that it does not say that the object is Terminating.
    if (text !== undefined && (!isHeld || state?.terminating !== undefined))
      found.push({ object, text: toSentence(fillIn(text, object, subject)), component, origins: [] })
    if (obstacle !== undefined) found.push({ object, text: obstacle.text, component, origins: obstacle.origins })
  }
  for (const record of holds.filter(({ entry }) => !blocked.has(entry.holder))) {
    const { holder, text, causes = [], author = describeActor(record.address) } = record.entry
    const sentence = toSentence(`${author} ${fillIn(text, object, subject)}${describeLine(history, record)}`)
    found.push({ object, text: sentence, component: holder, origins: [], hold: { record, causes } })
    if (record.entry.line === 'statuses') found.push(...rulesOn(view, object, holder))
    waitsFor.push(...(record.entry.waitsFor ?? []))
  }
  if (state?.unschedulable !== undefined) found.push(...refusedEvictions(view, object, subject))
  found.push(...faultsOnPod(view, object, subject))
  if (parseObjectName(object).kind === 'Endpoints') waitsFor.push(object.replace('Endpoints', 'Service'))
  if (parseObjectName(object).kind === 'Node' && state?.Ready !== 'True')
    waitsFor.push(`Lease.coordination.k8s.io/kube-node-lease/${parseObjectName(object).name}`)
  // A pod on a failed node is evicted only after that node has been tainted.
  const isOnFailedNode = nodeState !== undefined && nodeState.Ready !== 'True' && state?.terminating === undefined
  if (node !== undefined && isOnFailedNode) waitsFor.push(node)
  return { found, waitsFor }
}

const stateOf = ({ history, present }: ClusterView, object: string): ObjectState | undefined =>
  history.lastWriteOf(object)?.entry.state ?? present?.stateOf(object)

function holdsOn({ history, present, nowMs }: ClusterView, object: string, node?: string): Recorded<HoldEntry>[] {
  const recorded = history.holdsOn(object)
  const dropped = (present?.holdsOn(object, node) ?? []).filter(
    ({ entry }) => !recorded.some(hold => hold.entry.holder === entry.holder)
  )
  return [...recorded, ...dropped.map(hold => ({ ...hold, atUs: 0, clusterMs: nowMs, position: Number.MAX_VALUE }))]
}

const podFaultTexts: Partial<Record<FaultEffect, string>> = {
  paused: 'A container of {} is paused.',
  cut: 'A link of {} is cut.'
}

/** Returns the faults that keep a pod from working, although its status may not show it. */
function faultsOnPod({ history }: ClusterView, object: string, subject: string): Waiting[] {
  return history.faults.active.flatMap(({ pods, effect, fault }) => {
    const text = pods.includes(object) ? podFaultTexts[effect] : undefined
    return text === undefined ? [] : [{ object, text: fillIn(text, object, subject), origins: [fault] }]
  })
}

/** A request that a rule delays, or that its client repeats, has not failed yet. So no hold names that rule. */
function rulesOn({ history }: ClusterView, object: string, client: string): Waiting[] {
  const faults = history.faults.active.filter(({ hits }) => hits.has(client)).map(({ fault }) => fault)
  const text = `A fault of the API has affected requests of ${describeActor(client)}.`
  return faults.length === 0 ? [] : [{ object, text, component: client, origins: faults }]
}

/** Returns what the API server has refused since a node was cordoned, for the pods that are still on it. */
function refusedEvictions({ history }: ClusterView, node: string, subject: string): Waiting[] {
  const cordon = history.lineage(history.lastWriteOf(node)).find(({ entry }) => entry.changes.includes('unschedulable'))
  const isRefusal = (change: Change): boolean =>
    !isWrite(change) && actorOf(change.address) === 'apiserver' && change.position > (cordon?.position ?? -1)
  const found: Waiting[] = []
  for (const object of history.objects()) {
    const refusal = history.changesOf(object).findLast(isRefusal)
    const last = refusal && history.lastWriteOf(object)?.entry
    const isOnNode =
      last?.state?.node !== undefined && nodeNamed(last.state.node) === node && last.state.terminating === undefined
    if (refusal === undefined || !isOnNode || last.changes.includes('deleted')) continue
    if (found.push({ object, text: describeChange(history, refusal, subject), origins: [] }) === objectsMax) break
  }
  return found
}

/** A component need not have seen the status that it wrote itself. */
function lastRequestOf({ history }: ClusterView, last: Write | undefined): Write | undefined {
  for (const write of history.lineage(last)) if (write.entry.subresource !== 'status') return write
  return undefined
}

// The model of the machine list at one moment: each machine's components, leaders, faults and pods.

import { healthOf } from '../../kubernetes/health/index.js'
import { dnsActor } from '../../kubernetes/names/index.js'
import { addTo, counted } from '../../runtime/std/index.js'
import type { ActorRecord, TracedObject } from '../../runtime/trace/index.js'
import type { Chronicle } from '../cluster-history/index.js'
import { hasLeft, type Leading, leadersAt } from './leaders.js'
import { actorIn, byNumber, isOutside, listed, machineOf } from './naming.js'
import { isNodeReady } from './story/happenings.js'
import { factsInWords, isOwn } from './story/own-actors.js'

export interface StageModel {
  /** Machines of the control plane. */
  readonly control: readonly Machine[]
  readonly workers: readonly Machine[]
  /** Components that run on no machine. */
  readonly addOns: readonly Part[]
  /** Pods that have no node. */
  readonly waiting: readonly Pod[]
}

/** Whether there is at least one apiserver and all of them are down, so that requests have to wait. */
export function isUnserved(chronicle: Chronicle, us: number): boolean {
  const servers = chronicle.actorsAt(us).filter(({ actor }) => actor === 'apiserver')
  return servers.length > 0 && servers.every(({ state }) => state === 'down')
}

export interface Machine {
  readonly name: string
  readonly state: State
  readonly parts: readonly Part[]
  /** The controllers, and any other actors that work for one of the components. */
  readonly controllers: readonly Part[]
  /** Short descriptions of the machine's problems, such as "cut off" or "NotReady". */
  readonly troubles: readonly string[]
  readonly pods: readonly Pod[]
  /** Whether this is an external node, whose kubelet is not an actor of this cluster. */
  readonly isElsewhere: boolean
}

export type State = 'running' | 'paused' | 'down'

export interface Part {
  readonly address: string
  readonly name: string
  readonly state: State
  readonly leading: Leading
  /** The facts that a user's actor publishes. This is absent for built-in components. */
  readonly facts?: string
}

export interface Pod {
  readonly key: string
  readonly state: 'ready' | 'starting' | 'terminating' | 'failed'
}

/** The components in display order. All other actors on a machine are listed with its controllers. */
const parts = [
  'store',
  'etcd-storage',
  'etcd',
  'apiserver',
  'controller-manager',
  'scheduler',
  'reconciler',
  'kubelet',
  'containers',
  'runc',
  'kube-proxy',
  'dns'
]

export function stageAt(chronicle: Chronicle, us: number): StageModel {
  const actors = chronicle.actorsAt(us)
  const leaders = leadersAt(chronicle, us, actors)
  const byMachine = new Map<string, ActorRecord[]>()
  for (const actor of actors) {
    const machine = machineOf(actor.address)
    if (!isOwn(actor) && (isOutside(machine) || hasLeft(actor.reason))) continue
    addTo(byMachine, machine, actor)
  }
  const pods = podsAt(chronicle, us)
  const troubles = networkTroubles(chronicle, us, new Set(byMachine.keys()))
  const machines = [...byMachine].map(([name, those]): Machine => {
    const node = chronicle.objectAt(`minions/${name}`, us)
    const shown = those.flatMap(actor => partOf(actor, leaders)).sort((a, b) => parts.indexOf(a.name) - parts.indexOf(b.name))
    return {
      name,
      state: stateOf(shown.length > 0 ? shown : those),
      parts: shown,
      controllers: controllersOf(those),
      troubles: [...(troubles.get(name) ?? []), ...nodeTroubles(node)],
      pods: pods.get(name) ?? [],
      isElsewhere: false
    }
  })
  for (const node of chronicle.objectsAt(us, 'minions/')) {
    const { name } = node.metadata
    if (byMachine.has(name)) continue
    const plain = { name, state: 'running', parts: [], controllers: [], isElsewhere: true } as const
    machines.push({ ...plain, troubles: [...(troubles.get(name) ?? []), ...nodeTroubles(node)], pods: pods.get(name) ?? [] })
  }
  machines.sort((a, b) => byNumber(a.name, b.name))
  const isWorker = ({ parts: those, isElsewhere }: Machine): boolean => isElsewhere || those.some(({ name }) => name === 'kubelet')
  const addOns = actors.filter(({ address }) => address === dnsActor).flatMap(actor => partOf(actor, leaders))
  return {
    addOns,
    control: machines.filter(machine => !isWorker(machine)),
    workers: machines.filter(isWorker),
    waiting: pods.get('') ?? []
  }
}

function partOf(record: ActorRecord, leaders: ReadonlyMap<string, Leading>): Part[] {
  const { address, actor, state, facts } = record
  const part = { address, name: actorIn(address), state, leading: leaders.get(address) ?? 'no' }
  if (isOwn(record)) return [{ ...part, facts: state === 'down' ? '' : factsInWords(facts) }]
  return parts.includes(actor) ? [part] : []
}

/** Returns the controllers that are up, and those that the controller manager reports as down. The latter may never have started. */
function controllersOf(actors: readonly ActorRecord[]): Part[] {
  const up = actors.filter(({ state }) => state !== 'down')
  const missed = up.flatMap(({ actor, facts }) => (actor === 'controller-manager' && facts.down ? String(facts.down).split(' ') : []))
  const states = new Map<string, State>(missed.map(address => [address, 'down']))
  for (const record of up) if (isController(record)) states.set(record.address, record.state)
  return [...states]
    .map(([address, state]): Part => ({ address, name: actorIn(address), state, leading: 'no' }))
    .sort((a, b) => byNumber(a.name, b.name))
}

/** Containers are left out, because their pods are shown instead. */
const isController = (record: ActorRecord): boolean => !parts.includes(record.actor) && record.actor !== 'container' && !isOwn(record)

function stateOf(shown: readonly { readonly state: State }[]): State {
  const up = shown.filter(({ state }) => state !== 'down')
  return up.length === 0 ? 'down' : up.every(({ state }) => state === 'paused') ? 'paused' : 'running'
}

function nodeTroubles(node: TracedObject | null | undefined): string[] {
  if (node === null || node === undefined) return []
  const { level, text } = healthOf(node)
  return [
    ...(!isNodeReady(node) ? ['NotReady'] : level === 'bad' ? [text] : []),
    ...(node.spec?.unschedulable === true ? ['cordoned'] : [])
  ]
}

function podsAt(chronicle: Chronicle, us: number): Map<string, Pod[]> {
  const pods = new Map<string, Pod[]>()
  for (const { key, object } of chronicle.objectRecordsAt(us, 'pods/')) {
    const state = object === null ? undefined : podState(object)
    if (object === null || state === undefined) continue
    const node = String(object.spec?.nodeName ?? '')
    addTo(pods, node, { key, state })
  }
  return pods
}

/** Returns undefined if the pod has finished. */
function podState(pod: TracedObject): Pod['state'] | undefined {
  if (pod.metadata.deletionTimestamp !== undefined) return 'terminating'
  const { level } = healthOf(pod)
  return level === 'over' ? undefined : level === 'good' ? 'ready' : level === 'bad' ? 'failed' : 'starting'
}

/** Describes the cut and slow links of each machine. */
function networkTroubles(chronicle: Chronicle, us: number, machines: ReadonlySet<string>): Map<string, string[]> {
  const { cuts, slowMs } = chronicle.networkAt(us)
  const troubles = new Map<string, string[]>()
  const tell = (ways: readonly string[], text: (name: string, others: readonly string[]) => string): void => {
    for (const [name, others] of troubledBy(ways, machines.size)) troubles.set(name, [...(troubles.get(name) ?? []), text(name, others)])
  }
  // An external node has only one link, which is to the API.
  const elsewhere = (way: string): string | undefined =>
    way.split('>').find(name => !machines.has(name) && chronicle.objectAt(`minions/${name}`, us))
  for (const name of cuts.flatMap(way => elsewhere(way) ?? [])) troubles.set(name, ['cut off from the API'])
  tell(
    cuts.filter(way => elsewhere(way) === undefined),
    (_, others) => (others.length === 0 ? 'cut off' : `cut off from ${listed(others)}`)
  )
  const ways = Object.entries(slowMs)
  tell(Object.keys(slowMs), (name, others) => {
    const isMeant = (ends: readonly string[]): boolean =>
      ends.includes(name) && (others.length === 0 || others.some(other => ends.includes(other)))
    const ms = Math.max(...ways.flatMap(([way, its]) => (isMeant(way.split('>')) ? [its] : [])))
    return `slow${others.length === 0 ? '' : ` to ${listed(others)}`}: ${Number(ms.toPrecision(2))} ms`
  })
  return troubles
}

/**
 * Returns each machine with the peers at the other end of its faulty links. An empty list means all other machines. A
 * machine whose links are all faulty is not repeated in the lists of its peers.
 */
function troubledBy(ways: readonly string[], machines: number): [name: string, others: readonly string[]][] {
  const ends = new Map<string, Set<string>>()
  for (const way of ways) {
    const [from = '', to = ''] = way.split('>')
    ends.set(from, (ends.get(from) ?? new Set()).add(to))
    ends.set(to, (ends.get(to) ?? new Set()).add(from))
  }
  const isWhole = (name: string): boolean => (ends.get(name)?.size ?? 0) >= machines - 1
  return [...ends].flatMap(([name, others]): [string, readonly string[]][] => {
    if (isWhole(name)) return [[name, []]]
    const rest = [...others].filter(other => !isWhole(other))
    return rest.length === 0 ? [] : [[name, rest]]
  })
}

/** Returns a summary such as "4 ready, 1 starting", or '' if there are no pods. */
export function podsInWords(pods: readonly Pod[]): string {
  const states = ['ready', 'starting', 'terminating', 'failed'] as const
  const counts = states.map(state => [pods.filter(pod => pod.state === state).length, state] as const).filter(([count]) => count > 0)
  return counts.length === 1 && counts[0]?.[1] === 'ready'
    ? counted(pods.length, 'pod')
    : counts.map(([count, state]) => `${count} ${state}`).join(', ')
}

/** Whether the machine, one of its components or one of its pods is unhealthy. */
export const isRemarkable = ({ state, troubles, parts: those, pods }: Machine): boolean =>
  state !== 'running' || troubles.length > 0 || those.some(part => part.state !== 'running') || pods.some(pod => pod.state === 'failed')

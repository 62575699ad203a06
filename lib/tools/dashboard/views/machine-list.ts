// The model of the machine list at one moment: each machine's components, leaders, faults and pods.

import { healthOf } from '../../../kubernetes/health/index.js'
import { defaultPoolName, dnsActor, zoneLabel } from '../../../kubernetes/names/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import {
  actorNameOf,
  formatFacts,
  formatNameList,
  isNodeReady,
  isOutsideCluster,
  isRemovalReason,
  isUserActor,
  type LeaderStatus,
  leadersAt,
  machineOf
} from '../../../observability/history/story/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import type { ActorRecord, TracedObject } from '../../../runtime/trace/index.js'
import { compareNatural } from './formatting.js'

export interface MachineListModel {
  /** The machines without a kubelet, such as those of the control plane. */
  readonly control: readonly MachineView[]
  readonly workers: readonly MachineView[]
  /** Components that run on no machine. */
  readonly addOns: readonly ComponentView[]
  /** Pods that have no node. */
  readonly unscheduledPods: readonly PodView[]
}

export interface MachineView {
  readonly name: string
  readonly state: RunState
  readonly components: readonly ComponentView[]
  /** The controllers, and any other actors that work for one of the components. */
  readonly controllers: readonly ComponentView[]
  /** Short descriptions of the machine's problems, such as "cut off" or "NotReady". */
  readonly problems: readonly string[]
  readonly pods: readonly PodView[]
  /** Whether this is an external node, whose kubelet is not an actor of this cluster. */
  readonly isExternal: boolean
  /** Only a built-in node has a pool. */
  readonly pool?: string | undefined
  readonly zone?: string | undefined
}

export type RunState = 'running' | 'paused' | 'down'

export interface ComponentView {
  readonly address: string
  readonly name: string
  readonly state: RunState
  readonly leaderStatus: LeaderStatus
  /** The facts that a user's actor publishes. This is absent for built-in components. */
  readonly facts?: string
}

export interface PodView {
  readonly key: string
  readonly state: 'ready' | 'not ready' | 'starting' | 'terminating' | 'failed'
}

/** The components in display order. All other actors on a machine are listed with its controllers. */
const componentOrder = [
  'store',
  'etcd-storage',
  'etcd',
  'apiserver',
  'controller-manager',
  'scheduler',
  'reconciler',
  'kubelet',
  'containers',
  'shim',
  'simulated-shim',
  'runc',
  'kube-proxy',
  'dns'
]

export function machineListAt(history: ClusterHistory, us: number): MachineListModel {
  const actors = history.actorsAt(us)
  const leaders = leadersAt(history, us, actors)
  const byMachine = new Map<string, ActorRecord[]>()
  for (const actor of actors) {
    const machine = machineOf(actor.address)
    if (!isUserActor(actor) && (isOutsideCluster(machine) || isRemovalReason(actor.reason))) continue
    byMachine.getOrInsert(machine, []).push(actor)
  }
  const pods = podsAt(history, us)
  const problems = networkProblems(history, us, new Set(byMachine.keys()))
  const machines = [...byMachine].map(([name, members]): MachineView => {
    const node = history.objectAt(`minions/${name}`, us)
    const kubelet = members.find(({ actor }) => actor === 'kubelet')
    const components = members
      .flatMap(actor => componentOf(actor, leaders))
      .sort((a, b) => componentOrder.indexOf(a.name) - componentOrder.indexOf(b.name))
    return {
      name,
      state: stateOf(components.length > 0 ? components : members),
      components: components,
      controllers: controllersOf(members),
      problems: [...(problems.get(name) ?? []), ...nodeProblems(node)],
      pods: pods.get(name) ?? [],
      isExternal: false,
      ...(kubelet && { pool: String(kubelet.facts.pool ?? defaultPoolName), zone: zoneOf(history, name, us) })
    }
  })
  for (const node of history.objectsAt(us, 'minions/')) {
    const { name } = node.metadata
    if (byMachine.has(name)) continue
    const externalNode = { name, state: 'running', components: [], controllers: [], isExternal: true } as const
    machines.push({
      ...externalNode,
      problems: [...(problems.get(name) ?? []), ...nodeProblems(node)],
      pods: pods.get(name) ?? [],
      zone: zoneOf(history, name, us)
    })
  }
  machines.sort((a, b) => compareNatural(a.name, b.name))
  const isWorker = ({ components: members, isExternal }: MachineView): boolean =>
    isExternal || members.some(({ name }) => name === 'kubelet')
  const addOns = actors.filter(({ address }) => address === dnsActor).flatMap(actor => componentOf(actor, leaders))
  return {
    addOns,
    control: machines.filter(machine => !isWorker(machine)),
    workers: machines.filter(isWorker),
    unscheduledPods: pods.get('') ?? []
  }
}

/** A machine whose Node was deleted stays in the zone that it had. */
function zoneOf(history: ClusterHistory, name: string, us: number): string | undefined {
  const key = `minions/${name}`
  const node =
    history.objectAt(key, us) ??
    history.objectVersions(key).findLast(({ atUs, object }) => atUs <= us && object !== null)?.object
  return (node?.metadata.labels as Readonly<Record<string, string>> | undefined)?.[zoneLabel]
}

function componentOf(record: ActorRecord, leaders: ReadonlyMap<string, LeaderStatus>): ComponentView[] {
  const { address, actor, state, facts } = record
  const component = { address, name: actorNameOf(address), state, leaderStatus: leaders.get(address) ?? 'no' }
  if (isUserActor(record)) return [{ ...component, facts: state === 'down' ? '' : formatFacts(facts) }]
  return componentOrder.includes(actor) ? [component] : []
}

/**
 * Returns the controllers that are up, and those that the controller manager reports as down. The latter may never have
 * started.
 */
function controllersOf(actors: readonly ActorRecord[]): ComponentView[] {
  const up = actors.filter(({ state }) => state !== 'down')
  const reportedDown = up.flatMap(({ actor, facts }) =>
    actor === 'controller-manager' && facts.down ? String(facts.down).split(' ') : []
  )
  const states = new Map<string, RunState>(reportedDown.map(address => [address, 'down']))
  for (const record of up) if (isController(record)) states.set(record.address, record.state)
  return [...states]
    .map(([address, state]): ComponentView => ({ address, name: actorNameOf(address), state, leaderStatus: 'no' }))
    .sort((a, b) => compareNatural(a.name, b.name))
}

/** Containers are left out, because their pods are shown instead. */
const isController = (record: ActorRecord): boolean =>
  !componentOrder.includes(record.actor) && record.actor !== 'container' && !isUserActor(record)

function stateOf(components: readonly { readonly state: RunState }[]): RunState {
  const up = components.filter(({ state }) => state !== 'down')
  return up.length === 0 ? 'down' : up.every(({ state }) => state === 'paused') ? 'paused' : 'running'
}

function nodeProblems(node: TracedObject | null | undefined): string[] {
  if (node === null || node === undefined) return []
  const { level, text } = healthOf(node)
  return [
    ...(!isNodeReady(node) ? ['NotReady'] : level === 'bad' ? [text] : []),
    ...(node.spec?.unschedulable === true ? ['cordoned'] : [])
  ]
}

function podsAt(history: ClusterHistory, us: number): Map<string, PodView[]> {
  const pods = new Map<string, PodView[]>()
  for (const { key, object } of history.objectRecordsAt(us, 'pods/')) {
    const state = object === null ? undefined : podState(object)
    if (object === null || state === undefined) continue
    const node = String(object.spec?.nodeName ?? '')
    pods.getOrInsert(node, []).push({ key, state })
  }
  return pods
}

/** Returns undefined if the pod has finished. */
function podState(pod: TracedObject): PodView['state'] | undefined {
  if (pod.metadata.deletionTimestamp !== undefined) return 'terminating'
  const { level } = healthOf(pod)
  if (level === 'over') return undefined
  if (level === 'good') return 'ready'
  if (level === 'bad') return 'failed'
  return pod.status?.phase === 'Running' ? 'not ready' : 'starting'
}

/** Describes the cut and slow links of each machine. */
function networkProblems(history: ClusterHistory, us: number, machines: ReadonlySet<string>): Map<string, string[]> {
  const { cuts, slowMs } = history.networkAt(us)
  const problems = new Map<string, string[]>()
  const report = (links: readonly string[], text: (name: string, others: readonly string[]) => string): void => {
    for (const [name, others] of groupLinksByMachine(links, machines.size))
      problems.getOrInsert(name, []).push(text(name, others))
  }
  // An external node has only one link, which is to the API.
  const externalNodeOf = (link: string): string | undefined =>
    link.split('>').find(name => !machines.has(name) && history.objectAt(`minions/${name}`, us))
  for (const name of cuts.flatMap(link => externalNodeOf(link) ?? [])) problems.set(name, ['cut off from the API'])
  report(
    cuts.filter(link => externalNodeOf(link) === undefined),
    (_, others) => (others.length === 0 ? 'cut off' : `cut off from ${formatNameList(others)}`)
  )
  const links = Object.entries(slowMs)
  report(Object.keys(slowMs), (name, others) => {
    const isRelevant = (ends: readonly string[]): boolean =>
      ends.includes(name) && (others.length === 0 || others.some(other => ends.includes(other)))
    const ms = Math.max(...links.flatMap(([link, delayMs]) => (isRelevant(link.split('>')) ? [delayMs] : [])))
    return `slow${others.length === 0 ? '' : ` to ${formatNameList(others)}`}: ${Number(ms.toPrecision(2))} ms`
  })
  return problems
}

/**
 * Returns each machine with the peers at the other end of its faulty links. An empty list means all other machines. A
 * machine whose links are all faulty is not repeated in the lists of its peers.
 */
function groupLinksByMachine(links: readonly string[], machines: number): [name: string, others: readonly string[]][] {
  const ends = new Map<string, Set<string>>()
  for (const link of links) {
    const [from = '', to = ''] = link.split('>')
    ends.getOrInsertComputed(from, () => new Set()).add(to)
    ends.getOrInsertComputed(to, () => new Set()).add(from)
  }
  const affectsAllLinks = (name: string): boolean => (ends.get(name)?.size ?? 0) >= machines - 1
  return [...ends].flatMap(([name, others]): [string, readonly string[]][] => {
    if (affectsAllLinks(name)) return [[name, []]]
    const rest = [...others].filter(other => !affectsAllLinks(other))
    return rest.length === 0 ? [] : [[name, rest]]
  })
}

/** Returns a summary such as "4 ready, 1 starting", or '' if there are no pods. */
export function formatPodCounts(pods: readonly PodView[]): string {
  const states = ['ready', 'not ready', 'starting', 'terminating', 'failed'] as const
  const counts = states
    .map(state => [pods.filter(pod => pod.state === state).length, state] as const)
    .filter(([count]) => count > 0)
  return counts.length === 1 && counts[0]?.[1] === 'ready'
    ? formatCount(pods.length, 'pod')
    : counts.map(([count, state]) => `${count} ${state}`).join(', ')
}

/** Whether the machine, one of its components or one of its pods is unhealthy. */
export const needsAttention = ({ state, problems, components, pods }: MachineView): boolean =>
  state !== 'running' ||
  problems.length > 0 ||
  components.some(component => component.state !== 'running') ||
  pods.some(pod => pod.state === 'failed')

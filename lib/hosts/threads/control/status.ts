// Reports the state of a running cluster's machines, threads and actors. It works without an API server.

import type { SupervisorProtocol } from '../../../../actors/catalog.js'
import {
  type ActorLine,
  type ClusterStatus,
  leadershipOf,
  type MachineStatus
} from '../../../kubernetes/health/index.js'
import { isHeldByOtherMember } from '../../../kubernetes/names/index.js'
import { clusterSupervisor } from '../../../kubernetes/topology/index.js'
import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import type { ThreadStatus } from '../../../runtime/threads/index.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'
import { clusterPid } from '../namespaces/index.js'
import { networkOf } from './machine-routes.js'

const requestTimeoutMs = 500

export interface StatusSource extends ClusterWithFaults {
  readonly startedMs: number
  readonly etcdUrls: readonly string[]
}

export async function collectClusterStatus(cluster: StatusSource): Promise<ClusterStatus> {
  const { runtime } = cluster
  const [threads, members, faultList] = await Promise.all([
    runtime.status(),
    cluster.membership?.keys && cluster.membership.list(),
    cluster.loadedFaults?.list()
  ])
  const actors = await markRemovedMembers(cluster, actorsOf(cluster, threads))
  return {
    id: cluster.id,
    pid: clusterPid(),
    kubernetesVersion: cluster.config.kubernetesVersion,
    dataDir: cluster.dataDir,
    kubeconfig: cluster.kubeconfig,
    api: cluster.apiUrl,
    ...(cluster.advertisedUrl !== undefined && {
      advertised: cluster.advertisedUrl,
      network: networkOf(cluster, members)
    }),
    etcd: cluster.etcdUrls,
    keptIn: cluster.keptIn,
    ...(members && { members }),
    uptimeMs: performance.now() - cluster.startedMs,
    clusterUptimeMs: Math.max(0, runtime.clock.nowMs() - runtime.startedClusterMs),
    clusterTime: new Date(runtime.clock.nowMs()).toISOString(),
    timeScale: runtime.clock.scale,
    timing: cluster.config.timing,
    memory: { rssBytes: process.memoryUsage.rss() },
    machines: machineStatuses(cluster, threads, actors),
    threads: threads.map(thread => ({
      name: thread.name,
      threadId: thread.threadId,
      state: thread.paused ? 'paused' : 'running',
      actors: thread.actors.length,
      heapUsedBytes: thread.heapUsedBytes,
      deadLetters: thread.counters.deadLetters,
      refused: thread.counters.refused
    })),
    actors,
    ...leadersOf(actors),
    faults: faultList?.faults ?? [],
    cuts: runtime.faults.cut,
    noise: runtime.faults.noise ?? {},
    slowMs: runtime.faults.slowMs
  }
}

/** Returns the names of the machines in the topology, and of any that were added later. */
function machinesOf({ machines }: StatusSource['topology'], actors: readonly ActorLine[]): string[] {
  const names = [...machines.map(({ name }) => name), ...actors.map(({ address }) => machineOf(address))]
  return [...new Set(names)].filter(name => name !== 'root')
}

/** Derives each machine's state from both its threads and its actors, because machines may share threads. */
function machineStatuses(
  { topology }: StatusSource,
  threads: readonly ThreadStatus[],
  actors: readonly ActorLine[]
): MachineStatus[] {
  const machines = new Map(
    machinesOf(topology, actors).map(name => [name, { threads: new Set<string>(), isUp: false }])
  )
  for (const { name, paused } of threads) {
    const machine = machines.get(machineOf(name))
    machine?.threads.add(name)
    if (machine !== undefined && !paused) machine.isUp = true
  }
  for (const { address, thread, state } of actors) {
    const machine = machines.get(machineOf(address))
    if (machine === undefined || !['running', 'paused'].includes(state)) continue
    machine.threads.add(thread)
    if (state === 'running') machine.isUp = true
  }
  const planned = new Map(topology.machines.map(machine => [machine.name, machine]))
  return [...machines].map(([name, { threads: threadNames, isUp }]) => {
    const { pool, zone } = planned.get(name) ?? {}
    const liveState = isUp ? 'up' : 'paused'
    return {
      name,
      state: threadNames.size === 0 ? 'down' : liveState,
      threads: threadNames.size,
      ...(pool !== undefined && { pool }),
      ...(zone !== undefined && { zone })
    }
  })
}

function actorsOf({ runtime, topology, loadedFaults }: StatusSource, threads: readonly ThreadStatus[]): ActorLine[] {
  const lines = new Map<string, ActorLine>()
  for (const thread of threads) {
    for (const actor of thread.actors) {
      // An address with a colon belongs to an actor's I/O port, which is not listed separately.
      if (actor.address.includes(':') || runtime.where.isSilent(actor.address)) continue
      lines.set(actor.address, {
        ...(runtime.facts.of(actor.address) ?? actor.facts),
        address: actor.address,
        actor: actor.actor,
        thread: thread.name,
        state: thread.paused || actor.paused ? 'paused' : 'running',
        restarts: runtime.where.restartsOf(actor.address),
        mailbox: actor.mailbox,
        turns: actor.turns,
        busyMs: Math.round(actor.busyMs)
      })
    }
  }
  const addMissing = (
    { address, actor, thread }: Pick<ActorLine, 'address' | 'actor' | 'thread'>,
    state: 'held' | 'paused' | 'down',
    facts = {}
  ): void => {
    const counters = { restarts: runtime.where.restartsOf(address), mailbox: 0, turns: 0, busyMs: 0 }
    const role = runtime.facts.lastRoleOf(address) === 'learner' ? { role: 'learner' } : {}
    lines.getOrInsertComputed(address, () => ({ address, actor, thread, state, ...counters, ...role, ...facts }))
  }
  const parts = loadedFaults?.host.components
  const stateOf = (address: string) =>
    parts?.isHeld(address) ? 'held' : parts?.stateOf(address) === 'paused' ? 'paused' : 'down'
  for (const child of topology.machines.flatMap(machine => machine.children))
    addMissing(child, stateOf(child.address), child.onDemand && { onDemand: true })
  for (const part of parts?.targets.parts() ?? [])
    if (stateOf(part.address) !== 'down') addMissing(part, stateOf(part.address))
  return [...lines.values()].sort((a, b) => (a.address < b.address ? -1 : 1))
}

/** Marks the `store` and `etcd` actors of removed store members, so that they are not reported as missing. */
async function markRemovedMembers(
  { runtime }: StatusSource,
  actors: readonly ActorLine[]
): Promise<readonly ActorLine[]> {
  const isMissing = ({ actor, state }: ActorLine): boolean =>
    (actor === 'store' || actor === 'etcd') && state !== 'running'
  if (!actors.some(isMissing)) return actors
  const placed = await runtime.call(clusterSupervisor as Ref<SupervisorProtocol>, requestTimeoutMs, 'placed', {
    actor: 'store'
  })
  if (!placed.ok || placed.value.length === 0) return actors
  const machines = new Set(placed.value.map(machineOf))
  return actors.map(line =>
    isMissing(line) && !machines.has(machineOf(line.address)) ? { ...line, removed: true } : line
  )
}

export function leadersOf(actors: readonly ActorLine[]): Pick<ClusterStatus, 'leaders' | 'actingLeaders'> {
  const leaders: Record<string, string> = {}
  const actingLeaders: Record<string, readonly string[]> = {}
  for (const { actor, address, holder } of actors)
    if (isHeldByOtherMember(holder, address)) leaders[actor] = String(holder).split('_')[0] as string
  for (const component of new Set(actors.map(({ actor }) => actor))) {
    const lines = actors.filter(({ actor }) => actor === component)
    const { elected, acting } = leadershipOf(lines.map(line => ({ ...line, facts: line })))
    if (elected !== undefined) leaders[component] = elected
    if (acting.length > 0) actingLeaders[component] = acting
  }
  return { leaders, actingLeaders }
}

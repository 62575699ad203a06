// Starts and stops machines so that they match the topology after nodes are added or removed. It writes no API objects.

import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { SupervisorProtocol } from '../../../../actors/catalog.js'
import {
  type ClusterTopology,
  clusterSupervisor,
  type MachineSpec,
  type NodeChanges,
  planChildChanges,
  supervisorSpec
} from '../../../kubernetes/topology/index.js'
import { machineOf, type Ref } from '../../../runtime/actor/index.js'
import { errorWithCode, waitTimeoutCode } from '../../../runtime/std/index.js'
import { wipeDiskExceptVolumes } from '../data-dir.js'
import type { ClusterWithFaults } from '../faults/fault-injector-driver.js'

export interface ChangeableCluster extends ClusterWithFaults {
  topology: ClusterTopology
  readonly nodeChanges: NodeChanges
  updateTopology(nodes: NodeChanges): ClusterTopology
}

const callTimeoutMs = 10_000
const pollIntervalMs = 20
const endMsMax = 5_000
const readyMsMax = 30_000
const clusterSupervisorRef = clusterSupervisor as Ref<SupervisorProtocol>

/**
 * Resolves when the removed nodes have stopped and the added nodes are ready, or have only started if `waits` is false.
 * A node whose arguments changed is removed and added again.
 */
export async function changeMachines(
  cluster: ChangeableCluster,
  nodes: NodeChanges,
  { waits = true } = {}
): Promise<void> {
  const before = new Map(cluster.topology.machines.map(machine => [machine.name, machine]))
  const topology = cluster.updateTopology(nodes)
  const after = new Map(topology.machines.map(machine => [machine.name, machine]))
  const isNode = ({ pool }: MachineSpec): boolean => pool !== undefined
  const differing = (machines: typeof before, others: typeof before): MachineSpec[] =>
    [...machines.values()].filter(machine => !isDeepStrictEqual(machine, others.get(machine.name)))
  for (const { name } of differing(before, after).filter(isNode)) {
    await removeMachine(cluster, name, 'its node was removed')
    await cluster.runtime.kernel?.services.removeNode(name)
  }
  // Switch the topology only now, because healing the faults on a removed machine needs the old one.
  cluster.topology = topology
  await cluster.runtime.kernel?.set({ machines: topology.machineRanges })
  const changed = differing(after, before)
  for (const machine of changed)
    if (!isNode(machine)) await updateMachine(cluster, before.get(machine.name) as MachineSpec, machine)
  for (const machine of changed.filter(isNode)) {
    await startNode(cluster, machine)
    if (waits) await awaitReady(cluster, machine)
  }
}

/**
 * Sends updated arguments to the components of all machines, without restarting any node. Supervisors store the
 * arguments for components that are not running.
 */
export async function updateComponentArgs(cluster: ChangeableCluster): Promise<void> {
  const before = new Map(
    cluster.topology.machines.flatMap(({ children }) => children.map(({ address, args }) => [address, args]))
  )
  cluster.topology = cluster.updateTopology(cluster.nodeChanges)
  for (const { name, children } of cluster.topology.machines) {
    // Update a kubelet after its container runtime, which must know an image by the time the kubelet asks to start it.
    for (const child of children
      .toReversed()
      .filter(({ address, args }) => !isDeepStrictEqual(args, before.get(address))))
      await cluster.runtime.call(`root/${name}` as Ref<SupervisorProtocol>, callTimeoutMs, 'revise', child)
  }
}

/** Updates the components whose arguments depend on the set of nodes. */
async function updateMachine({ runtime }: ChangeableCluster, before: MachineSpec, after: MachineSpec): Promise<void> {
  const supervisor = `root/${after.name}` as Ref<SupervisorProtocol>
  for (const { type, child } of planChildChanges(before, after))
    await runtime.call(supervisor, callTimeoutMs, type, child)
}

async function startNode(cluster: ChangeableCluster, machine: MachineSpec): Promise<void> {
  const { runtime, loadedFaults } = cluster
  await runtime.call(clusterSupervisorRef, callTimeoutMs, 'add', supervisorSpec(machine))
  await runtime.call(`root/${machine.name}` as Ref<SupervisorProtocol>, callTimeoutMs, 'children')
  // Apply the active pod faults only now that the node's supervisor is running to receive them.
  loadedFaults?.host.setPodFaults(loadedFaults.injector.conditions.pods)
}

async function awaitReady(cluster: ChangeableCluster, { name }: MachineSpec): Promise<void> {
  const untilMs = performance.now() + readyMsMax
  while (cluster.runtime.facts.of(`${name}/kubelet`)?.ready !== true) {
    if (cluster.isStopping || performance.now() > untilMs)
      throw errorWithCode(
        `${name} was added, but is not ready after ${readyMsMax / 1000} s: run \`kabuki status\` to see why`,
        waitTimeoutCode
      )
    await sleep(pollIntervalMs)
  }
}

/**
 * Kills the machine's actors instead of stopping them, because an actor that is paused or has lost power would never
 * stop by itself. Its volumes stay on its disk, where a later node of the same name finds them.
 */
export async function removeMachine(cluster: ChangeableCluster, machine: string, reason: string): Promise<void> {
  const { runtime } = cluster
  await runtime.call(clusterSupervisorRef, callTimeoutMs, 'drop', { address: `root/${machine}` })
  await cluster.loadedFaults?.removeClientsOn(machine)
  for (const untilMs = performance.now() + endMsMax; performance.now() < untilMs; await sleep(pollIntervalMs)) {
    await Promise.all(runtime.where.threadsOf(machine).map(thread => runtime.killThread(thread, reason)))
    const remaining = runtime.where.parts.filter(
      ({ address }) => machineOf(address) === machine || address === `root/${machine}`
    )
    if (remaining.length === 0) break
    await Promise.all(remaining.map(({ address }) => runtime.killActor(address, reason)))
  }
  runtime.archive?.retired(address => machineOf(address) === machine, 'it was removed from the cluster')
  await healFaultsOn(cluster, machine)
  wipeDiskExceptVolumes(runtime.dataDir, machine)
}

/**
 * Heals the faults on a removed machine, so that a later node with the same name starts healthy. This restarts nothing,
 * because the machine's supervisor is gone.
 */
async function healFaultsOn({ loadedFaults: driver }: ChangeableCluster, machine: string): Promise<void> {
  if (
    driver?.injector.activeFaults.some(({ targets }) => targets.some(target => machineOf(target) === machine)) !== true
  )
    return
  await Promise.allSettled(['resume', 'heal'].map(action => driver.inject({ action, targets: [machine] })))
}

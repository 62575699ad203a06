// Code shared by the disk faults. They affect the data of store members and of a user's actors, and the faulty volumes
// of pods.

import { type DiskCondition, machineOf } from '../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import { combineProbabilities, type FaultConditions } from '../combined-fault-effects.js'
import type { ResolvedFault } from '../fault-kind-definition.js'
import { type FaultMiss, podMisses } from '../fault-misses.js'
import { formatNames } from '../message-formatting.js'
import { type LabelledPod, podKeyOf, selectionMatcher } from '../targets/pods.js'
import type { ComponentInfo, FaultTopology, PodInfo } from '../targets/topology.js'
import { describePodTargets, formatPodTarget } from './pod-faults.js'

/** The delay is limited because healing the fault does not shorten a save that is already in progress. */
export const delayMsMax = 10_000

export const storeMembersOf = ({ parts }: FaultTopology): readonly ComponentInfo[] =>
  parts.filter(({ role, standing }) => role === 'store' && standing !== 'removed')

export function diskRejection({ hit }: ResolvedFault, topology: FaultTopology): string | undefined {
  const storeMachines = storeMembersOf(topology).map(({ address }) => machineOf(address))
  const hasDisk = (machine: string): boolean =>
    topology.machines.some(({ name, hasDisk }) => name === machine && hasDisk === true)
  const diskless = hit.machines.find(machine => !storeMachines.includes(machine) && !hasDisk(machine))
  if (diskless === undefined) return undefined
  const isNode = topology.machines.some(({ name, isNode }) => name === diskless && isNode)
  const suggestions = [
    ...(storeMachines.length > 0 ? [`name ${formatNames(storeMachines)}`] : []),
    ...(isNode ? [`use \`kabuki chaos exhaust ${diskless} disk\``] : [])
  ]
  return `${diskless} does not run a store member${suggestions.length > 0 ? ': ' : ''}${suggestions.join('; or ')}`
}

function podsWithoutFaultyVolume({ hit }: ResolvedFault, { faultyVolumes = [] }: FaultTopology): readonly PodInfo[] {
  const mounting = new Set(faultyVolumes.flatMap(({ pods }) => pods.map(podKeyOf)))
  return hit.pods.filter(pod => !mounting.has(podKeyOf(pod)))
}

export function diskOrVolumeRejection(resolved: ResolvedFault, topology: FaultTopology): string | undefined {
  const { pods, machines } = resolved.hit
  if (pods.length > podsWithoutFaultyVolume(resolved, topology).length) return undefined
  const runtimeAdvice = topology.runtimes?.includes('runc') === true ? '' : ', which needs --runtime runc'
  if (pods.length > 0)
    return `${describePodTargets(resolved)} has mounted no faulty volume: give it a claim of the StorageClass faulty${runtimeAdvice}`
  const rejection = diskRejection(resolved, topology)
  const pod = topology.faultyVolumes?.find(({ machine }) => machines.includes(machine))?.pods[0]
  return rejection === undefined || pod === undefined
    ? rejection
    : `${rejection}; or name ${formatPodTarget(pod.namespace, pod.name)}`
}

export const volumeMisses = (resolved: ResolvedFault, topology: FaultTopology): FaultMiss[] =>
  podMisses(podsWithoutFaultyVolume(resolved, topology), 'have mounted no faulty volume')

const combineConditions = (earlier: DiskCondition, { delayMs, failShare, isFull }: DiskCondition): DiskCondition => ({
  ...earlier,
  ...(delayMs !== undefined && { delayMs: Math.min((earlier.delayMs ?? 0) + delayMs, delayMsMax) }),
  ...(failShare !== undefined && { failShare: combineProbabilities(earlier.failShare, failShare) }),
  ...(isFull === true && { isFull })
})

export function addDiskConditions(
  { disks, volumes }: FaultConditions,
  { hit }: ResolvedFault,
  condition: DiskCondition
): void {
  for (const machine of hit.machines) setOwn(disks, machine, combineConditions(getOwn(disks, machine) ?? {}, condition))
  if (hit.selections.length > 0) volumes.push({ pods: hit.selections.map(podKeyOf), condition })
}

/** Returns the condition of a volume that these pods share. A fault that hits several of them counts once. */
export const volumeConditionOf = (faults: FaultConditions['volumes'], pods: readonly LabelledPod[]): DiskCondition =>
  faults
    .filter(fault => pods.flatMap(selectionMatcher(fault.pods)).length > 0)
    .map(({ condition }) => condition)
    .reduce(combineConditions, {})

export const describeDisks = (resolved: ResolvedFault): string =>
  resolved.hit.selections.length > 0
    ? `the faulty volumes of ${describePodTargets(resolved)}`
    : `the disk of ${formatNames(resolved.hit.machines)}`

// Code shared by the disk faults. They affect the data of store members and of a user's actors, but not the volumes of pods.

import { type DiskCondition, machineOf } from '../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { FaultConditions } from '../combined-fault-effects.js'
import type { ResolvedFault } from '../fault-kind-definition.js'
import { formatNames } from '../message-formatting.js'
import type { ComponentInfo, FaultTopology } from '../targets/topology.js'

export const storeMembersOf = ({ parts }: FaultTopology): readonly ComponentInfo[] =>
  parts.filter(({ role, standing }) => role === 'store' && standing !== 'removed')

export function diskRejection({ hit }: ResolvedFault, topology: FaultTopology): string | undefined {
  const storeMachines = storeMembersOf(topology).map(({ address }) => machineOf(address))
  const hasDisk = (machine: string): boolean => topology.machines.some(({ name, hasDisk }) => name === machine && hasDisk === true)
  const diskless = hit.machines.find(machine => !storeMachines.includes(machine) && !hasDisk(machine))
  if (diskless === undefined) return undefined
  const isNode = topology.machines.some(({ name, isNode }) => name === diskless && isNode)
  const suggestions = [
    ...(storeMachines.length > 0 ? [`name ${formatNames(storeMachines)}`] : []),
    ...(isNode ? [`use \`kabuki chaos exhaust ${diskless} disk\``] : [])
  ]
  return `${diskless} does not run a store member${suggestions.length > 0 ? ': ' : ''}${suggestions.join('; or ')}`
}

export function addDiskConditions(
  { disks }: FaultConditions,
  { hit }: ResolvedFault,
  add: (earlier: DiskCondition) => DiskCondition
): void {
  for (const machine of hit.machines) setOwn(disks, machine, { ...getOwn(disks, machine), ...add(getOwn(disks, machine) ?? {}) })
}

export const describeDisks = ({ hit }: ResolvedFault): string => `the disk of ${formatNames(hit.machines)}`

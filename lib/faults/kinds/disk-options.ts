// Code shared by the disk faults. They affect a store member's data, not the volumes of pods.

import { type DiskCondition, machineOf } from '../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../runtime/std/index.js'
import type { Conditions } from '../conditions.js'
import type { Aimed } from '../kind.js'
import type { PartInfo, Topology } from '../targets/topology.js'
import { namesOf } from '../words.js'

export const membersOf = ({ parts }: Topology): readonly PartInfo[] =>
  parts.filter(({ role, standing }) => role === 'store' && standing !== 'removed')

export function diskRefusal({ hit }: Aimed, topology: Topology): string | undefined {
  const keepers = membersOf(topology).map(({ address }) => machineOf(address))
  const hasDisk = (machine: string): boolean => topology.machines.some(({ name, hasDisk }) => name === machine && hasDisk === true)
  const other = hit.machines.find(machine => !keepers.includes(machine) && !hasDisk(machine))
  if (other === undefined) return undefined
  const isNode = topology.machines.some(({ name, isNode }) => name === other && isNode)
  const choices = [
    ...(keepers.length > 0 ? [`name ${namesOf(keepers)}`] : []),
    ...(isNode ? [`use \`kabuki chaos exhaust ${other} disk\``] : [])
  ]
  return `${other} does not run a store member${choices.length > 0 ? ': ' : ''}${choices.join('; or ')}`
}

export function imposeOnDisks({ disks }: Conditions, { hit }: Aimed, add: (earlier: DiskCondition) => DiskCondition): void {
  for (const machine of hit.machines) setOwn(disks, machine, { ...getOwn(disks, machine), ...add(getOwn(disks, machine) ?? {}) })
}

export const diskOf = ({ hit }: Aimed): string => `the disk of ${namesOf(hit.machines)}`

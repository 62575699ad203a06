// The `corrupt-disk` fault damages a store member's log. The damage is only detected when the log is read, so the
// member is also killed, and stays down for `forMs`. Healing does not undo the damage. Instead, the member fetches the
// state of the others (docs/reference/store.md).
//
// Without `acceptLoss`, the fault is rejected unless the remaining intact members form a majority.

import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { addEffect } from '../down-and-paused-actors.js'
import type { FaultKind, ResolvedFault } from '../fault-kind-definition.js'
import type { ComponentInfo, FaultTopology } from '../targets/topology.js'
import { describeDisks, diskRejection, storeMembersOf } from './disk-faults.js'

export const corruptDisk: FaultKind<'corrupt-disk', { readonly acceptLoss?: boolean }> = {
  name: 'corrupt-disk',
  summary: 'damage the log of a store member, and restart the member',
  targetType: 'machine',
  isExclusive: true,
  options: { acceptLoss: { type: 'flag', flag: 'accept-loss', help: 'proceed even if the store may lose data permanently' } },
  random: { role: 'store' },
  rejection: (resolved, topology) =>
    diskRejection(resolved, topology) ?? (resolved.fault.acceptLoss === true ? undefined : dataLossRejection(resolved, topology)),
  staysActive: ({ fault }) => fault.forMs !== undefined,
  heldComponents: ({ hit }) => hit.machines.map(machine => `${machine}/store`),
  addConditions: ({ parts }, { hit }) => addEffect(parts, hit.held, 'isDown'),
  actions: ({ fault: { forMs }, hit }) =>
    hit.machines.flatMap(machine => [
      { act: 'corrupt', member: `${machine}/store` },
      { act: 'kill', target: `${machine}/store`, power: false, stayDown: false, forMs }
    ]),
  resultMessage(resolved) {
    const { forMs, acceptLoss } = resolved.fault
    const when = forMs === undefined ? 'restarts' : `restarts in ${formatDuration(forMs)}`
    const caveat = acceptLoss === true ? ',\nif a majority is intact; otherwise you need a backup' : ''
    return `corrupted ${describeDisks(resolved)}\nits member ${when}, finds the damage and rejoins from the others${caveat}`
  },
  sentence: ({ targets: [target] }) => `You corrupt the disk of ${target}`
}

/** A member that is down does not count as intact, because it may have damage that it has not detected yet. */
const isKnownIntact = ({ state, standing = '' }: ComponentInfo): boolean => state !== 'down' && ['leader', 'follower'].includes(standing)

function dataLossRejection({ hit }: ResolvedFault, topology: FaultTopology): string | undefined {
  const members = storeMembersOf(topology)
  const intactCount = members.filter(member => isKnownIntact(member) && !hit.machines.includes(machineOf(member.address))).length
  if (2 * intactCount > members.length) return undefined
  const canWait = 2 * (members.length - hit.machines.length) > members.length
  const suggestion = canWait
    ? 'wait until the others are running and voting'
    : members.length < 3
      ? 'start a cluster with --stores 3'
      : 'name fewer members'
  const reason =
    members.length === 1 ? 'it is the only member' : `only ${intactCount} of ${members.length} members would be known to be intact`
  return `the store could lose acknowledged writes permanently, because ${reason}: ${suggestion}, or add --accept-loss`
}

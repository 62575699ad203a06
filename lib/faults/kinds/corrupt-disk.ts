// The `corrupt-disk` fault damages a store member's log. The damage is only detected when the log is read, so the
// member is also killed, and stays down for `forMs`. Healing does not undo the damage. Instead, the member fetches the
// state of the others (docs/reference/store.md).
//
// Without `acceptLoss`, the fault is rejected unless the remaining intact members form a majority.

import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { Aimed, FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'
import type { PartInfo, Topology } from '../targets/topology.js'
import { diskOf, diskRefusal, membersOf } from './disk-options.js'

export const corruptDisk: FaultKind<'corrupt-disk', { readonly acceptLoss?: boolean }> = {
  name: 'corrupt-disk',
  summary: 'damage the log of a store member, and restart the member',
  takes: 'machine',
  isExclusive: true,
  options: { acceptLoss: { type: 'flag', flag: 'accept-loss', help: 'proceed even if the store may lose data permanently' } },
  draws: { role: 'store' },
  refusal: (aimed, topology) =>
    diskRefusal(aimed, topology) ?? (aimed.fault.acceptLoss === true ? undefined : lossRefusal(aimed, topology)),
  lasts: ({ fault }) => fault.forMs !== undefined,
  holds: ({ hit }) => hit.machines.map(machine => `${machine}/store`),
  impose: ({ parts }, { hit }) => addEffect(parts, hit.held, 'isDown'),
  acts: ({ fault: { forMs }, hit }) =>
    hit.machines.flatMap(machine => [
      { act: 'corrupt', member: `${machine}/store` },
      { act: 'kill', target: `${machine}/store`, power: false, stayDown: false, forMs }
    ]),
  done(aimed) {
    const { forMs, acceptLoss } = aimed.fault
    const when = forMs === undefined ? 'restarts' : `restarts in ${formatDuration(forMs)}`
    const unless = acceptLoss === true ? ',\nif a majority is intact; otherwise you need a backup' : ''
    return `corrupted ${diskOf(aimed)}\nits member ${when}, finds the damage and rejoins from the others${unless}`
  },
  sentence: ({ targets: [target] }) => `You corrupt the disk of ${target}`
}

/** A member that is down does not count as intact, because it may have damage that it has not detected yet. */
const isWhole = ({ state, standing = '' }: PartInfo): boolean => state !== 'down' && ['leader', 'follower'].includes(standing)

function lossRefusal({ hit }: Aimed, topology: Topology): string | undefined {
  const members = membersOf(topology)
  const whole = members.filter(member => isWhole(member) && !hit.machines.includes(machineOf(member.address))).length
  if (2 * whole > members.length) return undefined
  const canWait = 2 * (members.length - hit.machines.length) > members.length
  const instead = canWait
    ? 'wait until the others are running and voting'
    : members.length < 3
      ? 'start a cluster with --stores 3'
      : 'name fewer members'
  const why = members.length === 1 ? 'it is the only member' : `only ${whole} of ${members.length} members would be known to be intact`
  return `the store could lose acknowledged writes permanently, because ${why}: ${instead}, or add --accept-loss`
}

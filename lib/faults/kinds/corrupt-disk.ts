// The `corrupt-disk` fault damages a store member's log. The damage is only detected when the log is read, so the
// member is also killed, and stays down for `forMs`. Healing does not undo the damage. Instead, the member fetches the
// state of the others (docs/reference/store.md).
//
// Without `acceptLoss`, the fault is rejected unless the remaining intact members form a majority.
//
// For a pod, it flips bits in the files of its faulty volumes, or truncates them. The pod keeps running.

import { machineOf } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import { addEffect } from '../down-and-paused-actors.js'
import { FaultError } from '../fault.js'
import type { FaultKind, ResolvedFault } from '../fault-kind-definition.js'
import type { HostAction } from '../injector-backend-interface.js'
import type { ComponentInfo, FaultTopology } from '../targets/topology.js'
import { describeDisks, diskOrVolumeRejection, storeMembersOf, volumeMisses } from './disk-faults.js'

export interface CorruptOptions {
  readonly acceptLoss?: boolean
  readonly path?: string
  readonly bits?: number
  readonly truncate?: boolean
}

const bitsMax = 10_000

export const corruptDisk: FaultKind<'corrupt-disk', CorruptOptions> = {
  name: 'corrupt-disk',
  summary: 'damage the files of a pod, or the log of a store member',
  targetType: 'pod or machine',
  isExclusive: true,
  options: {
    acceptLoss: { type: 'flag', flag: 'accept-loss', help: 'proceed even if the store may lose data permanently' },
    path: { type: 'text', flag: 'path', help: "a glob for the pod's files; default: one file of each faulty volume" },
    bits: {
      type: 'integer',
      flag: 'bits',
      help: 'how many bits to flip in each file; default: 1',
      min: 1,
      max: bitsMax
    },
    truncate: { type: 'flag', flag: 'truncate', help: 'truncate the files instead of flipping bits' }
  },
  random: { role: 'store', destroysData: true },
  check({ truncate, bits }) {
    if (truncate === true && bits !== undefined)
      throw new FaultError('--truncate flips no bits: remove --bits or --truncate', ['bits'])
  },
  rejection(resolved, topology) {
    const risksStore = resolved.hit.machines.length > 0 && resolved.fault.acceptLoss !== true
    return (
      optionRejection(resolved, topology) ??
      diskOrVolumeRejection(resolved, topology) ??
      (risksStore ? dataLossRejection(resolved, topology) : undefined)
    )
  },
  misses: volumeMisses,
  staysActive: ({ fault }) => fault.forMs !== undefined,
  heldComponents: ({ hit }) => hit.machines.map(machine => `${machine}/store`),
  addConditions: ({ parts }, { hit }) => addEffect(parts, hit.held, 'isDown'),
  actions: ({ fault: { forMs, path, bits, truncate }, hit }) =>
    hit.pods.length > 0
      ? [{ act: 'corruptFiles', pods: hit.pods, path, bits, truncate }]
      : hit.machines.flatMap(machine => memberActions(`${machine}/store`, { forMs, bits, truncate })),
  resultMessage(resolved, descriptions) {
    if (resolved.hit.pods.length > 0) return descriptions.join('\n')
    const { forMs, acceptLoss } = resolved.fault
    const when = forMs === undefined ? 'restarts' : `restarts in ${formatDuration(forMs)}`
    const caveat = acceptLoss === true ? ',\nif a majority is intact; otherwise you need a backup' : ''
    return `corrupted ${describeDisks(resolved)}\nits member ${when}, finds the damage and rejoins from the others${caveat}`
  },
  sentence: ({ targets: [target] }) => `You corrupt the disk of ${target}`
}

/** Like a pod, a member keeps running if bits are flipped and the fault has no duration. */
function memberActions(
  member: string,
  { forMs, bits, truncate }: { forMs: number | undefined; bits: number | undefined; truncate: boolean | undefined }
): HostAction[] {
  const corrupt: HostAction = { act: 'corrupt', member, bits, truncate }
  if (bits !== undefined && forMs === undefined) return [corrupt]
  return [corrupt, { act: 'kill', target: member, power: false, stayDown: false, forMs }]
}

function optionRejection({ fault, hit }: ResolvedFault<CorruptOptions>, topology: FaultTopology): string | undefined {
  if (hit.pods.length === 0 && topology.corruptsAnyStoreFile === true) return undefined
  const podOption = (['path', 'bits', 'truncate'] as const).find(name => fault[name] !== undefined)
  if (hit.pods.length === 0) return podOption && `--${podOption} applies only to a pod: name one, such as pod/db-0`
  if (fault.acceptLoss === true) return '--accept-loss applies only to a store member: remove it'
  return fault.forMs === undefined ? undefined : "the damage to a pod's files is permanent: remove --for"
}

/** A member that is down does not count as intact, because it may have damage that it has not detected yet. */
const isKnownIntact = ({ state, standing = '' }: ComponentInfo): boolean =>
  state !== 'down' && ['leader', 'follower'].includes(standing)

function dataLossRejection({ hit }: ResolvedFault, topology: FaultTopology): string | undefined {
  const members = storeMembersOf(topology)
  const intactCount = members.filter(
    member => isKnownIntact(member) && !hit.machines.includes(machineOf(member.address))
  ).length
  if (2 * intactCount > members.length) return undefined
  const canWait = 2 * (members.length - hit.machines.length) > members.length
  const suggestion = canWait
    ? 'wait until the others are running and voting'
    : members.length < 3
      ? 'start a cluster with --stores 3'
      : 'name fewer members'
  const reason =
    members.length === 1
      ? 'it is the only member'
      : `only ${intactCount} of ${members.length} members would be known to be intact`
  return `the store could lose acknowledged writes permanently, because ${reason}: ${suggestion}, or add --accept-loss`
}

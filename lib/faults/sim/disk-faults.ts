// Makes simulated disks slow, full or failing, and damages the logs of store members.

import { machineOf, type Ref } from '../../runtime/actor/index.js'
import { fileLossKinds, type SimClient, type World } from '../../runtime/sim/index.js'
import { getOwn, pick } from '../../runtime/std/index.js'
import { type FaultConditions, FaultError, type HostAction } from '../index.js'

/** The part of a store member's protocol that is used here. */
interface Member {
  checkRoom(): void
}

/** `notifiesMember` returns whether to tell a machine's store member at once that its disk is full. */
export function setDisks(
  world: World,
  client: SimClient,
  disks: FaultConditions['disks'],
  notifiesMember: (machine: string) => boolean
): void {
  for (const { name, disk } of world.machines.values()) {
    const wasFull = disk.full
    disk.setCondition(getOwn(disks, name))
    if (disk.full && !wasFull && notifiesMember(name)) client.tell(`${name}/store` as Ref<Member>, 'checkRoom')
  }
}

export function corruptMember(
  world: World,
  { member, bits, truncate }: Extract<HostAction, { act: 'corrupt' }>
): string {
  const volume = world.machine(machineOf(member)).disk.volume(member)
  if (truncate === true) {
    world.killThread(member) // Files can only be lost while their owner is not running.
    volume.loseFiles(pick(world.random, fileLossKinds))
    return `removed or truncated files of ${member}`
  }
  const isCorrupted = bits === undefined ? volume.corruptJournal() : volume.corrupt()
  if (!isCorrupted)
    throw new FaultError(`${member} has no log to damage yet: try again after it has joined`, ['targets', 0])
  return `corrupted the log of ${member}`
}

// Makes simulated disks slow, full or failing, and damages the logs of store members.

import { machineOf, type Ref } from '../../runtime/actor/index.js'
import type { SimClient, World } from '../../runtime/sim/index.js'
import { getOwn } from '../../runtime/std/index.js'
import { type FaultConditions, FaultError } from '../index.js'

/** The part of a store member's protocol that is used here. */
interface Member {
  checkRoom(): void
}

/**
 * `hasMember` returns whether a machine's `store` actor is a store member, rather than a user's actor with that name.
 */
export function setDisks(
  world: World,
  client: SimClient,
  disks: FaultConditions['disks'],
  hasMember: (machine: string) => boolean
): void {
  for (const { name, disk } of world.machines.values()) {
    const wasFull = disk.full
    disk.setCondition(getOwn(disks, name))
    if (disk.full && !wasFull && hasMember(name)) client.tell(`${name}/store` as Ref<Member>, 'checkRoom')
  }
}

export function corruptMemberLog(world: World, member: string): string {
  if (!world.machine(machineOf(member)).disk.volume(member).corruptJournal())
    throw new FaultError(`${member} has no log to damage yet: try again after it has joined`, ['targets', 0])
  return `corrupted the log of ${member}`
}

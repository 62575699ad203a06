// DiskFaults: how faults reach the journals of real disks. The main thread publishes the conditions of all disks, and a journal looks up
// that of its machine when it writes. It then fails with the error that the file system would give, so the same code deals with both.

import { type DiskCondition, machineOf } from '../../actor/index.js'
import { getOwn } from '../../std/index.js'
import type { Directory } from '../directory.js'

/** By machine. */
type Disks = Readonly<Record<string, DiskCondition>>

const name = 'disks'

/** These take the place of those before, in all threads, also in those that start later. */
export const setDisks = (directory: Pick<Directory, 'publish'>, disks: Disks): Promise<void> => directory.publish(name, disks)

export const diskConditionOf = (published: ReadonlyMap<string, unknown>, owner: string): DiskCondition | undefined =>
  getOwn(published.get(name) as Disks | undefined, machineOf(owner))

export function throwIfFull(condition: DiskCondition | undefined): void {
  if (condition?.isFull === true) throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
}

export function throwIfFailing(condition: DiskCondition | undefined): void {
  if (condition?.failShare !== undefined && Math.random() < condition.failShare)
    throw Object.assign(new Error('EIO: i/o error, fsync'), { code: 'EIO' })
}

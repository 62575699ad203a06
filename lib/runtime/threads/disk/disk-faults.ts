// Applies disk faults to real journals. The main thread publishes the conditions of all disks, and a journal looks up
// its machine's condition when it writes. It throws the same error as the file system would, so the same code handles
// injected and real failures.

import { type DiskCondition, machineOf } from '../../actor/index.js'
import { getOwn } from '../../std/index.js'
import type { ThreadDirectory } from '../control-protocol.js'

/** The disk conditions, by machine name. */
type DiskConditions = Readonly<Record<string, DiskCondition>>

const publishKey = 'disks'

/** Replaces the disk conditions in all threads, including threads that start later. */
export const setDiskConditions = (directory: Pick<ThreadDirectory, 'publish'>, disks: DiskConditions): Promise<void> =>
  directory.publish(publishKey, disks)

export const diskConditionOf = (published: ReadonlyMap<string, unknown>, owner: string): DiskCondition | undefined =>
  getOwn(published.get(publishKey) as DiskConditions | undefined, machineOf(owner))

export function throwIfFull(condition: DiskCondition | undefined): void {
  if (condition?.isFull === true)
    throw Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' })
}

export function throwIfFailing(condition: DiskCondition | undefined): void {
  if (condition?.failShare !== undefined && Math.random() < condition.failShare)
    throw Object.assign(new Error('EIO: i/o error, fsync'), { code: 'EIO' })
}

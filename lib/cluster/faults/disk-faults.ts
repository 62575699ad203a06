// Makes the disks of store members slow, full or failing on threads, and corrupts their logs.

import type { Conditions } from '../../faults/index.js'
import type { Ref } from '../../runtime/actor/index.js'
import { corruptDisk, type Runtime, setDisks } from '../../runtime/threads/index.js'
import type { StoreMemberProtocol } from '../../store/member/index.js'

/** A member that is paused is to find the message when it goes on. The wait ends with the member at the latest. */
const noticeTimeoutMs = 86_400_000

export async function imposeDisks(runtime: Runtime, disks: Conditions['disks']): Promise<void> {
  await setDisks(runtime, disks)
  for (const [machine, { isFull }] of Object.entries(disks))
    if (isFull === true) void runtime.call(`${machine}/store` as Ref<StoreMemberProtocol>, noticeTimeoutMs, 'checkRoom')
}

export function corrupt({ dataDir }: Runtime, member: string): string {
  if (!corruptDisk(dataDir, member)) throw new Error(`${member} has no log to corrupt yet: try again when it has joined`)
  return `corrupted the log of ${member}`
}

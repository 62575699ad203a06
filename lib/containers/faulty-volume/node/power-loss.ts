// Applies the journal's decision about a power loss to a volume's files, and reports which of them changed. The
// kernel's cache is stale afterwards, so the volume must be mounted again.

import * as fs from 'node:fs'
import type { Random } from '../../../runtime/std/index.js'
import { type ChangedFile, listChanges, type Rollback, type VolumeChanges } from '../index.js'
import type { FileSystem } from './file-system.js'
import type { Inode } from './inode-table.js'

export function losePower({ inodes, journal, metadata }: FileSystem, random: Random): VolumeChanges {
  const { changes, rollbacks, earlySave } = journal.cutPower(random)
  const moved = new Set(
    changes.flatMap(change => (change.type === 'access' ? [] : change.moves.map(({ inode }) => inode)))
  )
  const readNames = () =>
    new Map([...moved].flatMap(inode => inodes.volumePathsOf(inode).map(path => [path, inode] as const)))
  const before = readNames()
  for (const change of changes) {
    inodes.closeUnused()
    metadata.undo(change)
  }
  const after = readNames()
  // Each path is reported once, so a later line here overrides an earlier one.
  const changed = new Map<string, Omit<ChangedFile, 'path'>>()
  for (const change of changes)
    if (change.type === 'access')
      for (const path of inodes.volumePathsOf(change.inode)) changed.set(path, { change: 'permissions' })
  for (const [inode, rollback] of rollbacks) {
    inodes.closeUnused()
    if (inodes.isDeleted(inode)) continue
    restoreContent(inodes.descriptorOf(inode), inode, rollback)
    for (const path of inodes.volumePathsOf(inode)) changed.set(path, describeRollback(rollback))
  }
  for (const path of before.keys()) if (!after.has(path)) changed.set(path, { change: 'removed' })
  for (const [path, inode] of after)
    if (before.get(path) !== inode) changed.set(path, { change: before.has(path) ? 'reverted' : 'restored' })
  return {
    ...listChanges([...changed].map(([path, change]) => ({ path, ...change }))),
    ...(earlySave && { earlySave })
  }
}

function restoreContent(descriptor: number, inode: Inode, { pages, dataSize, size }: Rollback): void {
  for (const [offset, page] of pages)
    fs.writeSync(descriptor, page, 0, Math.min(page.length, dataSize - offset), offset)
  // Truncating would also free the blocks that are reserved beyond the end.
  if (inode.size !== dataSize) fs.ftruncateSync(descriptor, dataSize)
  if (size !== dataSize) fs.ftruncateSync(descriptor, size)
}

const describeRollback = ({ unsyncedBytes, isTorn }: Rollback): Omit<ChangedFile, 'path'> =>
  unsyncedBytes === 0 ? { change: 'reverted' } : { change: isTorn ? 'torn' : 'lost', bytes: unsyncedBytes }

// Damages the files of a volume for `corrupt-disk`. It follows no symlink, and it runs between two requests, so no
// container can change a name meanwhile.

import * as fs from 'node:fs'
import type { Random } from '../../../runtime/std/index.js'
import { type ChangedFile, type Corruption, type Damage, isSelected, planCorruption } from '../index.js'
import type { FileSystem } from './file-system.js'
import { rootId } from './fuse-messages.js'
import { trashName } from './inode-table.js'

/** Deeper files are skipped, because Linux accepts no longer path. */
const pathBytesMax = 4095

interface FoundFile {
  readonly path: string
  readonly hostPath: Buffer
  readonly hostNumber: bigint
  readonly size: number
}

/** `onStale` gets the ID of each damaged inode that the kernel may have cached. */
export function corruptFiles(
  { inodes, journal }: FileSystem,
  corruption: Corruption,
  random: Random,
  onStale: (id: number) => void
): ChangedFile[] {
  const selected = findFiles(inodes.pathOf(inodes.get(rootId)), corruption)
  return planCorruption(selected, corruption, random).map(([file, damage]) => {
    const known = inodes.findByHostNumber(file.hostNumber)
    // The damage is on the disk, so a power loss must not repair it.
    if (known !== undefined) journal.sync(known, true)
    const descriptor = fs.openSync(file.hostPath, fs.constants.O_RDWR | fs.constants.O_NOFOLLOW)
    try {
      const before = fs.fstatSync(descriptor, { bigint: true })
      const changed = applyDamage(descriptor, file, damage)
      const inode = inodes.noteOutsideChange(before, fs.fstatSync(descriptor, { bigint: true }))
      if (inode !== undefined) onStale(inode.id)
      return changed
    } finally {
      fs.closeSync(descriptor)
      inodes.closeUnused()
    }
  })
}

/** Returns each file once, however many names it has, in an order that depends only on the names. */
function findFiles(root: string, corruption: Corruption): FoundFile[] {
  const found = new Map<bigint, FoundFile>()
  const hostPathOf = (path: string): Buffer => Buffer.from(`${root}/${path}`, 'latin1')
  const directories = ['']
  for (const directory of directories)
    for (const name of fs.readdirSync(hostPathOf(directory), 'latin1').sort()) {
      const hostPath = hostPathOf(directory + name)
      if (directory + name === trashName || hostPath.length >= pathBytesMax) continue
      const [stats, path] = [fs.lstatSync(hostPath, { bigint: true }), hostPath.toString('utf8', root.length + 1)]
      if (stats.isDirectory()) directories.push(`${directory}${name}/`)
      else if (stats.isFile() && stats.size > 0n && isSelected(path, corruption))
        found.set(stats.ino, { path, hostPath, hostNumber: stats.ino, size: Number(stats.size) })
    }
  return [...found.values()]
}

function applyDamage(descriptor: number, { path, size }: FoundFile, damage: Damage): ChangedFile {
  if ('size' in damage) {
    fs.ftruncateSync(descriptor, damage.size)
    return { path, change: 'truncated', offset: damage.size, bytes: size - damage.size }
  }
  const byte = Buffer.alloc(1)
  for (const bit of damage.bits) {
    fs.readSync(descriptor, byte, 0, 1, Math.floor(bit / 8))
    byte.writeUInt8(byte.readUInt8() ^ (1 << (bit % 8)))
    fs.writeSync(descriptor, byte, 0, 1, Math.floor(bit / 8))
  }
  return { path, change: 'flipped', offset: Math.floor((damage.bits[0] ?? 0) / 8), bits: damage.bits.length }
}

// Creates the standard files in /dev. These are devices such as /dev/zero, and aliases such as /dev/stdin for the
// descriptors of the process that opens them (shell/node/system/open-files.ts).

import { randomBytes } from 'node:crypto'
import { type FileTree, rootOwner } from './in-memory-filesystem.js'
import { addEntryAtPath } from './mount-points.js'

const zerosMax = 32 << 20
const randomBytesMax = 1 << 18

/** The data that a read of each device returns. Infinite devices return a bounded amount. */
const sources: Readonly<Record<string, () => Uint8Array>> = {
  '/dev/null': () => new Uint8Array(0),
  '/dev/zero': () => new Uint8Array(zerosMax),
  '/dev/random': () => randomBytes(randomBytesMax),
  '/dev/urandom': () => randomBytes(randomBytesMax)
}

/** Adds the device files to a tree. `dev` is the path of /dev in that tree. */
export function addDevices(tree: FileTree, dev: string): void {
  const add = (path: string, more = {}): void =>
    addEntryAtPath(tree, tree.root, path.replace(/^\/dev/, dev), Object.assign(tree.newFile(rootOwner, 0o666), more))
  for (const path of ['/dev/stdin', '/dev/stdout', '/dev/stderr', '/dev/tty', '/dev/full'])
    add(path, { isSink: true, special: 'character device' })
  for (const [path, source] of Object.entries(sources)) add(path, { isSink: true, special: 'character device', source })
}

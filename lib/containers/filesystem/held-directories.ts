// Provides stable paths for directories that a real container could replace with a symlink at any moment.
//
// Such a path keeps referring to the same directory until the current synchronous code returns or awaits.

import { Handle } from '../directories/index.js'
import { FileFault } from './file-tree.js'

const heldMax = 2048 // Each pinned directory uses a file descriptor, and all threads share the descriptor limit.

const held = new Map<object, Handle>()

/**
 * Returns a stable path for the directory of `node`, or undefined if there is no directory at `place`. The parent of
 * `place` must be pinned or trusted.
 */
export function heldPath(node: object, place: string): string | undefined {
  const known = held.get(node)
  if (known !== undefined) return known.path
  if (held.size >= heldMax) throw new FileFault('EMFILE', `more than ${heldMax} directories at once`)
  const handle = Handle.at(place)
  if (handle?.stats.isDirectory() !== true) return void handle?.close()
  if (held.size === 0) queueMicrotask(release)
  held.set(node, handle)
  return handle.path
}

function release(): void {
  for (const handle of held.values()) handle.close()
  held.clear()
}

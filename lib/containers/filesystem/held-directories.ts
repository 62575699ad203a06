// HeldDirectories: paths for directories that a real container may swap for a link at any moment.
//
// Guarantee: such a path leads to the directory that was there when it was asked for, until the code that runs now returns or awaits.

import { Handle } from '../directories/index.js'
import { FileFault } from './file-tree.js'

const heldMax = 2048 // Descriptors, which all threads share.

const held = new Map<object, Handle>()

/** `place`: where the directory of `node` is, in a directory that is held or trusted. Undefined: something else is there, or nothing. */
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

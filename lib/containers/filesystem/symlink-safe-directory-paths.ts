// Provides stable paths for directories that a real container could replace with a symlink at any moment.
//
// Such a path keeps referring to the same directory until the current synchronous code returns or awaits.

import { PathHandle } from '../directories/index.js'
import { FileError } from './in-memory-filesystem.js'

const pinnedMax = 2048 // Each pinned directory uses a file descriptor, and all threads share the descriptor limit.

const pinned = new Map<object, PathHandle>()

/**
 * Returns a stable path for the directory of `node`, or undefined if there is no directory at `hostPath`. The parent of
 * `hostPath` must be pinned or trusted.
 */
export function pinDirectory(node: object, hostPath: string): string | undefined {
  const existing = pinned.get(node)
  if (existing !== undefined) return existing.path
  if (pinned.size >= pinnedMax) throw new FileError('EMFILE', `more than ${pinnedMax} directories at once`)
  const handle = PathHandle.openNoFollow(hostPath)
  if (handle?.stats.isDirectory() !== true) return void handle?.close()
  if (pinned.size === 0) queueMicrotask(release)
  pinned.set(node, handle)
  return handle.path
}

function release(): void {
  for (const handle of pinned.values()) handle.close()
  pinned.clear()
}

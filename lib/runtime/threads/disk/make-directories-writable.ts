// Makes directories writable so that they can be removed. An ordinary user cannot empty a read-only directory, such as
// one that a program left in its volume.

import * as fs from 'node:fs'
import * as path from 'node:path'

/**
 * Gives the owner full access to every directory of a tree, and skips symbolic links. It resolves each path more than
 * once, so call it only while no real container can change the tree.
 */
export function unlockDirectories(top: string): void {
  const stats = fs.lstatSync(top, { throwIfNoEntry: false })
  if (stats?.isDirectory() !== true) return
  try {
    fs.chmodSync(top, stats.mode | 0o700)
    for (const name of fs.readdirSync(top)) unlockDirectories(path.join(top, name))
  } catch {
    // The directory may be gone already. The removal that follows reports any other problem.
  }
}

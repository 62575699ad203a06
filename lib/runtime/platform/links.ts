// Links to files and folders. On Windows, only privileged users can create symlinks, but anyone can create junctions
// and hard links.

import { linkSync, statSync, symlinkSync } from 'node:fs'
import { isWindows } from './operating-system.js'

export const canCreateSymlinks = !isWindows

/** `target` is an absolute path on the same drive. */
export function createLink(target: string, link: string): void {
  if (isWindows && statSync(target, { throwIfNoEntry: false })?.isFile() === true) linkSync(target, link)
  else symlinkSync(target, link, 'junction') // Other systems ignore the type.
}

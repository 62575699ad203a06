// Stops containers from creating symlinks that could escape a directory that is shared with a host program, which would
// follow them on the host. A symlink can be moved, so every target that is absolute or contains `..` is forbidden.
//
// A marker file next to the directory records this restriction for all threads and across restarts.

import * as fs from 'node:fs'
import * as path from 'node:path'

export const confinementMarkerPath = (directory: string): string => `${directory}.confined`

const canEscape = (target: string): boolean => target.startsWith('/') || target.split('/').includes('..')

export const isLinkForbidden = (directory: string, target: string): boolean =>
  canEscape(target) && fs.existsSync(confinementMarkerPath(directory))

/**
 * Restricts the symlinks in a directory, and throws if it already has one that could escape. Symlinks that the host
 * program creates later are not checked.
 */
export function confineLinks(directoryPath: string): void {
  const directory = fs.realpathSync(directoryPath)
  if (fs.existsSync(confinementMarkerPath(directory))) return
  const link = findEscapingLink(directory)
  if (link !== undefined) throw new Error(`its symlink ${path.relative(directory, link)} may point outside it`)
  fs.writeFileSync(confinementMarkerPath(directory), '')
}

function findEscapingLink(directory: string): string | undefined {
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const entryPath = path.join(directory, entry.name)
    const found = entry.isDirectory()
      ? findEscapingLink(entryPath)
      : entry.isSymbolicLink() && canEscape(fs.readlinkSync(entryPath))
        ? entryPath
        : undefined
    if (found !== undefined) return found
  }
  return undefined
}
